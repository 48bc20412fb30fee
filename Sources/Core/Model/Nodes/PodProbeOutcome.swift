/// How a probe of a pod has ended. It connects, closes its own side at once, and waits for the program to notice.
public enum PodProbeOutcome: Hashable, Sendable {
    /// The program has accepted the connection, and has sent something or closed it.
    case accepted
    /// The pod's kernel has completed the handshake, and the program has done nothing.
    case queued
    /// The port is closed, or a NetworkPolicy rejects the probe.
    case refused
    /// Nothing has replied.
    case failed

    /// How long a probe waits.
    package static let timeout = Duration.seconds(4)
}
