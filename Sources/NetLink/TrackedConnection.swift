public import Wire

/// A connection as conntrack translates it: `client` sends to `destination`, and `server` receives that from `peer`.
public struct TrackedConnection: Hashable, Sendable {
    /// The IP protocols.
    public static let (tcp, udp): (UInt8, UInt8) = (6, 17)
    /// TCP_CONNTRACK_ESTABLISHED and TCP_CONNTRACK_TIME_WAIT.
    public static let (established, timeWait): (UInt8, UInt8) = (3, 7)
    /// The ports of DNS and NTP.
    private static let queryPorts: Set<UInt16> = [53, 123]
    /// Long enough for a client that has missed an announcement to ask for the MAC address again.
    private static let retiredSeconds: UInt32 = 60

    /// The IP protocol.
    public var transport: UInt8
    /// The source of its first packet.
    public var client: SocketAddress
    /// Where the client sent it.
    public var destination: SocketAddress
    /// The destination after DNAT.
    public var server: SocketAddress
    /// The source after SNAT.
    public var peer: SocketAddress
    /// One of TCP_CONNTRACK_…; 0 for other protocols.
    public var state: UInt8
    /// Whether the handshake is complete; for UDP, whether it is more than one request and its reply.
    public var isAssured: Bool
    /// How long the entry lasts without another packet.
    public var timeoutSeconds: UInt32

    /// A connection with these properties.
    public init(
        transport: UInt8, client: SocketAddress, destination: SocketAddress, server: SocketAddress,
        peer: SocketAddress, state: UInt8, isAssured: Bool, timeoutSeconds: UInt32
    ) {
        (self.transport, self.client, self.destination) = (transport, client, destination)
        (self.server, self.peer, self.state) = (server, peer, state)
        (self.isAssured, self.timeoutSeconds) = (isAssured, timeoutSeconds)
    }

    /// Whether this answered flow was one request. conntrack alone cannot tell: it assures no UDP flow in its first
    /// 2 s, be it a call or a QUIC connection.
    public var isFinishedQuery: Bool {
        transport == Self.udp && !isAssured && Self.queryPorts.contains(destination.port)
    }

    /// The same as an entry that is to end in a minute. In TIME_WAIT it still translates packets, but gives way to a
    /// new connection from the same port, which would otherwise get this one's translation.
    public var retired: TrackedConnection {
        var entry = self
        if transport == Self.tcp { entry.state = Self.timeWait }
        entry.timeoutSeconds = Self.retiredSeconds
        return entry
    }
}

/// The requests of ctnetlink about one entry (linux/netfilter/nfnetlink_conntrack.h).
extension TrackedConnection {
    /// How a new entry differs from the connection.
    public enum Variant: Sendable {
        /// Not at all.
        case exact
        /// The kernel chooses a free port for `peer`.
        case anyPeerPort
        /// It only translates the client's packets, so that another entry can have the server's. Packets do not extend
        /// its timeout.
        case oneWay
    }

    /// CTA_NAT_SRC and CTA_NAT_DST.
    private static let (sourceNAT, destinationNAT): (UInt16, UInt16) = (6, 13)
    /// IPS_CONFIRMED and IPS_FIXED_TIMEOUT.
    private static let (confirmed, fixedTimeout): (UInt32, UInt32) = (0x8, 0x400)
    /// IP_CT_TCP_FLAG_SACK_PERM and _BE_LIBERAL. The entry has missed the handshake, so it cannot check TCP's windows.
    private static let liberal: UInt8 = 0x0A
    /// IP_CT_TCP_FLAG_CLOSE_INIT. Only with this does a SYN replace an entry that is in TIME_WAIT.
    private static let closing: UInt8 = 0x04
    /// A zone for the replies of one-way entries. No packet is put into it; the value is arbitrary.
    private static let unusedZone: UInt16 = 0x6C62

    /// The request for the entry that packets from `client` to `destination` match, in either of its directions.
    public var lookup: Message { request(Flow.get, flags: .request) { _ in } }

    /// The request that deletes that entry.
    public var deletion: Message { request(Flow.delete, flags: [.request, .acknowledge]) { _ in } }

