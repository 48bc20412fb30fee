import KubeWatch
import Wire

/// Addresses that Services have although a node or a gateway has them too: see `Obstacle`.
extension Instance {
    /// The nodes that may answer for `address`, given the node or gateway that has it too. A dead node does not count:
    /// nobody can say whether it still has the address.
    func bearers(of address: IPAddress) -> TrafficNodes {
        switch allocator.book.obstacles[address] {
        case .node, .gateway, .host: .only([])
        case .leftover(_, on: let name): nodes.live.byName[name] == nil ? .everywhere : .only([name])
        case .network, .broadcast, .external, .buggy, nil: .everywhere
        }
    }

    /// Reports once that this node has `address`, which belongs to these Services, on an interface beside its own
    /// address. Until it is removed there, no other node can take it over.
    mutating func tellLeftover(at address: IPAddress, heldBy keys: [ObjectKey], in turn: inout Turn) {
        guard case .leftover(let leftover, on: settings.nodeName) = allocator.book.obstacles[address], !keys.isEmpty
        else {
            return
        }
        let names = keys.map { "\"\($0)\"" }.joined(separator: ", ")
        let text =
            "\(address) of \(names) is configured as an extra address on node \"\(settings.nodeName)\", so no other "
            + "node can announce it: remove it there with `\(leftover.removal)`"
        guard survey.tell(.leftover(address, text), at: turn.now) else { return }
        turn.record(
            .warning, .addressBarred, text, service: keys.first, address: address, node: settings.nodeName,
            interface: leftover.interface)
        for service in keys.compactMap({ cluster.services[$0] }) {
            turn.tell(service, .warning, "AddressConflict", text)
        }
    }
}
