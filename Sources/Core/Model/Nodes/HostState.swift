/// The verdict about another node's host. `Liveness.HostMonitor` decides it, and everything else only reads it.
package struct HostState: Hashable, Sendable {
    /// The state of its daemon.
    package enum Daemon: Sendable {
        /// Its heartbeats or its gossip arrive.
        case alive
        /// The gossip doubts that, or its heartbeats have stopped while it had no address. It stays in the elections.
        case suspected
        /// The daemon sends nothing, but may be back in a moment. It keeps its addresses.
        case stalled
        /// Only its Lease shows the daemon, and the gossip may yet find it.
        case joining
        /// The daemon runs, but its datagrams do not arrive, as behind a firewall.
        case blocked
        /// Nothing shows that it runs.
        case silent
        /// The daemon has said that its host is shutting down.
        case shuttingDown
        /// The daemon has been stopped.
        case left
        /// No daemon is known there.
        case absent
    }

    /// Whether its kernel replies.
    package enum Reachability: Sendable { case unknown, reachable, unreachable }

    /// Whether its pods accept connections while its kernel replies.
    package enum Pods: Sendable {
        /// Nothing shows that they do not.
        case noKnownFault
        /// They hang, or the pod network does not lead to them. They may be back with their connections.
        case unresponsive
        /// Their own node has lost them with the pod network, so they will return with other addresses.
        case gone
    }

    /// How long a host may be unreachable before lbd destroys a connection that depends on it.
    package static let graceTime = Duration.seconds(5)
    /// How long after a link is back each daemon's next heartbeat will have arrived.
    package static let heartbeatTime = Duration.milliseconds(300)
    /// The SO_PRIORITY of lbd's TCP probes, which the bypass must not redirect. The value is arbitrary.
    package static let probePriority: UInt32 = 0x6C62_6401

    /// The state of its daemon.
    package var daemon: Daemon
    /// Whether its kernel replies. A host without its cable may be unreachable while its daemon is alive on Wi-Fi.
    package var reachability: Reachability
    /// The random number of its daemon's last known process; nil if another process has been seen since.
    package var process: UInt64?
    /// False if `unreachable` may be wrong: this node is isolated or has just been stalled, or only TCP gets no reply.
    package var isCertain: Bool
    /// Whether its pods accept connections.
    package var pods = Pods.noKnownFault

    /// A verdict with these fields.
    package init(_ daemon: Daemon, _ reachability: Reachability, process: UInt64? = nil, isCertain: Bool = true) {
        (self.daemon, self.reachability, self.process, self.isCertain) = (daemon, reachability, process, isCertain)
    }

    /// Whether a daemon has run there, and is not alive now.
    package var isDaemonMissing: Bool { daemon != .alive && daemon != .absent }

    /// Whether connections to its pods get no reply.
    package var arePodsUnavailable: Bool { reachability == .unreachable || pods != .noKnownFault }

    /// Whether its daemon counts as running.
    package var isDaemonAlive: Bool { [.alive, .suspected, .stalled, .joining, .blocked].contains(daemon) }
}
