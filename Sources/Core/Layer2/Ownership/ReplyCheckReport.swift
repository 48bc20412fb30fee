import Wire

/// The replies that a node got to an ARP or NDP probe for an address.
///
/// ```
/// family 1 (4, 6), address 4 or 16 | flags 1 | MAC addresses: count 1, 6 each
/// ```
struct ReplyCheckReport: Hashable {
    private static let receivesRepliesFlag: UInt8 = 1
    private static let maximumMACAddresses = 4

    var address: IPAddress
    /// Whether the probing node has recently received a reply to any probe.
    var receivesReplies: Bool
    /// The MAC addresses that replied; empty if none did.
    var macAddresses: [MACAddress]

    init(address: IPAddress, receivesReplies: Bool, macAddresses: [MACAddress]) {
        self.address = address
        self.receivesReplies = receivesReplies
        self.macAddresses = Array(macAddresses.prefix(Self.maximumMACAddresses))
    }

    /// Reads all that is left.
    ///
    /// - Throws: `WireError` if it is cut short or too long, has too many MAC addresses, or an unknown address family.
    init(from reader: inout ByteReader) throws(WireError) {
        address = try reader.readIPAddress()
        receivesReplies = try reader.read(UInt8.self) & Self.receivesRepliesFlag != 0
        let count = try reader.read(UInt8.self)
        guard count <= Self.maximumMACAddresses else { throw .invalid(field: "stations", value: UInt64(count)) }
        macAddresses = []
        for _ in 0..<count { macAddresses.append(try reader.readMACAddress()) }
        guard reader.remaining == 0 else { throw .invalid(field: "length", value: UInt64(reader.remaining)) }
    }

    /// Its bytes.
    var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 32)
        writer.write(address)
        writer.write(receivesReplies ? Self.receivesRepliesFlag : 0)
        writer.write(UInt8(clamping: macAddresses.count))
        for macAddress in macAddresses { writer.write(macAddress) }
        return writer.bytes
    }
}
