internal import Wire

/// An ARP request or neighbour solicitation, as the owner of the address receives it.
struct Request {
    private enum Kind {
        case arp(Packet)
        case ndp(NeighborFrame, NeighborSolicitation)
    }

    /// The address that is asked for.
    let target: IPAddress
    /// The address that the sender gives as its own; 0.0.0.0 or `::` in a probe.
    let senderAddress: IPAddress
    /// The MAC address that the sender gives as its own.
    let sender: MACAddress
    /// The source address of the Ethernet frame.
    let source: MACAddress
    private let kind: Kind
    private let destination: MACAddress

    /// The request in `frame`; nil if the frame is something else.
    init?(_ frame: Frame) {
        switch frame {
        case .arp(let frame):
            guard frame.packet.operation == .request else { return nil }
            kind = .arp(frame.packet)
            target = .v4(frame.packet.targetProtocolAddress)
            senderAddress = .v4(frame.packet.senderProtocolAddress)
            sender = frame.packet.senderHardwareAddress
            (source, destination) = (frame.source, frame.destination)
        case .ndp(let frame):
            guard case .solicitation(let solicitation) = frame.message else { return nil }
            kind = .ndp(frame, solicitation)
            target = .v6(solicitation.target)
            senderAddress = .v6(frame.sourceAddress)
            sender = solicitation.sourceHardwareAddress ?? frame.source
            (source, destination) = (frame.source, frame.destination)
        }
    }

    /// Whether the request was sent to all hosts that may have the address, or by unicast to the interface at `own`.
    func isAddressed(to own: MACAddress) -> Bool {
        guard case .ndp(let frame, let solicitation) = kind else {
            return destination == .broadcast || destination == own
        }
        let group = solicitation.target.solicitedNodeGroup
        return switch frame.destinationAddress {
        // A multicast packet may arrive in a unicast frame: access points convert it.
        case group: destination == group.groupHardwareAddress || destination == own
        case solicitation.target: destination == own
        default: false
        }
    }

    /// Whether the request is not unicast, which means that the sender has no MAC address cached.
    var isBroadcastOrMulticast: Bool {
        guard case .ndp(let frame, let solicitation) = kind else { return destination == .broadcast }
        return frame.destinationAddress != solicitation.target
    }

    /// The reply that says that the target is at `own`.
    func reply(withMAC own: MACAddress) -> Frame {
        switch kind {
        case .arp(let packet): .arp(.reply(to: packet, from: own))
        case .ndp(let frame, let solicitation): .ndp(.advertisement(replyingTo: frame, solicitation, from: own))
        }
    }
}
