public import Wire

/// A neighbour advertisement (RFC 4861 section 4.4), IPv6's ARP reply: type 136, 24 bytes and options.
public struct NeighborAdvertisement: Hashable, Sendable {
    /// The three flags, in the highest bits of the first byte after the checksum.
    public struct Flags: OptionSet, Hashable, Sendable {
        /// The bits as they stand in the byte.
        public let rawValue: UInt8

        /// The flags with these bits; reserved bits are kept.
        public init(rawValue: UInt8) { self.rawValue = rawValue }

        /// R: the sender is a router.
        public static let router = Flags(rawValue: 0x80)
        /// S: the advertisement answers a solicitation from its receiver.
        public static let solicited = Flags(rawValue: 0x40)
        /// O: the receiver should replace what its cache holds.
        public static let override = Flags(rawValue: 0x20)
    }

    /// The ICMPv6 type.
    static let type: UInt8 = 136

    /// The flags.
    public var flags: Flags
    /// The address that the sender has; never a group's.
    public var target: IPv6Address
    /// The MAC address that belongs to `target`, from an option.
    public var targetHardwareAddress: MACAddress?

    /// An advertisement with these fields.
    public init(flags: Flags, target: IPv6Address, targetHardwareAddress: MACAddress?) {
        self.flags = flags
        self.target = target
        self.targetHardwareAddress = targetHardwareAddress
    }

    /// Reads what follows type, code and checksum.
    ///
    /// - Throws: `WireError` if the message is cut short, names a group's address, or has an option of length 0.
    init(from reader: inout ByteReader) throws(WireError) {
        flags = Flags(rawValue: try reader.read())
        _ = try reader.read(3)
        target = try reader.readNeighborTarget()
        targetHardwareAddress = try NeighborOption.readLinkLayerAddress(.target, in: &reader)
    }

    func write(to writer: inout ByteWriter) {
        writer.write(flags.rawValue)
        writer.write([0, 0, 0])
        writer.write(target)
        if let targetHardwareAddress { NeighborOption.write(.target, targetHardwareAddress, to: &writer) }
    }
}
