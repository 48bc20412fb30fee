public import Wire

/// An entry of the kernel's connection tracking, as ctnetlink lists it (linux/netfilter/nfnetlink_conntrack.h).
public struct Flow: Hashable, Sendable {
    /// IPCTNL_MSG_CT_NEW, _GET and _DELETE in the subsystem NFNL_SUBSYS_CTNETLINK.
    static let (new, get, delete): (UInt16, UInt16, UInt16) = (0x100, 0x101, 0x102)
    /// CTA_TUPLE_ORIG, CTA_TUPLE_REPLY, CTA_PROTOINFO, CTA_STATUS, CTA_TIMEOUT, CTA_ID and CTA_ZONE.
    static let (original, reply, protocolInfo): (UInt16, UInt16, UInt16) = (1, 2, 4)
    static let (status, timeout, id, zone): (UInt16, UInt16, UInt16, UInt16) = (3, 7, 12, 18)
    /// CTA_MARK and CTA_MARK_MASK.
    static let (mark, markMask): (UInt16, UInt16) = (8, 21)
    /// CTA_TUPLE_ZONE.
    static let tupleZone: UInt16 = 3
    /// IPS_SEEN_REPLY and IPS_ASSURED, in the last byte of the status.
    static let (seenReply, assured): (UInt8, UInt8) = (2, 4)
    /// NLA_F_NESTED.
    static let nested: UInt16 = 0x8000
    /// TCP_CONNTRACK_ESTABLISHED to TCP_CONNTRACK_LAST_ACK.
    private static let openStates: ClosedRange<UInt8> = 3...6

    /// Its addresses and state.
    public var connection: TrackedConnection
    /// Whether the server has replied.
    public var isAnswered: Bool
    /// Whether it is in a conntrack zone, in one direction or both.
    public var hasZone: Bool
    /// Its `ct mark`.
    public var mark: UInt32
    /// The request that deletes it.
    public var deletion: Message

    /// The IP protocol: 6 for TCP, 17 for UDP.
    public var transport: UInt8 { connection.transport }
    /// The source of its first packet.
    public var client: SocketAddress { connection.client }
    /// Where the client sent it.
    public var destination: SocketAddress { connection.destination }
    /// Where it goes after DNAT.
    public var server: SocketAddress { connection.server }
    /// Whether it is a TCP connection that was established and is not closed yet. One that conntrack picks up in the
    /// middle has such a state before the server has seen it.
    public var isEstablished: Bool { isAnswered && Self.openStates.contains(connection.state) }

    /// Whether it is a UDP flow that has had a reply, and is more than a query.
    public var isStream: Bool { transport == TrackedConnection.udp && isAnswered && !connection.isFinishedQuery }

    /// The request for all entries, of both families.
    public static let dump = Message(type: get, flags: [.request, .dump], payload: [0, 0, 0, 0])

    /// The request for the entries whose mark has these `bits`.
    public static func dump(marked bits: UInt32) -> Message {
        var payload = ByteWriter()
        payload.write(dump.payload)
        for type in [mark, markMask] { payload.write(type, bits.networkBytes) }
        return Message(type: get, flags: dump.flags, payload: payload.bytes[...])
    }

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
        // CTA_PROTOINFO_TCP, and in it CTA_PROTOINFO_TCP_STATE.
        let state = try Self.attributes(in: try Self.attributes(in: attributes[Self.protocolInfo])[1])[1]?.first
        let status = attributes[Self.status]?.last ?? 0
        var timeout = ByteReader(attributes[Self.timeout] ?? [0, 0, 0, 0])
        connection = TrackedConnection(
            transport: there.transport, client: there.source, destination: there.destination, server: back.source,
            peer: back.destination, state: state ?? 0, isAssured: status & Self.assured != 0,
            timeoutSeconds: try timeout.read())
        var markBytes = ByteReader(attributes[Self.mark] ?? [0, 0, 0, 0])
        mark = try markBytes.read()
        isAnswered = status & Self.seenReply != 0
        hasZone = attributes[Self.zone] != nil || there.hasZone || back.hasZone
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
    ) throws(WireError) -> (transport: UInt8, source: SocketAddress, destination: SocketAddress, hasZone: Bool)? {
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
        return (transport, source, destination, parts[tupleZone] != nil)
    }
}
