import ClusterState
import Wire

/// The nodes that can announce an address.
package struct Candidates: Hashable, Sendable {
    package var voters: [Election.Voter]
    /// Whether the owner records decide, because all candidates exchange them. Otherwise the hash order alone does.
    package internal(set) var haveRegisters: Bool
    /// The address whose hash order counts, if that is not the address itself.
    package internal(set) var subject: IPAddress?
    /// By how much nodes come before others, as the L2Advertisements prefer them; empty if they prefer none.
    package var weights: [String: Int] = [:]
    /// The nodes with a ready endpoint, which come before their equals.
    package var pods = TrafficNodes.everywhere
    /// Whether a move would send clients to other pods, because of session affinity.
    package var hasAffinity = false
    /// Whether the owner is a candidate only because this node's view may be stale: see `UnconfirmedOwners`.
    package var isOwnerOnTrust = false
    /// Why there are no candidates; nil if there are some.
    package var hindrance: Hindrance?

    package func include(_ node: String) -> Bool { voters.contains { $0.name == node } }

    package func isStalled(_ node: String) -> Bool { voters.contains { $0.name == node && $0.isStalled } }

    /// Whether `node` exchanges owner records, and so publishes its claims.
    package func knowRegisters(_ node: String) -> Bool { voters.contains { $0.name == node && $0.knowsRegisters } }

    /// The nodes in the hash order of `address`. If the owner records decide, preferred nodes come first, and wired
    /// before wireless ones; among equals those with the greatest weight, and then those with a ready endpoint.
    package func order(for address: IPAddress) -> [String] {
        guard voters.count > 1 else { return voters.map(\.name) }
        let order = Election.order(voters.map(\.name), for: (subject ?? address).description)
        guard haveRegisters, let first = voters.first,
            !weights.isEmpty || voters.contains(where: { $0.rank != first.rank || !pods.includes($0.name) })
        else { return order }
        let groups = Dictionary(grouping: order) { preference(for: $0) + [pods.includes($0) ? 0 : 1] }
        return groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }.flatMap(\.value)
    }

    /// Whether `address` is to follow its pod from `owner` to `node`: the owner has no ready endpoint, `node` is the
    /// first that has one, and the settings do not prefer the owner.
    package func attracts(_ node: String, _ address: IPAddress, from owner: String) -> Bool {
        !hasAffinity && !pods.includes(owner) && pods.includes(node)
            && order(for: address).first(where: pods.includes) == node
            && !preference(for: owner).lexicographicallyPrecedes(preference(for: node))
    }

    /// Where the settings put `node`; less comes first.
    private func preference(for node: String) -> [Int] {
        [voters.first { $0.name == node }?.rank ?? 0, -(weights[node] ?? 0)]
    }
}
