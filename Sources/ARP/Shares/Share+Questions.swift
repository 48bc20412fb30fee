internal import Wire

extension Share {
    /// What the node at `own` answers to a question for the address; nil if it keeps silent. Notes in `clients` what
    /// the asker believes from now on.
    func answer(
        _ request: Request, from own: MACAddress, isOwner: Bool, clients: inout Clients, at now: Instant
    ) -> Frame? {
        guard request.senderAddress.rawValue != 0, !isNode(request.sender) else {
            return isOwner ? request.answer(own).movingNobody : nil
        }
        let id = Client.ID(of: request.target, host: request.senderAddress)
        // A host that asks one node alone uses that node, whatever any table says.
        if !request.isToAll, carriers.contains(own) {
            clients.hear(id, at: request.sender, told: own, at: now)
            return request.answer(own)
        }
        let lastTold = clients.lastTold(of: request.target, at: request.sender, now: now)
        let carrier = carrier(of: request.sender, lastTold: lastTold) ?? own
        guard isOwner else {
            // The owner may die before it has told the others. This guess is dated back, so that its word counts more.
            clients.merge(Client(id, at: request.sender, heardAt: now, belief: carrier, toldAt: now).datedBack, at: now)
            return nil
        }
        clients.hear(id, at: request.sender, told: carrier, at: now)
        // Also if it is no news here: another node may have guessed wrong.
        clients.tell(id, of: carrier, at: now)
        return request.answer(carrier).sent(from: own)
    }
}

extension Frame {
    /// The same frame with `station` as its Ethernet source. With another node's address there, switches would send
    /// that node's traffic here.
    func sent(from station: MACAddress) -> Frame {
        switch self {
        case .arp(var frame):
            frame.source = station
            return .arp(frame)
        case .ndp(var frame):
            frame.source = station
            return .ndp(frame)
        }
    }

    /// The answer to a probe of IPv6 goes to all hosts (RFC 4861 section 7.2.4). It need not say where the address is.
    fileprivate var movingNobody: Frame {
        guard case .ndp(var frame) = self, frame.destination.isMulticast else { return self }
        frame.message = .advertisement(
            NeighborAdvertisement(flags: [], target: frame.sourceAddress, targetHardwareAddress: nil))
        return .ndp(frame)
    }
}
