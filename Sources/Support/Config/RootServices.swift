/// How the daemon reaches the two services that systemd runs as root for it.
package enum RootServices {
    /// Where lbd-join.socket listens, for the daemon alone.
    package static let joinSocket = "/run/lbd-join"
    /// Where lbd-mirror.socket listens, for the daemon alone.
    package static let mirrorSocket = "/run/lbd-mirror"
    /// How long after an answer the next question follows. `lbd enroll` waits for the nodes a little longer.
    package static let joinPeriod = Duration.seconds(15)
}
