import Wire

/// Probes the endpoints of recovering nodes by TCP until they accept connections.
struct Probes {
    /// An endpoint that Kubernetes lists as serving.
    struct Target: Hashable, Sendable {
        var node: String
        /// Whether a refusal counts too. For a pod's UDP port, nothing better shows that the pod is there.
        var mayRefuse: Bool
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
    mutating func takeDue(at now: Instant) -> [SocketAddress] {
        guard !targets.isEmpty, dueAt <= now else { return [] }
        dueAt = now.advanced(by: Self.period)
        if waiting.isEmpty { waiting = targets.keys.sorted() }
        var due: [SocketAddress] = []
        while open.count < Self.limit, let next = waiting.popLast() {
            if targets[next] != nil, open.insert(next).inserted { due.append(next) }
        }
        return due
    }

    /// Notes a result. Returns the endpoint's node if the endpoint can be used again.
    mutating func finish(_ endpoint: SocketAddress, _ result: ConnectOutcome) -> String? {
        guard open.remove(endpoint) != nil, let target = targets[endpoint],
            result == .accepted || result == .refused && target.mayRefuse
        else { return nil }
        targets[endpoint] = nil
        return target.node
    }
}
