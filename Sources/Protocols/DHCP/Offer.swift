public import Wire

/// An address that a server would give to a client.
public struct Offer: Hashable, Comparable, Sendable {
    /// The index of the interface that it came in on.
    public var interfaceIndex: UInt32
    /// The server's own identifier; without one, the address that the offer came from.
    public var server: IPv4Address
    /// The MAC address that it came from: the server's, or that of a relay or router in between.
    public var station: MACAddress
    /// The address that the client would get.
    public var address: IPv4Address

    /// Whether `left` comes before `right`.
    public static func < (left: Offer, right: Offer) -> Bool {
        (left.interfaceIndex, left.server, left.address, left.station)
            < (right.interfaceIndex, right.server, right.address, right.station)
    }
}
