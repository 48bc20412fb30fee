import KubeWatch
import Wire

/// Open connections go along when an address moves: see `Handovers`.
extension Instance {
    /// The owner of `address`, if this node can fetch the open connections from it.
    func donor(of address: IPAddress) -> Ownership.Donor? {
        guard ownership.handovers.isSupported, let owner = ownership.registers[address]?.owner,
            owner != settings.nodeName, Register.isNode(owner),
            // Their clients are spread over several nodes.
            announcer.shares.current[address] == nil, !isAdvertised(address)
        else { return nil }
        if nodes.canHandOver(owner) { return .present(owner) }
        let isWell = nodes.gossip.verdict(on: owner).isAlive && nodes.live.byName[owner]?.isNowhere == false
        return isWell || nodes.gossip.hasLeft(owner) ? nil : .absent(owner)
    }

    /// Asks for the connections of the addresses that this node is about to take.
    mutating func fetchConnections(in turn: inout Turn) {
        let wishes = ownership.handovers.takeWishes()
        guard !wishes.isEmpty else { return }
        let participants = nodes.participants
        // An earlier owner may have connections too, or a node that is away may have their pods.
        let away = nodes.hosts.states.filter { $0.value.isDaemonMissing && !nodes.gossip.hasLeft($0.key) }.keys
        for wish in wishes {
            let absent =
                wish.kind == .unplanned
                ? nodes.newParticipants(at: turn.now).union(away).union([wish.donor])
                : Set(away).subtracting(participants).subtracting([wish.donor])
            turn.emit(
                .fetchConnections(
                    HandoverRequest(
                        addresses: wish.addresses, donor: wish.donor, isOptional: wish.kind == .optional,
                        participants: participants, absent: absent)))
        }
    }

    /// Offers addresses with session affinity back to their owners: see `AffinityFailback`.
    mutating func offerAddresses(in turn: inout Turn) {
        for address in ownership.affinityFailback.addresses where ownership.isLost(address) {
            ownership.affinityFailback.forget(address)
        }
        // The participants are unknown while this node was away itself.
        guard !ownership.affinityFailback.addresses.isEmpty, !ownership.isAbsent else { return }
        for (address, node) in ownership.affinityFailback.takeOffers(to: nodes.reported.participants, at: turn.now)
        where candidates(for: address)?.include(node) == true {
            ownership.affinityFailback.hearOffer(of: address, to: node, at: turn.now)
            ownership.exchange.post(.offer(address, to: node), to: .group, in: &turn)
        }
    }

    mutating func hear(_ report: HandoverReport, in turn: inout Turn) {
        switch report {
        case .supported:
            ownership.handovers.isSupported = true
            presenceChanged(in: &turn)
        case .fetched(let addresses, from: let donor):
            for address in addresses where ownership.registers[address]?.owner == donor {
                ownership.handovers.finish(address)
                turn.mark(address)
            }
        case .held(let addresses):
            for address in addresses { ownership.handovers.finishHolding(address, at: turn.now) }
            turn.mark(addresses)
        case .donating(let isDonating):
            ownership.handovers.isDonating = isDonating
        }
    }
}
