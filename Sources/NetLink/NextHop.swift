public import Wire

/// Where the kernel sends packets for some address, of either family.
public struct NextHop: Hashable, Sendable {
    /// The interface by which they leave: the loopback interface for this host's own addresses.
    public var interfaceIndex: UInt32 = 0
    /// The router that gets them; nil if the address is on the link itself.
    public var gateway: IPAddress?

    /// A next hop with these properties.
    public init(interfaceIndex: UInt32, gateway: IPAddress? = nil) {
        self.interfaceIndex = interfaceIndex
        self.gateway = gateway
    }

    /// Reads the payload of RTM_NEWROUTE.
    init(_ payload: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(payload)
        _ = try reader.read(RouteMessage.headerLength)
        while let attribute = try Attribute.next(in: &reader) {
            switch attribute.type {
            case RouteMessage.AttributeType.interface: interfaceIndex = try attribute.number()
            case RouteMessage.AttributeType.gateway:
                var value = ByteReader(attribute.value)
                gateway = value.remaining == 4 ? .v4(try value.readIPv4Address()) : .v6(try value.readIPv6Address())
            default: break
            }
        }
    }
}
