public import ARP
public import BGP
public import Wire

/// What a daemon leaves to the next one on the node, which follows at once (SIGUSR1: a restart, an upgrade). With it no
/// request goes unanswered until the new daemon has heard from the API server.
public struct RestartHandover: Hashable, Sendable {
    /// How long the handover is valid. Other nodes that receive no heartbeats leave the addresses alone for longer,
    /// until this node's Lease has expired.
    package static let validity = Duration.seconds(10)

    /// How long the heartbeats ask the other nodes to wait for the next daemon.
    package static let restartWaitTime = Duration.seconds(5)

    /// The addresses that the daemon announced, ascending.
    public var claims: [ScopedAddress]
    /// How often each of these addresses had been taken over, where that is known.
    public var epochs: [IPAddress: UInt64]
    /// What was announced to routers; nil if there were none.
    public var routed: Routed?
    /// The addresses whose clients were shared out among nodes.
    public var shares: [IPAddress: Share] = [:]
    /// The BFD sessions that were up, by the router's address; the shell knows them.
    public var watches: [IPAddress: BFD.Handover] = [:]
    /// When the daemon ended, on the boot clock.
    public var leftAt: Instant

    /// A handover from a daemon that ended at `leftAt`.
    public init(claims: [ScopedAddress], epochs: [IPAddress: UInt64] = [:], routed: Routed? = nil, leftAt: Instant) {
        self.claims = claims
        self.epochs = epochs
        self.routed = routed
        self.leftAt = leftAt
    }

    /// What was announced to routers, and what decides which routers those are. The rest is in the pools.
    public struct Routed: Hashable, Sendable {
        /// The addresses that were announced, ascending.
        public var addresses: [IPAddress]
        /// The node's labels.
        public var labels: [String: String]
        /// The node's own addresses in Kubernetes (InternalIP), in its order.
        public var nodeAddresses: [IPAddress]

        /// The routes for these `addresses`, from a node with these labels and own addresses.
        public init(addresses: [IPAddress], labels: [String: String], nodeAddresses: [IPAddress]) {
            self.addresses = addresses
            self.labels = labels
            self.nodeAddresses = nodeAddresses
        }
    }
}
