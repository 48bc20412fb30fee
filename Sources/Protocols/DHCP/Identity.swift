public import Wire

/// The name in which a client asks for an address. The server gives the same address to any node that uses it.
public struct Identity: Hashable, Sendable {
    /// The client identifier: type 255, an IAID of 4 bytes, and a DUID (RFC 4361 section 6.1).
    public var clientIdentifier: [UInt8]
    /// The MAC address by which servers list the client. No interface has it.
    public var hardwareAddress: MACAddress
    /// The name by which they list it; empty for none.
    public var hostName: String
    /// Whether to ask before a new lease if another device has that name. Routers give it to the one that asked last.
    public var checksName = false

    /// The longest name that servers take, in bytes: a label of the DNS (RFC 1035 section 2.3.4).
    private static let nameLimit = 63
    /// A DUID of the type UUID (RFC 6355).
    private static let uuidType: [UInt8] = [0, 4]

    /// The identity that follows from `digest`, of at least 26 bytes, which are as good as random. A `hostName` that
    /// is too long is cut, and ends with digits from `digest`, so that it still differs from others.
    public init(digest: [UInt8], hostName: String) {
        let uuid = digest.prefix(16)
        let association = digest.dropFirst(16).prefix(4)
        clientIdentifier = [255] + association + Self.uuidType + uuid
        hardwareAddress = .local(digest.dropFirst(20).prefix(6).reduce(0) { $0 << 8 | UInt64($1) })
        self.hostName = hostName
        guard hostName.utf8.count > Self.nameLimit else { return }
        let end = "-" + digest.suffix(4).map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
        self.hostName = String(decoding: hostName.utf8.prefix(Self.nameLimit - end.count), as: UTF8.self) + end
    }
}

extension MACAddress {
    /// A MAC address that no vendor has assigned: locally administered, and not multicast (IEEE 802, section
    /// 8.2).
    static func local(_ bits: UInt64) -> MACAddress {
        MACAddress(rawValue: bits & 0xFCFF_FFFF_FFFF | 0x02 << 40)
    }
}
