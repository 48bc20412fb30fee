import Wire

/// The nodes that can announce an address.
package struct Candidates: Hashable, Sendable {
    package var nodes: [Election.LiveNode]
    /// Whether the owner records decide, because all candidates exchange them. Otherwise the hash order alone does.
    package internal(set) var usesOwnerRecords: Bool
    /// The address whose hash order counts, if that is not the address itself.
    package internal(set) var orderingAddress: IPAddress?
    /// By how much nodes come before others, as the L2Advertisements prefer them; empty if they prefer none.
    package var weights: [String: Int] = [:]
    /// The nodes with a ready endpoint, which come before their equals.
    package var pods = TrafficNodes.everywhere
    /// Whether a move would send clients to other pods, because of session affinity.
    package var hasAffinity = false
    /// Whether the owner is a candidate only because this node's view may be stale: see `UnconfirmedOwners`.
    package var isOwnerAssumedEligible = false
    /// Why there are no candidates; nil if there are some.
    package var unservedReason: UnservedReason?

    package func contains(_ node: String) -> Bool { nodes.contains { $0.name == node } }

    /// Whether `node` is a candidate whose daemon is stalled.
    package func isStalled(_ node: String) -> Bool { nodes.contains { $0.name == node && $0.isStalled } }

    /// Whether `node` exchanges owner records, and so publishes its claims.
    package func exchangesOwnerRecords(_ node: String) -> Bool {
        nodes.contains { $0.name == node && $0.exchangesRecords }
    }

    /// Whether `node` runs lbd and not a speaker of MetalLB, and yet exchanges no owner records with this one.
    package func isLbdWithoutOwnerRecords(_ node: String) -> Bool {
        nodes.contains { $0.name == node && !$0.exchangesRecords && !$0.attributes.hasUnknownNetworks }
    }

    /// The nodes in the hash order of `address`. If the owner records decide, preferred nodes come first, and wired
    /// before wireless ones; among equals those with the greatest weight, and then those with a ready endpoint.
    package func rankedNodes(for address: IPAddress) -> [String] {
        guard nodes.count > 1 else { return nodes.map(\.name) }
        let order = Election.sortedByHash(nodes.map(\.name), for: (orderingAddress ?? address).description)
        guard usesOwnerRecords, let first = nodes.first,
            !weights.isEmpty || nodes.contains(where: { $0.rank != first.rank || !pods.includes($0.name) })
        else { return order }
        let groups = Dictionary(grouping: order) { preferenceSortKey(for: $0) + [pods.includes($0) ? 0 : 1] }
        return groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }.flatMap(\.value)
    }

    /// Whether `address` is to follow its pod from `owner` to `node`: the owner has no ready endpoint, `node` is the
    /// first that has one, and the settings do not prefer the owner.
    package func shouldFollowPod(to node: String, address: IPAddress, from owner: String) -> Bool {
        !hasAffinity && !pods.includes(owner) && pods.includes(node)
            && rankedNodes(for: address).first(where: pods.includes) == node
            && !preferenceSortKey(for: owner).lexicographicallyPrecedes(preferenceSortKey(for: node))
    }

    /// Where the settings put `node`; less comes first.
    private func preferenceSortKey(for node: String) -> [Int] {
        [nodes.first { $0.name == node }?.rank ?? 0, -(weights[node] ?? 0)]
    }
}
