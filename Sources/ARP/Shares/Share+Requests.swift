internal import Wire

extension Share {
    /// The reply of the node at `own` to a request for the address; nil if it does not reply. Records in `clients`
    /// which MAC address the sender uses from now on.
    func makeReplyAndRecordClient(
        _ request: Request, from own: MACAddress, isOwner: Bool, clients: inout ClientTable, at now: Instant
    ) -> Frame? {
        guard request.senderAddress.rawValue != 0, !isClusterNodeMAC(request.sender) else {
            return isOwner ? request.reply(withMAC: own).withoutCacheOverride : nil
        }
        let id = Client.ID(of: request.target, host: request.senderAddress)
        // A host that sends a unicast request to a node uses that node, whatever any table says.
        if !request.isBroadcastOrMulticast, carriers.contains(own) {
            clients.recordRequest(id, at: request.sender, repliedWith: own, at: now)
            return request.reply(withMAC: own)
        }
        let lastNotified = clients.lastNotifiedEntry(of: request.target, at: request.sender, now: now)
        let node = currentOrPreferredShareNode(for: request.sender, lastNotified: lastNotified) ?? own
        guard isOwner else {
            // The owner may die before it publishes its choice. This guess is backdated, so that the owner's wins.
            clients.merge(Client(id, at: request.sender, heardAt: now, belief: node, toldAt: now).datedBack, at: now)
            return nil
        }
        clients.recordRequest(id, at: request.sender, repliedWith: node, at: now)
        // Publish even if nothing has changed here: another node may have guessed wrong.
        clients.recordMACSentToClient(id, mac: node, at: now)
        return request.reply(withMAC: node).withEthernetSource(own)
    }
}

extension Frame {
    /// The same frame with `mac` as its Ethernet source. With another node's address there, switches would send that
    /// node's traffic here.
    func withEthernetSource(_ mac: MACAddress) -> Frame {
        switch self {
        case .arp(var frame):
            frame.source = mac
            return .arp(frame)
        case .ndp(var frame):
            frame.source = mac
            return .ndp(frame)
        }
    }

    /// The reply to an IPv6 probe is multicast (RFC 4861 section 7.2.4), so this copy omits the flags and MAC address.
    fileprivate var withoutCacheOverride: Frame {
        guard case .ndp(var frame) = self, frame.destination.isMulticast else { return self }
        frame.message = .advertisement(
            NeighborAdvertisement(flags: [], target: frame.sourceAddress, targetHardwareAddress: nil))
        return .ndp(frame)
    }
}
