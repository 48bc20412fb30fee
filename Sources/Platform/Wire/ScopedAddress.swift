/// An address on the network of one interface: what is probed, asked for, announced or put on the interface.
public struct ScopedAddress: Hashable, Comparable, Sendable {
    /// The address.
    public var address: IPAddress
    /// The kernel's index of the interface.
    public var interfaceIndex: UInt32

    /// `address` on the interface `interfaceIndex`.
    public init(_ address: IPAddress, on interfaceIndex: UInt32) {
        self.address = address
        self.interfaceIndex = interfaceIndex
    }

    /// Orders by address, then by interface.
    public static func < (left: ScopedAddress, right: ScopedAddress) -> Bool {
        (left.address, left.interfaceIndex) < (right.address, right.interfaceIndex)
    }
}
