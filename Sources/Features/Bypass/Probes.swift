import Wire

/// Probes the endpoints of recovering nodes by TCP until they accept connections.
struct Probes {
    /// An endpoint that is avoided.
    struct Target: Hashable, Sendable {
        var node: String
        /// Whether a refusal counts too. It only does for a UDP port of this node's own pods: from another node it may
        /// be the reply of a NetworkPolicy, which outlives the pod.
        var mayRefuse = false
        /// Whether it has its node's own address, so that a reply says nothing of the pod network.
        var isOnHostNetwork = false
    }

    static let timeout = Duration.milliseconds(500)
    private static let period = Duration.milliseconds(250)
    /// The most connection attempts at a time.
    private static let limit = 64

    var targets: [SocketAddress: Target] = [:]
    /// The rest of the present round.
    private var waiting: [SocketAddress] = []
    private var open: Set<SocketAddress> = []
    private var dueAt = Instant.zero

    var nextDeadline: Instant? { targets.isEmpty ? nil : dueAt }

    /// The endpoints to connect to now.
    mutating func drainDue(at now: Instant) -> [SocketAddress] {
        guard !targets.isEmpty, dueAt <= now else { return [] }
        dueAt = now.advanced(by: Self.period)
        if waiting.isEmpty { waiting = targets.keys.sorted() }
        var due: [SocketAddress] = []
        while open.count < Self.limit, let next = waiting.popLast() {
            if targets[next] != nil, open.insert(next).inserted { due.append(next) }
        }
        return due
    }

    /// Records that a connection attempt has ended. Returns its target, if it was a probe.
    mutating func finish(_ endpoint: SocketAddress) -> Target? { open.remove(endpoint).flatMap { targets[$0] } }
}
