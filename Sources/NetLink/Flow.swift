public import Wire

/// An entry of the kernel's connection tracking, as ctnetlink lists it (linux/netfilter/nfnetlink_conntrack.h).
public struct Flow: Hashable, Sendable {
    /// IPCTNL_MSG_CT_NEW, _GET and _DELETE in the subsystem NFNL_SUBSYS_CTNETLINK.
    private static let (new, get, delete): (UInt16, UInt16, UInt16) = (0x100, 0x101, 0x102)
    /// CTA_TUPLE_ORIG, CTA_TUPLE_REPLY, CTA_PROTOINFO, CTA_STATUS, CTA_ID and CTA_ZONE.
    private static let (original, reply, protocolInfo): (UInt16, UInt16, UInt16) = (1, 2, 4)
    private static let (status, id, zone): (UInt16, UInt16, UInt16) = (3, 12, 18)
    /// IPS_SEEN_REPLY, in the last byte of the status.
    private static let seenReply: UInt8 = 2
    /// NLA_F_NESTED.
    private static let nested: UInt16 = 0x8000
    /// TCP_CONNTRACK_ESTABLISHED to TCP_CONNTRACK_LAST_ACK.
    private static let openStates: ClosedRange<UInt8> = 3...6

    /// The IP protocol: 6 for TCP, 17 for UDP.
    public var transport: UInt8
    /// The source of its first packet.
    public var client: SocketAddress
    /// Where the client sent it.
    public var destination: SocketAddress
    /// Where it goes after DNAT.
    public var server: SocketAddress
    /// Whether it is a TCP connection that was established and is not closed yet.
    public var isEstablished: Bool
    /// The request that deletes it.
    public var deletion: Message

    /// The request for all entries, of both families.
    public static let dump = Message(type: get, flags: [.request, .dump], payload: [0, 0, 0, 0])

    /// Reads a part of the answer to `dump`; nil if it is no entry, or one without ports.
    ///
    /// - Throws: `WireError` if it is malformed.
    public init?(_ message: Message) throws(WireError) {
        guard message.type == Self.new else { return nil }
        var reader = ByteReader(message.payload)
        let header = try reader.read(4)
        let attributes = try Self.attributes(in: try reader.read(reader.remaining))
        guard let there = try Self.tuple(attributes[Self.original]), let back = try Self.tuple(attributes[Self.reply])
        else { return nil }
        (transport, client, destination, server) = (there.transport, there.source, there.destination, back.source)
        // CTA_PROTOINFO_TCP, and in it CTA_PROTOINFO_TCP_STATE.
        let state = try Self.attributes(in: try Self.attributes(in: attributes[Self.protocolInfo])[1])[1]?.first
        // A connection that conntrack picks up in the middle has such a state before the server has seen it.
        let isAnswered = (attributes[Self.status]?.last ?? 0) & Self.seenReply != 0
        isEstablished = isAnswered && state.map(Self.openStates.contains) ?? false
        var payload = ByteWriter()
        payload.write(header)
        payload.write(Self.original | Self.nested, attributes[Self.original] ?? [])
        // The ID spares a newer entry with the same addresses.
        for type in [Self.id, Self.zone] { attributes[type].map { payload.write(type, $0) } }
        deletion = Message(type: Self.delete, flags: .request, payload: payload.bytes[...])
    }

    private static func attributes(in bytes: ArraySlice<UInt8>?) throws(WireError) -> [UInt16: ArraySlice<UInt8>] {
        var reader = ByteReader(bytes ?? [])
        var found: [UInt16: ArraySlice<UInt8>] = [:]
        while let attribute = try Attribute.next(in: &reader) { found[attribute.type] = attribute.value }
        return found
    }

    /// Reads CTA_TUPLE_IP (1) with two addresses of IPv4 (1, 2) or IPv6 (3, 4), and CTA_TUPLE_PROTO (2) with the
    /// protocol (1) and two ports (2, 3).
    private static func tuple(
        _ bytes: ArraySlice<UInt8>?
    ) throws(WireError) -> (transport: UInt8, source: SocketAddress, destination: SocketAddress)? {
        let parts = try attributes(in: bytes)
        let (addresses, ports) = (try attributes(in: parts[1]), try attributes(in: parts[2]))
        func end(_ side: UInt16) throws(WireError) -> SocketAddress? {
            guard let number = ports[2 + side], let bytes = addresses[1 + side] ?? addresses[3 + side] else {
                return nil
            }
            var (address, port) = (ByteReader(bytes), ByteReader(number))
            let host: IPAddress =
                bytes.count == 4 ? .v4(try address.readIPv4Address()) : .v6(try address.readIPv6Address())
            return SocketAddress(host, port: try port.read())
        }
        guard let transport = ports[1]?.first, let source = try end(0), let destination = try end(1) else { return nil }
        return (transport, source, destination)
    }
}
