public import Wire

/// A frame of ARP or neighbour discovery, the protocols that resolve an IP address to a MAC address.
public enum Frame: Hashable, Sendable {
    /// ARP, for IPv4.
    case arp(EthernetFrame)
    /// Neighbour discovery, for IPv6.
    case ndp(NeighborFrame)

    /// Where the EtherType stands in a frame, in bytes.
    private static let etherTypeOffset = 12

    /// Reads a frame of the protocol that its EtherType names; bytes after its end are padding.
    ///
    /// - Throws: `WireError` if the frame is cut short, not valid, or of another protocol.
    public init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        _ = try reader.read(Self.etherTypeOffset)
        self =
            try reader.read(UInt16.self) == NeighborFrame.etherType
            ? .ndp(try NeighborFrame(bytes)) : .arp(try EthernetFrame(bytes))
    }

    /// Appends the frame's bytes.
    public func write(to writer: inout ByteWriter) {
        switch self {
        case .arp(let frame): frame.write(to: &writer)
        case .ndp(let frame): frame.write(to: &writer)
        }
    }

    /// The frames that announce to all hosts that `address` is at `hardwareAddress`: two for ARP, since some hosts
    /// accept only one kind.
    static func gratuitousAnnouncements(of address: IPAddress, at hardwareAddress: MACAddress) -> [Frame] {
        switch address {
        case .v4(let address):
            [Packet.Operation.request, .reply].map { .arp(.gratuitous($0, for: address, from: hardwareAddress)) }
        case .v6(let address): [.ndp(.unsolicitedAdvertisement(for: address, from: hardwareAddress))]
        }
    }
}

extension AddressFamily {
    /// The EtherType of the protocol that finds addresses of this family.
    package var etherType: UInt16 {
        switch self {
        case .ipv4: EthernetFrame.etherType
        case .ipv6: NeighborFrame.etherType
        }
    }
}
