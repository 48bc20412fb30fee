import KubeWatch
import Wire

/// Open connections go along when an address moves between two live nodes: see `Handovers`.
extension Instance {
    /// The owner of `address`, if this node can fetch the open connections from it.
    func donor(of address: IPAddress) -> String? {
        guard ownership.handovers.isSupported, let owner = ownership.registers[address]?.owner,
            owner != settings.nodeName, let presence = nodes.gossip.presence(of: owner), presence.handsOver,
            // A node that has lost its link can only say so in its Lease.
            !presence.isNowhere, nodes.live.byName[owner]?.isNowhere != true,
            // Their clients are spread over several nodes.
            announcer.shares.current[address] == nil, !isAdvertised(address)
        else { return nil }
        return owner
    }

    /// Asks for the connections of the addresses that this node is about to take.
    mutating func fetchConnections(in turn: inout Turn) {
        let wishes = ownership.handovers.takeWishes()
        guard !wishes.isEmpty else { return }
        let participants = Set(nodes.gossip.presences.filter(\.value.handsOver).keys)
        for wish in wishes {
            turn.emit(
                .fetchConnections(
                    HandoverRequest(
                        addresses: wish.addresses, donor: wish.donor, isOptional: wish.isOptional,
                        participants: participants)))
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
        case .donating(let isDonating):
            ownership.handovers.isDonating = isDonating
        }
    }
}
