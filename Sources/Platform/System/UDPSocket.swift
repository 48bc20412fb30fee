internal import CLinux
internal import Glibc
public import Wire

/// A UDP socket (udp(7)) that never blocks.
public struct UDPSocket: ~Copyable, Sendable {
    /// What came with a datagram.
    public struct Reception: Hashable, Sendable {
        /// The number of bytes at the front of the buffer.
        public var count: Int
        /// The sender's address.
        public var source: SocketAddress
        /// The TTL or hop limit with which the datagram came; 0 unless `tellHopLimits` was called.
        public var hopLimit: UInt8
        /// How long the datagram waited in the socket, at most one second; zero unless `tellAges` was called.
        public var ageNanoseconds: Int64
    }

    /// The address that it listens at.
    public let address: SocketAddress

    private let descriptor: FileDescriptor
    private var family: AddressFamily { address.address.family }

    /// How many bytes the control messages of one datagram may have.
    private static let controlBytes = 256

    /// Listens at `address`, on any free port if its port is 0. `::` includes IPv4. A socket at a multicast group's
    /// address may share its port with a socket of another address that was opened before.
    ///
    /// - Throws: `Errno`: EADDRINUSE if the port is taken, EADDRNOTAVAIL if the address is not this host's.
    public init(at address: SocketAddress) throws(Errno) {
        let opened = try FileDescriptor.internetSocket(address.address.family, SOCK_DGRAM)
        let action = "listen on \(address)"
        // Both sockets must allow the sharing. One without a group allows it only after binding, so a second such one
        // still fails.
        if address.address.isMulticast { try opened.set(SOL_SOCKET, SO_REUSEADDR, 1 as Int32, action) }
        try opened.bindInternet(address)
        if !address.address.isMulticast { try opened.set(SOL_SOCKET, SO_REUSEADDR, 1 as Int32, action) }
        // Otherwise it would receive every group that any socket of this host has joined, on any interface.
        try opened.set(Int32(IPPROTO_IP), IP_MULTICAST_ALL, 0 as Int32, action)
        if address.address.family == .ipv6 {
            try opened.set(Int32(IPPROTO_IPV6), IPV6_MULTICAST_ALL, 0 as Int32, action)
        }
        self.address = try opened.boundAddress()
        descriptor = opened
    }

    /// Listens at the link-local multicast `group` on one interface, once it has joined it. It sends only there, and
    /// its multicast has a hop limit of 255. Other programs may share the port: they hear that multicast, and keep all
    /// unicast to the port.
    ///
    /// - Throws: `Errno`: EADDRINUSE if a program does not share the port, ENODEV if the interface is gone.
    public init(group: SocketAddress, on interfaceIndex: UInt32) throws(Errno) {
        let opened = try FileDescriptor.internetSocket(group.address.family, SOCK_DGRAM)
        let action = "listen on \(group)"
        try opened.set(SOL_SOCKET, SO_REUSEADDR, 1 as Int32, action)
        try opened.set(SOL_SOCKET, SO_BINDTOIFINDEX, interfaceIndex, action)
        try opened.bindInternet(group)
        switch group.address.family {
        case .ipv4: try opened.set(Int32(IPPROTO_IP), IP_MULTICAST_TTL, 255 as Int32, action)
        case .ipv6: try opened.set(Int32(IPPROTO_IPV6), IPV6_MULTICAST_HOPS, 255 as Int32, action)
        }
        address = group
        descriptor = opened
    }

    /// The kernel's number, for an event loop that borrows it.
    public var rawValue: Int32 { descriptor.rawValue }

    /// Puts the next datagram into `buffer`, cut to its size; nil if none waits.
    ///
    /// - Throws: `Errno` of a datagram that was sent before, such as ECONNREFUSED. The next call goes on.
    public func receive(into buffer: inout [UInt8]) throws(Errno) -> Reception? {
        var source = InternetAddress()
        var hopLimit: UInt8 = 0
        var age: Int64 = 0
        let count = buffer.withUnsafeMutableBytes { bytes in
            source.write { name, length in
                withUnsafeTemporaryAllocation(byteCount: Self.controlBytes, alignment: 8) { control in
                    var part = iovec(iov_base: bytes.baseAddress, iov_len: bytes.count)
                    return withUnsafeMutablePointer(to: &part) { part in
                        var message = msghdr()
                        message.msg_name = UnsafeMutableRawPointer(name)
                        message.msg_namelen = length.pointee
                        message.msg_iov = part
                        message.msg_iovlen = 1
                        message.msg_control = control.baseAddress
                        message.msg_controllen = control.count
                        let count = recvmsg(descriptor.rawValue, &message, 0)
                        if count >= 0 {
                            hopLimit = lbd_hop_limit(&message)
                            age = Self.ageNanoseconds(of: &message)
                        }
                        return count
                    }
                }
            }
        }
        guard count >= 0 else {
            if errno == EAGAIN || errno == EINTR { return nil }
            throw Errno.last("receive a datagram")
        }
        guard let source = source.socketAddress else { return nil }
        return Reception(count: count, source: source, hopLimit: hopLimit, ageNanoseconds: age)
    }

