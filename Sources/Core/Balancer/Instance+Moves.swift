import Wire

/// Tells which addresses got another owner, on whatever node, and why.
extension Instance {
    /// Notes the changes of owner, and tells those that are due.
    mutating func tellMoves(in turn: inout Turn) {
        let changes = ownership.takeChanges()
        if !changes.isEmpty { noteMoves(changes, at: turn.now) }
        for due in ownership.moves.takeDue(at: turn.now) {
            var move = due.move
            if !due.hasReason, let from = move.from, let address = move.addresses.first {
                move.reason = objection(to: from, answeringFor: address) ?? .order
            }
            turn.emit(.moved(move))
        }
    }

    private mutating func noteMoves(_ changes: [Ownership.Change], at now: Instant) {
        struct Route: Hashable {
            var from: String
            var to: String
        }
        let routes = Dictionary(grouping: changes) { Route(from: $0.from, to: $0.to) }
        for (route, group) in routes.sorted(by: { ($0.key.from, $0.key.to) < ($1.key.from, $1.key.to) }) {
            // The journal tells why an address is withdrawn, and when it no longer is.
            guard route.to != Register.contested else { continue }
            var addresses = group.map(\.address).sorted()
            let to = route.to == Register.nobody ? nil : route.to
            // An owner that nobody hears gives its address up, and another one takes it at once.
            if to == nil { addresses.removeAll { !allocator.book.occupants(of: $0).isEmpty } }
            guard let first = addresses.first else { continue }
            let from = Register.isNode(route.from) ? route.from : nil
            var reason: Move.Reason? =
                to == nil ? .unneeded : from.map { objection(to: $0, answeringFor: first) } ?? .new
            if ownership.affinityFailback.isOffered(first, to: route.to, at: now) { reason = .affinity }
            var move = Move(
                addresses: addresses, services: Set(addresses.flatMap(allocator.book.occupants)).sorted(), from: from,
                to: to, reason: reason ?? .order, at: now,
                silence: reason == .silent ? from.flatMap { nodes.gossip.silence(of: $0, at: now) } : nil)
            move.isHostReachable = from.flatMap { nodes.hosts.states[$0] }?.reachability == .reachable
            ownership.moves.note(move, hasReason: reason != nil, at: now)
        }
    }

    /// What keeps the node `name` from answering for `address`, as far as this node knows; nil for nothing.
    private func objection(to name: String, answeringFor address: IPAddress) -> Move.Reason? {
        let isThisNode = name == settings.nodeName
        if !isThisNode {
            if nodes.gossip.hasLeft(name) { return .stopped }
            switch nodes.gossip.verdict(on: name) {
            case .away: return .stopped
            case .dead: return .silent
            case .alive, .met, .unknown: break
            }
        }
        let others = hostAddresses.includes(address) ? nodes.gossip.presences[name] : nodes.live.byName[name]
        guard let presence = isThisNode ? self.presence : others else { return .silent }
        if presence.isNowhere { return .network }
        if knowledge.isCurrent, nodes.bar(on: cluster.nodes[name]) != nil { return .barred }
        guard let candidates = candidates(for: address) else { return nil }
        if candidates.include(name) {
            let hasPod = ownership.registers[address].map { candidates.pods.includes($0.owner) } ?? false
            return hasPod && !candidates.pods.includes(name) ? .pod : nil
        }
        if hostAddresses.includes(address) { return .check }
        if presence.defect != nil { return .defect }
        if presence.kubeProxy == .silent { return .kubeProxy }
        return presence.reaches(address) ? .endpoint : .network
    }
}
