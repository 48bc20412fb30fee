public import Wire

/// A neighbour solicitation (RFC 4861 section 4.3), IPv6's ARP request: type 135, 24 bytes and options.
public struct NeighborSolicitation: Hashable, Sendable {
    /// The ICMPv6 type.
    static let type: UInt8 = 135

    /// The address that is asked for; never a group's.
    public var target: IPv6Address
    /// The sender's MAC address, from an option; nil in a probe for a duplicate address (RFC 4862 section 5.4.2).
    public var sourceHardwareAddress: MACAddress?

    /// A solicitation with these fields.
    public init(target: IPv6Address, sourceHardwareAddress: MACAddress?) {
        self.target = target
        self.sourceHardwareAddress = sourceHardwareAddress
    }

    /// Reads what follows type, code and checksum.
    ///
    /// - Throws: `WireError` if the message is cut short, asks for a group's address, or has an option of length 0.
    init(from reader: inout ByteReader) throws(WireError) {
        _ = try reader.read(UInt32.self)
        target = try reader.readNeighborTarget()
        sourceHardwareAddress = try NeighborOption.readLinkLayerAddress(.source, in: &reader)
    }

    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(0))
        writer.write(target)
        if let sourceHardwareAddress { NeighborOption.write(.source, sourceHardwareAddress, to: &writer) }
    }
}
