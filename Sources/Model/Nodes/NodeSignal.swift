/// What the daemon of another node shows of its host.
package enum NodeSignal: Hashable, Sendable {
    /// The daemon is heard.
    case alive
    /// Its heartbeats have stopped, and no other node receives them either.
    case silent
    /// It has stopped, or the gossip suspects it. On Wi-Fi this also stands for `silent`, which says little there.
    case absent
    /// It has said that its host is shutting down.
    case shuttingDown

    /// How long a node may be unreachable before lbd destroys a connection that depends on it.
    package static let graceTime = Duration.seconds(5)
}
