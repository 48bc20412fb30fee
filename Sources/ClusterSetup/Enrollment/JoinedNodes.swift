import FoundationEssentials
import KubeWatch

/// On which of the cluster's nodes lbd runs and has access.
struct JoinedNodes: Hashable {
    /// How old a Lease may be: its duration, and some time for a server that is slow.
    private static let limitSeconds = 60.0

    var joined: [String]
    var missing: [String]

    /// By the names of the `nodes`, and by the Leases that the daemons renew; `now` is the server's time.
    init(nodes: [String], leases: [JSONValue], now: Date) {
        // Times in this form have the order of their texts.
        let limit = now.addingTimeInterval(-Self.limitSeconds).formatted(.iso8601)
        let alive = leases.filter { ($0["spec"]?["renewTime"]?.string ?? "") > limit }
        let names = Set(alive.compactMap { $0["metadata"]?["name"]?.string })
        joined = nodes.filter { names.contains(Lease.nodePrefix + $0) }.sorted()
        missing = nodes.filter { !names.contains(Lease.nodePrefix + $0) }.sorted()
    }

    /// For people.
    var text: String {
        let count = "\(joined.count) of \(joined.count + missing.count) nodes have joined"
        guard !missing.isEmpty else { return count }
        return "\(count); install lbd on \(missing.joined(separator: ", ")), or run systemctl status lbd there"
    }
}
