public import Wire

/// An Ethernet II frame (RFC 894) that carries an ARP packet: a header of 14 bytes and the packet's 28, without a VLAN
/// tag (the kernel takes it off) and without padding (the driver puts it on).
public struct EthernetFrame: Hashable, Sendable {
    /// The first 6 bytes.
    public var destination: MACAddress
    /// The next 6 bytes.
    public var source: MACAddress
    /// What the frame carries.
    public var packet: Packet

    /// The EtherType of ARP.
    public static let etherType: UInt16 = 0x0806
    /// The length of header and packet, in bytes.
    public static let length = 42
}

extension EthernetFrame {
    /// Reads a frame; bytes after the packet are padding.
    ///
    /// - Throws: `WireError` if the frame is cut short, or carries anything but ARP for IPv4 over Ethernet.
    public init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        (destination, source) = try reader.readEthernetHeader(of: Self.etherType)
        packet = try Packet(from: &reader)
    }

    /// Appends the 42 bytes.
    public func write(to writer: inout ByteWriter) {
        writer.write(destination)
        writer.write(source)
        writer.write(Self.etherType)
        packet.write(to: &writer)
    }

    /// The unicast reply to `request`: the target is at `hardwareAddress`.
    static func reply(to request: Packet, from hardwareAddress: MACAddress) -> EthernetFrame {
        EthernetFrame(
            destination: request.senderHardwareAddress, source: hardwareAddress,
            packet: Packet(
                operation: .reply, senderHardwareAddress: hardwareAddress,
                senderProtocolAddress: request.targetProtocolAddress,
                targetHardwareAddress: request.senderHardwareAddress,
                targetProtocolAddress: request.senderProtocolAddress))
    }

    /// A gratuitous ARP packet (RFC 5944 section 4.6, RFC 5227 section 3): announces to all hosts that `address` is at
    /// `hardwareAddress`. It is a request or a reply, since some hosts accept only one of the two.
    static func gratuitous(
        _ operation: Packet.Operation, for address: IPv4Address, from hardwareAddress: MACAddress
    ) -> EthernetFrame {
        EthernetFrame(
            destination: .broadcast, source: hardwareAddress,
            packet: Packet(
                operation: operation, senderHardwareAddress: hardwareAddress, senderProtocolAddress: address,
                targetHardwareAddress: .broadcast, targetProtocolAddress: address))
    }

    /// The two frames that notify one host that `address` is at `hardwareAddress`: a request for the host's own
    /// address, and a gratuitous reply. In the reply both MAC addresses are the owner's, or Linux would ignore it
    /// within a second after another reply (its sysctl neigh/*/locktime).
    static func unicastARPRequestAndReply(
        of address: IPv4Address, at hardwareAddress: MACAddress, to host: IPv4Address, at destination: MACAddress
    ) -> [EthernetFrame] {
        let request = Packet(
            operation: .request, senderHardwareAddress: hardwareAddress, senderProtocolAddress: address,
            targetHardwareAddress: .zero, targetProtocolAddress: host)
        let reply = Packet(
            operation: .reply, senderHardwareAddress: hardwareAddress, senderProtocolAddress: address,
            targetHardwareAddress: hardwareAddress, targetProtocolAddress: address)
        return [request, reply].map { EthernetFrame(destination: destination, source: hardwareAddress, packet: $0) }
    }
}
