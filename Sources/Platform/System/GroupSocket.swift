internal import CLinux
internal import Glibc
public import Wire

/// A socket that joins IPv6 multicast groups and receives nothing. While it is open, the kernel tells the network's
/// switches by MLD (RFC 3810) that this host wants the groups' frames, and the interface accepts them.
public struct GroupSocket: ~Copyable, Sendable {
    private let descriptor: FileDescriptor

    /// A socket that has joined nothing.
    ///
    /// - Throws: `Errno`: EAFNOSUPPORT if the kernel has no IPv6.
    public init() throws(Errno) {
        descriptor = try FileDescriptor.internetSocket(.ipv6, SOCK_DGRAM)
    }

    /// The kernel's number, by which the socket can be kept beyond the end of the process.
    public var rawValue: Int32 { descriptor.rawValue }

    /// Joins `group` on the interface with this index.
    ///
    /// - Throws: `Errno`: ENODEV if the interface is gone or has no IPv6, EADDRINUSE if this socket has already joined
    ///   the group, ENOBUFS if it has joined as many groups as the kernel allows (sysctl net.core.optmem_max).
    public func join(_ group: IPv6Address, on interfaceIndex: UInt32) throws(Errno) {
        try change(MCAST_JOIN_GROUP, group, interfaceIndex, "join the group")
    }

    /// Leaves `group` on the interface with this index.
    ///
    /// - Throws: `Errno`: EADDRNOTAVAIL if the group was not joined, ENODEV if the interface is gone.
    public func leave(_ group: IPv6Address, on interfaceIndex: UInt32) throws(Errno) {
        try change(MCAST_LEAVE_GROUP, group, interfaceIndex, "leave the group")
    }

    private func change(
        _ option: Int32, _ group: IPv6Address, _ interfaceIndex: UInt32, _ action: String
    ) throws(Errno) {
        let address = InternetAddress(SocketAddress(.v6(group), port: 0), family: .ipv6)
        let request = group_req(gr_interface: interfaceIndex, gr_group: address.storage)
        try descriptor.set(Int32(IPPROTO_IPV6), option, request, "\(action) \(group) on interface \(interfaceIndex)")
    }
}
