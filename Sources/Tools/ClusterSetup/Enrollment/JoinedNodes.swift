import FoundationEssentials
import KubeWatch

/// On which of the cluster's nodes lbd runs and has access.
package struct JoinedNodes: Hashable {
    /// How old a Lease may be: its duration, and some time for a server that is slow.
    private static let limitSeconds = 60.0

    var joined: [String]
    var missing: [String]
    /// Those that cannot join, because their kubelet is silent too.
    var unreachable: [String]

    /// By the `nodes`, and by the Leases that the daemons renew; `now` is the server's time.
    init(nodes: [Node], leases: [JSONValue], now: Date) {
        // Times in this form have the order of their texts.
        let limit = now.addingTimeInterval(-Self.limitSeconds).formatted(.iso8601)
        let alive = leases.filter { ($0["spec"]?["renewTime"]?.string ?? "") > limit }
        let names = Set(alive.compactMap { $0["metadata"]?["name"]?.string })
        func list(_ chosen: [Node]) -> [String] { chosen.map(\.metadata.key.name).sorted() }
        let others: [Node] = nodes.filter { !names.contains(Lease.nodePrefix + $0.metadata.key.name) }
        joined = list(nodes.filter { !others.contains($0) })
        missing = list(others.filter { !$0.isUnreachable })
        unreachable = list(others.filter(\.isUnreachable))
    }

    /// For people.
    var text: String {
        var parts = ["\(joined.count) of \(joined.count + missing.count + unreachable.count) nodes have joined"]
        if !unreachable.isEmpty { parts.append("Kubernetes cannot reach \(unreachable.joined(separator: ", "))") }
        if !missing.isEmpty {
            parts.append("install lbd on \(missing.joined(separator: ", ")), or run systemctl status lbd there")
        }
        return parts.joined(separator: "; ")
    }
}