    private static func ageNanoseconds(of message: inout msghdr) -> Int64 {
        var (arrival, now) = (timespec(), timespec())
        guard lbd_arrival(&message, &arrival) != 0, clock_gettime(CLOCK_REALTIME, &now) == 0 else { return 0 }
        // The clock may have been set meanwhile.
        let seconds = min(max(now.tv_sec - arrival.tv_sec, -1), 2)
        let nanoseconds = Int64(seconds * 1_000_000_000 + now.tv_nsec - arrival.tv_nsec)
        return min(max(nanoseconds, 0), 1_000_000_000)
    }

    /// Sends a datagram.
    ///
    /// - Throws: `Errno`: ENETUNREACH if no route leads there, EAGAIN or ENOBUFS if a queue is full, EMSGSIZE if the
    ///   datagram is too long, ECONNREFUSED if an earlier one was refused.
    public func send(_ bytes: [UInt8], to destination: SocketAddress) throws(Errno) {
        let address = InternetAddress(destination, family: family)
        let count = bytes.withUnsafeBytes { bytes in
            address.read { sendto(descriptor.rawValue, bytes.baseAddress, bytes.count, 0, $0, $1) }
        }
        guard count >= 0 else { throw Errno.last("send a datagram to \(destination)") }
    }

    /// Receives only from `peer` from now on, and reports ICMP errors.
    ///
    /// - Throws: `Errno`: ENETUNREACH if no route leads there.
    public func connect(to peer: SocketAddress) throws(Errno) {
        let result = InternetAddress(peer, family: family).read { Glibc.connect(descriptor.rawValue, $0, $1) }
        guard result == 0 else { throw Errno.last("connect to \(peer)") }
    }

    /// Fills in `Reception.hopLimit` from now on.
    ///
    /// - Throws: `Errno` if the kernel does not tell it.
    public func tellHopLimits() throws(Errno) {
        // An IPv6 socket may receive IPv4 as well.
        try descriptor.set(Int32(IPPROTO_IP), IP_RECVTTL, 1 as Int32, "ask for TTLs")
        if family == .ipv6 {
            try descriptor.set(Int32(IPPROTO_IPV6), IPV6_RECVHOPLIMIT, 1 as Int32, "ask for hop limits")
        }
    }

    /// Fills in `Reception.ageNanoseconds` from now on.
    ///
    /// - Throws: `Errno` if the kernel does not tell it.
    public func tellAges() throws(Errno) {
        try descriptor.set(SOL_SOCKET, SO_TIMESTAMPNS, 1 as Int32, "ask for arrival times")
    }

    /// Sets the TTL or hop limit for what is sent from now on.
    ///
    /// - Throws: `Errno` if the kernel refuses it.
    public func setHopLimit(_ hopLimit: UInt8) throws(Errno) {
        let action = "send with the hop limit \(hopLimit)"
        switch family {
        case .ipv4: try descriptor.set(Int32(IPPROTO_IP), IP_TTL, Int32(hopLimit), action)
        case .ipv6: try descriptor.set(Int32(IPPROTO_IPV6), IPV6_UNICAST_HOPS, Int32(hopLimit), action)
        }
    }

    /// Receives what is sent to the multicast `group` on the interface with this index.
    ///
    /// - Throws: `Errno`: ENODEV if the interface is gone, EADDRINUSE if the group was already joined there.
    public func join(_ group: IPAddress, on interfaceIndex: UInt32) throws(Errno) {
        let address = InternetAddress(SocketAddress(group, port: 0), family: family)
        let request = group_req(gr_interface: interfaceIndex, gr_group: address.storage)
        let level = family == .ipv4 ? IPPROTO_IP : IPPROTO_IPV6
        try descriptor.set(
            Int32(level), Int32(MCAST_JOIN_GROUP), request, "join the group \(group) on interface \(interfaceIndex)")
    }

    /// Sends to multicast groups over the interface with this index from now on: only to its link, and not back to this
    /// host.
    ///
    /// - Throws: `Errno`: ENODEV if the interface is gone.
    public func setMulticastInterface(_ interfaceIndex: UInt32) throws(Errno) {
        let action = "send to multicast groups on interface \(interfaceIndex)"
        let (hops, echo) = (1 as Int32, 0 as Int32)
        let request = ip_mreqn(
            imr_multiaddr: in_addr(), imr_address: in_addr(), imr_ifindex: Int32(bitPattern: interfaceIndex))
        try descriptor.set(Int32(IPPROTO_IP), IP_MULTICAST_IF, request, action)
        try descriptor.set(Int32(IPPROTO_IP), IP_MULTICAST_TTL, hops, action)
        try descriptor.set(Int32(IPPROTO_IP), IP_MULTICAST_LOOP, echo, action)
        // An IPv6 socket sends to IPv4 groups by the options above.
        guard family == .ipv6 else { return }
        try descriptor.set(Int32(IPPROTO_IPV6), IPV6_MULTICAST_IF, Int32(bitPattern: interfaceIndex), action)
        try descriptor.set(Int32(IPPROTO_IPV6), IPV6_MULTICAST_HOPS, hops, action)
        try descriptor.set(Int32(IPPROTO_IPV6), IPV6_MULTICAST_LOOP, echo, action)
    }
}
