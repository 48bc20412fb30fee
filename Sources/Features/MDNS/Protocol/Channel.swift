import Wire

/// Multicast DNS on one interface, over IPv4 or over IPv6.
struct Channel: Hashable, Sendable {
    static let port: UInt16 = 5353

    var interfaceIndex: UInt32
    var family: AddressFamily

    /// 224.0.0.251 or ff02::fb.
    var group: SocketAddress {
        let address: IPAddress =
            family == .ipv4 ? .v4(IPv4Address(rawValue: 0xE000_00FB)) : .v6(IPv6Address(high: 0xFF02 << 48, low: 0xFB))
        return SocketAddress(address, port: Self.port)
    }
}
