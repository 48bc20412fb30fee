package import Wire

extension Frame {
    /// A probe for whether any host has `address`. It has no sender address, so that no host stores one in its cache
    /// (RFC 5227 section 1.1, RFC 4862 section 5.4.2).
    static func probe(for address: IPAddress, from hardwareAddress: MACAddress) -> Frame {
        switch address {
        case .v4(let address): .arp(.request(for: address, from: .unspecified, at: hardwareAddress))
        case .v6(let address): .ndp(.solicitation(for: address, from: nil, at: hardwareAddress))
        }
    }

    /// The ARP request or neighbour solicitation for `address` from `interface`. Without an IPv4 address there, it is a
    /// probe. Without an IPv6 address the result is nil, because the reply would go to all hosts.
    package static func requestOrProbe(for address: IPAddress, from interface: Resolver.LocalInterface) -> Frame? {
        let own = interface.sourceAddress(for: address)
        switch (address, own) {
        case (.v4(let address), .v4(let own)?):
            return .arp(.request(for: address, from: own, at: interface.hardwareAddress))
        case (.v4, _): return probe(for: address, from: interface.hardwareAddress)
        case (.v6(let address), .v6(let own)?):
            return .ndp(.solicitation(for: address, from: own, at: interface.hardwareAddress))
        case (.v6, _): return nil
        }
    }

    /// The IP and MAC address in a reply; nil unless the frame is a unicast reply to the interface at `own`.
    package func parseUnicastReply(to own: MACAddress) -> (address: IPAddress, macAddress: MACAddress)? {
        switch self {
        case .arp(let frame):
            let packet = frame.packet
            guard packet.operation == .reply, frame.destination == own, packet.targetHardwareAddress == own else {
                return nil
            }
            return (.v4(packet.senderProtocolAddress), packet.senderHardwareAddress)
        case .ndp(let frame):
            guard case .advertisement(let message) = frame.message, message.flags.contains(.solicited),
                frame.destination == own
            else { return nil }
            return (.v6(message.target), message.targetHardwareAddress ?? frame.source)
        }
    }
}

extension Resolver.LocalInterface {
    /// The interface's address in the same network as `address`, else its first of the same family.
    fileprivate func sourceAddress(for address: IPAddress) -> IPAddress? {
        let own = addresses.filter { $0.address.family == address.family }
        return (own.first { $0.contains(address) } ?? own.first)?.address
    }
}

extension EthernetFrame {
    /// An ARP request (RFC 826) to all hosts.
    fileprivate static func request(
        for address: IPv4Address, from own: IPv4Address, at hardwareAddress: MACAddress
    ) -> EthernetFrame {
        EthernetFrame(
            destination: .broadcast, source: hardwareAddress,
            packet: Packet(
                operation: .request, senderHardwareAddress: hardwareAddress, senderProtocolAddress: own,
                targetHardwareAddress: .zero, targetProtocolAddress: address))
    }
}

extension NeighborFrame {
    /// A solicitation to the group of `address`, with the sender's MAC address (RFC 4861 section 7.2.2). If `own` is
    /// nil, it is a probe: from `::`, and without the MAC address.
    fileprivate static func solicitation(
        for address: IPv6Address, from own: IPv6Address?, at hardwareAddress: MACAddress
    ) -> NeighborFrame {
        let group = address.solicitedNodeGroup
        let sender = own == nil ? nil : hardwareAddress
        return NeighborFrame(
            destination: group.groupHardwareAddress, source: hardwareAddress, sourceAddress: own ?? .unspecified,
            destinationAddress: group,
            message: .solicitation(NeighborSolicitation(target: address, sourceHardwareAddress: sender)))
    }
}
