import ARP
import Allocation
import Membership
import Wire

/// How an address moves without breaking connections: see `Handovers`.
extension Layer2Speaker {
    /// Whether another node is still fetching connections from this one.
    package var isSendingConnections: Bool { !ownership.handovers.recipients.isEmpty }

    /// Whether another node is about to take an address that this one still announces, and will report it.
    package func canPeerTakeOverAnyAddress(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> Bool {
        announcer.current.keys.contains { address in
            candidates(for: address, state, nodes, allocation)?.nodes.contains {
                $0.exchangesRecords && !$0.isStalled && $0.name != nodeName
            } ?? false
        }
    }

    /// The owner of `address`, if this node can fetch the open connections from it, now or when it is back.
    func connectionSource(for address: IPAddress, _ nodes: ClusterMembership, _ allocation: AddressController)
        -> Ownership.ConnectionSource?
    {
        // An owner without owner records can hand nothing over, so it only matters while it may come back.
        let away = ownership.ownersByOrder[address].flatMap { nodes.table.hosts[$0]?.daemon == .silent ? $0 : nil }
        guard ownership.handovers.isSupported, let owner = away ?? recordedOwner(of: address), owner != nodeName,
            OwnerRecord.namesRealNode(owner),
            // Their clients are spread over several nodes.
            !isShared(address), allocation.bgpPool(of: address) == nil
        else { return nil }
        if nodes.table.canHandOverConnections(owner) { return .reachable(owner) }
        let isWell = nodes.table.peers[owner]?.isReady == true && nodes.table.live[owner]?.hasNoNetwork == false
        return isWell || nodes.table.hasLeft(owner) ? nil : .unreachable(owner)
    }

    /// Requests the open connections of the addresses that this node is about to take.
    package mutating func sendQueuedConnectionFetches(_ nodes: ClusterMembership, in turn: inout Turn) {
        let requests = ownership.handovers.drainFetchRequests()
        guard !requests.isEmpty else { return }
        let participants = nodes.table.handoverParticipants
        // An earlier owner may have connections too, or a node that is away may have their pods.
        let away = nodes.table.hosts.filter { $0.value.isDaemonMissing && !nodes.table.hasLeft($0.key) }.keys
        for request in requests {
            let absent =
                request.kind == .unplanned
                ? nodes.recentlyJoinedHandoverPeers(at: turn.now).union(away).union([request.source])
                : Set(away).subtracting(participants).subtracting([request.source])
            turn.emit(
                .fetchConnections(
                    HandoverRequest(
                        addresses: request.addresses, donor: request.source, isOptional: request.kind == .optional,
                        participants: participants, absent: absent)))
        }
    }

    /// Handles the progress of a handover. Returns whether this node's attributes change.
    package mutating func recordHandoverProgress(_ report: HandoverReport, in turn: inout Turn) -> Bool {
        switch report {
        case .supported:
            ownership.handovers.isSupported = true
            return true
        case .fetched(let addresses, from: let source):
            for address in addresses where ownership.records[address]?.owner == source {
                ownership.handovers.markConnectionsFetched(for: address)
                turn.markAddressToReconcile(address)
            }
        case .held(let addresses):
            for address in addresses { ownership.handovers.markResetProtectionReady(for: address, at: turn.now) }
            turn.markAddressesToReconcile(addresses)
        case .donatingTo(let nodes): ownership.handovers.recipients = nodes
        case .donating(let isSending): ownership.handovers.recipients = isSending ? [OwnerRecord.noOwner] : []
        }
        return false
    }

    // MARK: Session affinity

    /// Offers addresses with session affinity back to their previous owners: see `AffinityFailback`.
    package mutating func offerAffinityFailbacks(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController, in turn: inout Turn
    ) {
        for address in ownership.affinityFailback.addresses where ownership.isOwnedByOther(address) {
            ownership.affinityFailback.forgetFailover(of: address)
        }
        // The participants are unknown while this node resyncs.
        guard !ownership.affinityFailback.addresses.isEmpty, !ownership.isResyncing else { return }
        for (address, node) in ownership.affinityFailback.drainDueOffers(to: nodes.reported.participants, at: turn.now)
        where candidates(for: address, state, nodes, allocation)?.contains(node) == true {
            ownership.affinityFailback.recordOffer(of: address, to: node, at: turn.now)
            ownership.exchange.sendMessage(.offer(address, to: node), to: .group, in: &turn)
        }
    }

    /// Records that `sender` offers `address` back to `node`.
    package mutating func recordFailbackOffer(
        of address: IPAddress, from sender: String, to node: String, in turn: inout Turn
    ) {
        guard recordedOwner(of: address) == sender else { return }
        ownership.affinityFailback.recordOffer(of: address, to: node, at: turn.now)
        turn.markAddressToReconcile(address)
    }

    // MARK: Stalled owners

    /// Replies to ARP or NDP for `address` in place of its owner, while that is stalled and one of the `candidates`.
    mutating func updateProxyARP(
        for address: IPAddress, among candidates: Candidates?, _ state: ObservedState, _ nodes: ClusterMembership,
        in turn: inout Turn
    ) {
        guard !nodes.table.stalledOwners.isEmpty || !announcer.proxies.isEmpty else { return }
        let new = candidates.flatMap { ownProxyARPForStalledOwner(of: address, among: $0, state, nodes) }
        guard new != announcer.proxies[address] else { return }
        announcer.proxies[address] = new
        turn.emit(.network(.proxy(address, new)))
    }

    /// The first node by name in the address's network does it.
    private func ownProxyARPForStalledOwner(
        of address: IPAddress, among candidates: Candidates, _ state: ObservedState, _ nodes: ClusterMembership
    ) -> Proxy? {
        guard let owner = ownership.records[address]?.owner, candidates.contains(owner),
            !state.hostAddresses.includes(address), let index = state.networks.interfaceInSubnet(of: address),
            let macAddress = nodes.table.stalledOwners[owner]?[index],
            !nodes.table.live.contains(where: { name, attributes in
                name < nodeName && name != owner && nodes.table.hosts[name]?.daemon == .alive
                    && attributes.mayHaveSubnet(containing: address)
            })
        else { return nil }
        let others = Array(nodes.table.live.values) + nodes.table.lastAttributes.values
        return Proxy(on: index, for: macAddress, nodes: Set(others.flatMap(\.prefixes).map(\.address)))
    }
}