    /// The request that gives that entry this timeout, and stops its checks of TCP's windows.
    public var update: Message {
        request(Flow.new, flags: [.request, .acknowledge]) { writeState(to: &$0) }
    }

    /// The request that sets and clears bits of that entry's mark, and leaves the others alone.
    public func marking(set: UInt32, clear: UInt32) -> Message {
        request(Flow.new, flags: [.request, .acknowledge]) {
            $0.write(Flow.mark, set.networkBytes)
            $0.write(Flow.markMask, (set | clear).networkBytes)
        }
    }

    /// The request that creates the entry.
    public func creation(_ variant: Variant) -> Message {
        request(Flow.new, flags: [.request, .acknowledge, .create, .exclusive]) { payload in
            // The kernel derives the real reply tuple from the NAT attributes.
            payload.nest(Flow.reply) { tuple in
                writeTuple(from: destination, to: client, to: &tuple)
                if variant == .oneWay { tuple.write(Flow.tupleZone, Self.unusedZone.networkBytes) }
            }
            let flags = Self.confirmed | UInt32(Flow.seenReply | (isAssured ? Flow.assured : 0))
            payload.write(Flow.status, (flags | (variant == .oneWay ? Self.fixedTimeout : 0)).networkBytes)
            writeState(to: &payload)
            payload.nest(Self.destinationNAT) { Self.writeNAT(server, withPort: true, to: &$0) }
            payload.nest(Self.sourceNAT) { Self.writeNAT(peer, withPort: variant != .anyPeerPort, to: &$0) }
        }
    }

    private func request(_ type: UInt16, flags: Message.Flags, _ writeRest: (inout ByteWriter) -> Void) -> Message {
        var payload = ByteWriter(capacity: 256)
        payload.write([client.address.family.number, 0, 0, 0])
        payload.nest(Flow.original) { writeTuple(from: client, to: destination, to: &$0) }
        writeRest(&payload)
        return Message(type: type, flags: flags, payload: payload.bytes[...])
    }

    /// The inverse of `Flow.tuple`.
    private func writeTuple(from source: SocketAddress, to target: SocketAddress, to tuple: inout ByteWriter) {
        let first: UInt16 = source.address.family == .ipv4 ? 1 : 3
        tuple.nest(1) {
            $0.write(first, source.address.bytes)
            $0.write(first + 1, target.address.bytes)
        }
        tuple.nest(2) {
            $0.write(1, [transport])
            $0.write(2, source.port.networkBytes)
            $0.write(3, target.port.networkBytes)
        }
    }

    /// CTA_TIMEOUT, and CTA_PROTOINFO_TCP (1) with the state (1) and each direction's flags and their mask (4, 5).
    private func writeState(to payload: inout ByteWriter) {
        payload.write(Flow.timeout, timeoutSeconds.networkBytes)
        guard transport == Self.tcp else { return }
        let flags = Self.liberal | (state == Self.timeWait ? Self.closing : 0)
        payload.nest(Flow.protocolInfo) { info in
            info.nest(1) {
                $0.write(1, [state])
                $0.write(4, [flags, flags])
                $0.write(5, [flags, flags])
            }
        }
    }

    /// CTA_NAT_V4_MINIP (1) or _V6_MINIP (4), and CTA_NAT_PROTO (3) with the first and the last port (1, 2).
    private static func writeNAT(_ end: SocketAddress, withPort hasPort: Bool, to nat: inout ByteWriter) {
        nat.write(end.address.family == .ipv4 ? 1 : 4, end.address.bytes)
        guard hasPort else { return }
        nat.nest(3) {
            $0.write(1, end.port.networkBytes)
            $0.write(2, end.port.networkBytes)
        }
    }
}

extension ByteWriter {
    fileprivate mutating func nest(_ type: UInt16, _ writeContents: (inout ByteWriter) -> Void) {
        var contents = ByteWriter(capacity: 64)
        writeContents(&contents)
        write(type | Flow.nested, contents.bytes)
    }
}

extension FixedWidthInteger {
    var networkBytes: [UInt8] { withUnsafeBytes(of: bigEndian) { Array($0) } }
}
