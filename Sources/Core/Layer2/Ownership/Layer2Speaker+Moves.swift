import Allocation
import Membership
import Wire

/// Reports which addresses got another owner, on whatever node, and why.
extension Layer2Speaker {
    /// Queues the changes of owner, and reports those that are due.
    package mutating func reportOwnerChanges(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController, in turn: inout Turn
    ) {
        let changes = ownership.drainOwnerChanges()
        if !changes.isEmpty { enqueueMoves(changes, state, nodes, allocation, at: turn.now) }
        for due in ownership.moves.drainDue(at: turn.now) {
            var move = due.move
            if !due.hasReason, let from = move.from, let address = move.addresses.first {
                move.reason = failoverReason(of: address, from: from, state, nodes, allocation) ?? .order
            }
            turn.emit(.moved(move))
        }
    }

    private mutating func enqueueMoves(
        _ changes: [Ownership.Change], _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, at now: Instant
    ) {
        struct Route: Hashable {
            var from: String
            var to: String
        }
        let routes = Dictionary(grouping: changes) { Route(from: $0.from, to: $0.to) }
        for (route, group) in routes.sorted(by: { ($0.key.from, $0.key.to) < ($1.key.from, $1.key.to) }) {
            // The journal says why an address is withdrawn, and when it no longer is.
            guard route.to != OwnerRecord.conflicted else { continue }
            var addresses = group.map(\.address).sorted()
            let to = route.to == OwnerRecord.noOwner ? nil : route.to
            // An owner whose replies reach nobody gives its address up, and another one takes it at once.
            if to == nil { addresses.removeAll { allocation.isAssigned($0) } }
            guard let first = addresses.first else { continue }
            let from = OwnerRecord.namesRealNode(route.from) ? route.from : nil
            var reason: Move.Reason? =
                to == nil
                ? .unneeded : from.map { failoverReason(of: first, from: $0, state, nodes, allocation) } ?? .new
            if ownership.affinityFailback.isOffered(first, to: route.to, at: now) { reason = .affinity }
            var move = Move(
                addresses: addresses, services: Set(addresses.flatMap(allocation.assignees)).sorted(), from: from,
                to: to, reason: reason ?? .order, at: now,
                silence: reason == .silent ? from.flatMap { nodes.heartbeatSilence(ofFailedOwner: $0, at: now) } : nil)
            move.isHostReachable = from.flatMap { nodes.table.hosts[$0] }?.reachability == .reachable
            ownership.moves.enqueue(move, hasReason: reason != nil, at: now)
        }
    }

    /// What keeps the node `name` from announcing `address`, as far as this node knows; nil for nothing.
    private func failoverReason(
        of address: IPAddress, from name: String, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> Move.Reason? {
        let isThisNode = name == nodeName
        if let peer = nodes.table.peers[name], peer.hasLeft || peer.isKnownToGossip && !peer.isReady {
            return peer.hasLeft || peer.isHeard ? .stopped : .silent
        }
        let others = state.hostAddresses.includes(address) ? nodes.table.heardAttributes[name] : nodes.table.live[name]
        guard let attributes = isThisNode ? ownAttributes(state, nodes, allocation) : others else { return .silent }
        if attributes.hasNoNetwork { return .network }
        if state.lifecycle.isCurrent, nodes.ineligibleReason(for: state.cluster.nodes[name]) != nil { return .barred }
        guard let candidates = candidates(for: address, state, nodes, allocation) else { return nil }
        if candidates.contains(name) {
            let hasPod = ownership.records[address].map { candidates.pods.includes($0.owner) } ?? false
            return hasPod && !candidates.pods.includes(name) ? .pod : nil
        }
        if state.hostAddresses.includes(address) { return .check }
        if attributes.defect != nil { return .defect }
        if attributes.kubeProxy == .silent { return .kubeProxy }
        return attributes.mayHaveSubnet(containing: address) ? .endpoint : .network
    }
}
