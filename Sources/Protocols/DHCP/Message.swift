public import Wire

/// A DHCP message (RFC 2131 section 2) for Ethernet: 236 bytes of fixed fields, the magic cookie, and options. The
/// fields `sname` and `file`, which may hold more options, are neither read nor written.
public struct Message: Hashable, Sendable {
    /// The role of the sender.
    public enum Operation: UInt8, Hashable, Sendable {
        /// BOOTREQUEST: a client.
        case request = 1
        /// BOOTREPLY: a server.
        case reply = 2
    }

    /// The DHCP Message Type (RFC 2132 section 9.6). Only those in use here have names.
    public struct Kind: RawRepresentable, Hashable, Sendable {
        /// The number on the wire.
        public let rawValue: UInt8

        /// The type with this number.
        public init(rawValue: UInt8) {
            self.rawValue = rawValue
        }

        /// DHCPDISCOVER: a client asks for offers of an address.
        public static let discover = Kind(rawValue: 1)
        /// DHCPOFFER: a server offers an address.
        public static let offer = Kind(rawValue: 2)
        /// DHCPREQUEST: a client takes an offer, or asks whether it may have an address still.
        public static let request = Kind(rawValue: 3)
        /// DHCPDECLINE: a client has found another host at the address.
        public static let decline = Kind(rawValue: 4)
        /// DHCPACK: a server gives the address.
        public static let ack = Kind(rawValue: 5)
        /// DHCPNAK: the client may not have the address.
        public static let nak = Kind(rawValue: 6)
        /// DHCPRELEASE: a client gives the address back.
        public static let release = Kind(rawValue: 7)
    }

    /// `op`, 1 byte.
    public var operation: Operation
    /// `xid`, 4 bytes: chosen by the client, and repeated by the server.
    public var transactionID: UInt32
    /// The bit of `flags` by which a client asks for a broadcast answer, because it has no address yet (RFC 2131
    /// section 4.1).
    public var isBroadcast = false
    /// `ciaddr`, 4 bytes: the address that the client has and replies to ARP for; 0.0.0.0 for none.
    public var clientAddress: IPv4Address = .unspecified
    /// `yiaddr`, 4 bytes: the client's address, as the server says; 0.0.0.0 for none.
    public var yourAddress: IPv4Address = .unspecified
    /// `giaddr`, 4 bytes: the relay that passed the message on; 0.0.0.0 for none.
    public var relayAddress: IPv4Address = .unspecified
    /// `chaddr`, 16 bytes of which Ethernet takes 6: the client's hardware address.
    public var clientHardwareAddress: MACAddress
    /// The options, in their order, each code once.
    public var options: [Option] = []
}

extension Message {
    /// The second and third byte, htype 1 and hlen 6: Ethernet.
    private static let ethernet: UInt16 = 0x0106
    /// 99, 130, 83, 99 (RFC 2131 section 3): options follow.
    private static let magicCookie: UInt32 = 0x6382_5363
    /// The length of `sname` and `file` together, in bytes.
    private static let namesLength = 192
    /// The highest bit of `flags`.
    private static let broadcastFlag: UInt16 = 0x8000
    /// The shortest message, in bytes. BOOTP's messages have this length, and some relays drop shorter ones (RFC 1542
    /// section 2.1).
    static let minimumLength = 300

    /// Reads the whole of a UDP datagram.
    ///
    /// - Throws: `WireError` if the message is cut short, is not for Ethernet, or has no options.
    public init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        let code: UInt8 = try reader.read()
        guard let operation = Operation(rawValue: code) else { throw .invalid(field: "op", value: UInt64(code)) }
        self.operation = operation
        let hardware: UInt16 = try reader.read()
        guard hardware == Self.ethernet else { throw .invalid(field: "htype and hlen", value: UInt64(hardware)) }
        // Skipped: hops, then secs after xid.
        _ = try reader.read(1)
        transactionID = try reader.read()
        _ = try reader.read(2)
        isBroadcast = try reader.read(UInt16.self) & Self.broadcastFlag != 0
        clientAddress = try reader.readIPv4Address()
        // Skipped: siaddr after yiaddr.
        yourAddress = try reader.readIPv4Address()
        _ = try reader.read(4)
        relayAddress = try reader.readIPv4Address()
        clientHardwareAddress = try reader.readMACAddress()
        _ = try reader.read(10 + Self.namesLength)
        let cookie: UInt32 = try reader.read()
        guard cookie == Self.magicCookie else { throw .invalid(field: "magic cookie", value: UInt64(cookie)) }
        options = try Option.readAll(from: &reader)
    }

    /// Appends the message. Padding after the options makes it at least 300 bytes long.
    public func write(to writer: inout ByteWriter) {
        let start = writer.bytes.count
        writer.write(operation.rawValue)
        writer.write(Self.ethernet)
        writer.write(UInt8(0))
        writer.write(transactionID)
        writer.write(UInt16(0))
        writer.write(isBroadcast ? Self.broadcastFlag : 0)
        writer.write(clientAddress)
        writer.write(yourAddress)
        writer.write(UInt32(0))
        writer.write(relayAddress)
        writer.write(clientHardwareAddress)
        writer.write([UInt8](repeating: 0, count: 10 + Self.namesLength))
        writer.write(Self.magicCookie)
        for option in options { option.write(to: &writer) }
        writer.write(Option.Code.end.rawValue)
        let missing = Self.minimumLength - (writer.bytes.count - start)
        if missing > 0 { writer.write([UInt8](repeating: 0, count: missing)) }
    }

    /// The value of an option; nil if it is not there.
    public subscript(code: Option.Code) -> [UInt8]? {
        options.first { $0.code == code }?.value
    }

    /// The DHCP Message Type; nil if it is missing, as in a BOOTP message.
    public var kind: Kind? {
        guard let value = self[.messageType], value.count == 1 else { return nil }
        return Kind(rawValue: value[0])
    }

    /// The address of the server that answers; nil if it does not say.
    public var serverIdentifier: IPv4Address? { self[.serverIdentifier].flatMap(IPv4Address.init(option:)) }

    /// The number of seconds in an option; nil if it is not there, or for ever (RFC 2131 section 3.3).
    func seconds(_ code: Option.Code) -> Int64? {
        guard let value = self[code].flatMap(IPv4Address.init(option:))?.rawValue, value != .max else { return nil }
        return Int64(value)
    }
}

extension IPv4Address {
    /// 255.255.255.255: all hosts of this network (RFC 919).
    static let limitedBroadcast = IPv4Address(rawValue: 0xFFFF_FFFF)

    /// The value of an option that is an address; nil if it has another length.
    init?(option value: [UInt8]) {
        guard value.count == 4 else { return nil }
        self.init(rawValue: value.reduce(0) { $0 << 8 | UInt32($1) })
    }

    /// The value of an option with this address.
    var option: [UInt8] { IPAddress.v4(self).bytes }
}
