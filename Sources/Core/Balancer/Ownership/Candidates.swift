import Wire

/// The nodes that can answer for an address.
struct Candidates: Hashable {
    var voters: [Election.Voter]
    /// Whether the registers decide, because all voters hear of them; else the order alone does.
    var haveRegisters: Bool
    /// The address whose order counts, if that is not the one in question.
    var subject: IPAddress?
    /// By how much nodes come before others, as the L2Advertisements prefer them; empty if they prefer none.
    var weights: [String: Int] = [:]
    /// The nodes with a ready endpoint, which come before their equals.
    var pods = TrafficNodes.everywhere
    /// Whether a move would send clients to other pods, because of session affinity.
    var hasAffinity = false
    /// Whether the owner is a voter only because this node's view may be stale: see `Unconfirmed`.
    var isOwnerOnTrust = false
    /// Why there are no voters; nil if there are some.
    var hindrance: Hindrance?

    func include(_ node: String) -> Bool { voters.contains { $0.name == node } }

    func isStalled(_ node: String) -> Bool { voters.contains { $0.name == node && $0.isStalled } }

    /// Whether `node` hears of registers, and tells the others what it takes.
    func knowRegisters(_ node: String) -> Bool { voters.contains { $0.name == node && $0.knowsRegisters } }

    /// The nodes in the order of `address`. If the registers decide, preferred nodes come first, and nodes with a cable
    /// before wireless ones; among equals those with the greatest weight, and then those with a ready endpoint.
    func order(for address: IPAddress) -> [String] {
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
    func attracts(_ node: String, _ address: IPAddress, from owner: String) -> Bool {
        !hasAffinity && !pods.includes(owner) && pods.includes(node)
            && order(for: address).first(where: pods.includes) == node
            && !preference(for: owner).lexicographicallyPrecedes(preference(for: node))
    }

    /// Where the settings put `node`; less comes first.
    private func preference(for node: String) -> [Int] {
        [voters.first { $0.name == node }?.rank ?? 0, -(weights[node] ?? 0)]
    }
}
