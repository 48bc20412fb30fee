public import Wire

/// An Ethernet II frame that carries a neighbour solicitation or advertisement (RFC 4861): a header of 14 bytes, IPv6's
/// 40, and the ICMPv6 message. Extension headers are not supported: hosts send none here, and RFC 6980 forbids
/// fragments.
public struct NeighborFrame: Hashable, Sendable {
    /// The ICMPv6 message in a frame.
    public enum Message: Hashable, Sendable {
        /// A request for the MAC address of the target.
        case solicitation(NeighborSolicitation)
        /// The sender has this address.
        case advertisement(NeighborAdvertisement)
    }

    /// The first 6 bytes.
    public var destination: MACAddress
    /// The next 6 bytes.
    public var source: MACAddress
    /// The sender's address; `::` in a probe for a duplicate.
    public var sourceAddress: IPv6Address
    /// The address of the receiver, or of a group.
    public var destinationAddress: IPv6Address
    /// The ICMPv6 message.
    public var message: Message

    /// The EtherType of IPv6.
    public static let etherType: UInt16 = 0x86DD
    /// The longest frame that is read, in bytes: it has room for one or two of the longest options in use.
    public static let maximumLength = 256

    /// Version 6, no traffic class, no flow label.
    private static let versionAndFlow: UInt32 = 0x6000_0000
    static let icmpv6: UInt8 = 58
    /// The hop limit of a valid message: a router would have lowered it (RFC 4861 section 11.2).
    static let hopLimit: UInt8 = 255
}

extension NeighborFrame {
    /// Reads a frame and checks all that RFC 4861 sections 7.1.1 and 7.1.2 require; bytes after the message are
    /// padding.
    ///
    /// - Throws: `WireError` if the frame is cut short, carries something else, or is not valid.
    public init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        (destination, source) = try reader.readEthernetHeader(of: Self.etherType)
        let version: UInt32 = try reader.read()
        guard version >> 28 == 6 else { throw .invalid(field: "version", value: UInt64(version >> 28)) }
        let length: UInt16 = try reader.read()
        let header: UInt8 = try reader.read()
        guard header == Self.icmpv6 else { throw .invalid(field: "next header", value: UInt64(header)) }
        let hopLimit: UInt8 = try reader.read()
        guard hopLimit == Self.hopLimit else { throw .invalid(field: "hop limit", value: UInt64(hopLimit)) }
        sourceAddress = try reader.readIPv6Address()
        guard !sourceAddress.isMulticast else { throw .invalid(field: "source", value: sourceAddress.high) }
        destinationAddress = try reader.readIPv6Address()
        let payload = try reader.read(Int(length))
        guard Self.checksum(payload, from: sourceAddress, to: destinationAddress) == 0 else {
            throw .invalid(field: "checksum", value: 0)
        }
        message = try Message(payload)
        guard isConsistent else { throw .invalid(field: "destination", value: destinationAddress.low) }
    }

    /// A solicitation from `::` must go to the solicited-node group, without a MAC address. An advertisement to a
    /// group must not have the flag S.
    private var isConsistent: Bool {
        switch message {
        case .solicitation(let message):
            sourceAddress != .unspecified
                || destinationAddress == message.target.solicitedNodeGroup && message.sourceHardwareAddress == nil
        case .advertisement(let message): !destinationAddress.isMulticast || !message.flags.contains(.solicited)
        }
    }

    /// Appends the frame's bytes.
    public func write(to writer: inout ByteWriter) {
        var payload = ByteWriter(capacity: 32)
        message.write(to: &payload, checksum: 0)
        let checksum = Self.checksum(payload.bytes[...], from: sourceAddress, to: destinationAddress)
        payload.removeAll()
        message.write(to: &payload, checksum: checksum)
        writer.write(destination)
        writer.write(source)
        writer.write(Self.etherType)
        writer.write(Self.versionAndFlow)
        writer.write(UInt16(payload.bytes.count))
        writer.write(Self.icmpv6)
        writer.write(Self.hopLimit)
        writer.write(sourceAddress)
        writer.write(destinationAddress)
        writer.write(payload.bytes)
    }

    /// The checksum of an ICMPv6 message and its pseudo-header (RFC 8200 section 8.1, RFC 1071); 0 if a correct one is
    /// in it.
    private static func checksum(
        _ payload: ArraySlice<UInt8>, from source: IPv6Address, to destination: IPv6Address
    ) -> UInt16 {
        var sum = UInt64(payload.count) + UInt64(icmpv6)
        for word in [source.high, source.low, destination.high, destination.low] {
            sum += word >> 48 + word >> 32 & 0xFFFF + word >> 16 & 0xFFFF + word & 0xFFFF
        }
        for (offset, byte) in payload.enumerated() { sum += UInt64(byte) << (offset % 2 == 0 ? 8 : 0) }
        while sum > 0xFFFF { sum = sum >> 16 + sum & 0xFFFF }
        return ~UInt16(sum)
    }
}

