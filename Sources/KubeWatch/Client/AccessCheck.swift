/// Asks now and then whether what is watched may still be listed. The server checks permissions only when a watch
/// begins, so a deleted Role would go unnoticed for up to ten minutes, or until the next start.
struct AccessCheck: Sendable {
    /// One kind for the Role beside the pools, and one for the ClusterRole. The Leases are written all the time.
    private static let kinds: Set<Kind> = [.configMap, .node]

    /// The requests under way.
    private(set) var requests: [RequestID: Kind] = [:]

    /// Gives up the previous requests, and asks about the kinds that are being watched.
    mutating func sendChecks(for reflectors: [Reflector], _ outbox: inout Outbox) {
        for request in requests.keys.sorted() { outbox.append(.cancel(request)) }
        requests = [:]
        for reflector in reflectors where Self.kinds.contains(reflector.kind) && reflector.isWatching {
            if let path = reflector.resource?.emptyList { requests[outbox.send(.get, path)] = reflector.kind }
        }
    }

    /// The answer is over.
    mutating func finish(_ request: RequestID) { requests[request] = nil }

    /// All connections were closed.
    mutating func loseConnection() { requests = [:] }
}