extension NeighborFrame.Message {
    /// Reads the whole of an ICMPv6 message.
    fileprivate init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        let type: UInt8 = try reader.read()
        let code: UInt8 = try reader.read()
        guard code == 0 else { throw .invalid(field: "code", value: UInt64(code)) }
        _ = try reader.read(UInt16.self)
        switch type {
        case NeighborSolicitation.type: self = .solicitation(try NeighborSolicitation(from: &reader))
        case NeighborAdvertisement.type: self = .advertisement(try NeighborAdvertisement(from: &reader))
        default: throw .invalid(field: "type", value: UInt64(type))
        }
    }

    fileprivate func write(to writer: inout ByteWriter, checksum: UInt16) {
        switch self {
        case .solicitation(let message):
            writer.write(NeighborSolicitation.type)
            writer.write(UInt8(0))
            writer.write(checksum)
            message.write(to: &writer)
        case .advertisement(let message):
            writer.write(NeighborAdvertisement.type)
            writer.write(UInt8(0))
            writer.write(checksum)
            message.write(to: &writer)
        }
    }
}

extension NeighborFrame {
    /// The reply to the `solicitation` in `frame`: its target is at `hardwareAddress`. The reply is unicast, or goes to
    /// all hosts if the sender has no address yet (RFC 4861 section 7.2.4). It never has the flag R: an address of a
    /// Service forwards nothing.
    static func advertisement(
        replyingTo frame: NeighborFrame, _ solicitation: NeighborSolicitation, from hardwareAddress: MACAddress
    ) -> NeighborFrame {
        guard frame.sourceAddress != .unspecified else {
            return .unsolicitedAdvertisement(for: solicitation.target, from: hardwareAddress)
        }
        return NeighborFrame(
            destination: solicitation.sourceHardwareAddress ?? frame.source, source: hardwareAddress,
            sourceAddress: solicitation.target, destinationAddress: frame.sourceAddress,
            message: .advertisement(
                NeighborAdvertisement(
                    flags: [.solicited, .override], target: solicitation.target,
                    targetHardwareAddress: hardwareAddress)))
    }

    /// Announces that `address` is at `hardwareAddress` (RFC 4861 section 7.2.6), to all hosts on the link or to one
    /// `host`.
    static func unsolicitedAdvertisement(
        for address: IPv6Address, from hardwareAddress: MACAddress, to host: IPv6Address = .allNodes,
        at destination: MACAddress = IPv6Address.allNodes.groupHardwareAddress
    ) -> NeighborFrame {
        NeighborFrame(
            destination: destination, source: hardwareAddress, sourceAddress: address, destinationAddress: host,
            message: .advertisement(
                NeighborAdvertisement(flags: .override, target: address, targetHardwareAddress: hardwareAddress)))
    }
}
