internal import CLinux
internal import Glibc
internal import Wire

/// Options of a TCP connection, mostly those that a router may require of its peers (tcp(7), ip(7)).
public struct TCPOptions: Hashable, Sendable {
    /// The longest key that the kernel accepts, in bytes.
    public static let longestKeyBytes = 80
    /// The highest TTL. A packet from more than one hop away cannot arrive with it.
    private static let highestHopLimit = 255

    /// The key that every segment is signed with (TCP-MD5, RFC 2385); empty for none.
    public var key: [UInt8]
    /// The most hops that the other side may be away, so that no host farther off can interfere (RFC 5082). Both sides
    /// then send with the highest TTL or hop limit. Nil for any distance and the kernel's own TTL.
    public var hops: Int?
    /// SO_PRIORITY, by which firewall rules can recognize the packets. Needs CAP_NET_ADMIN.
    public var priority: UInt32?

    /// These options; by default none.
    public init(key: [UInt8] = [], hops: Int? = nil) {
        self.key = key
        self.hops = hops
    }

    func apply(to socket: borrowing FileDescriptor, _ peer: SocketAddress) throws(Errno) {
        try limit(socket, peer)
        if let priority { try socket.set(SOL_SOCKET, SO_PRIORITY, priority, "connect to \(peer)") }
        if !key.isEmpty { try socket.sign(what: peer, with: key, family: peer.address.family) }
    }

    /// Sets the options of an accepted connection, except the key: that comes from the listening socket.
    func limit(_ socket: borrowing FileDescriptor, _ peer: SocketAddress) throws(Errno) {
        guard let hops else { return }
        let action = "limit the hops to \(peer)"
        let highest = Int32(Self.highestHopLimit)
        let lowest = Int32(clamping: min(max(Self.highestHopLimit + 1 - hops, 1), Self.highestHopLimit))
        switch peer.address.family {
        case .ipv4:
            try socket.set(Int32(IPPROTO_IP), IP_TTL, highest, action)
            try socket.set(Int32(IPPROTO_IP), IP_MINTTL, lowest, action)
        case .ipv6:
            try socket.set(Int32(IPPROTO_IPV6), IPV6_UNICAST_HOPS, highest, action)
            try socket.set(Int32(IPPROTO_IPV6), Self.minimumHopCount, lowest, action)
        }
    }

    /// IPV6_MINHOPCOUNT (linux/in6.h), which glibc does not have.
    private static let minimumHopCount: Int32 = 73

}

extension FileDescriptor {
    /// Signs what this socket of `family` sends to `peer`, and accepts only signed segments from it.
    func sign(what peer: SocketAddress, with key: [UInt8], family: AddressFamily) throws(Errno) {
        let action = "set the TCP MD5 key for \(peer.address)"
        guard key.count <= TCPOptions.longestKeyBytes else { throw Errno(EINVAL, action) }
        var request = tcp_md5sig()
        request.tcpm_addr = InternetAddress(peer, family: family).storage
        request.tcpm_keylen = UInt16(key.count)
        withUnsafeMutableBytes(of: &request.tcpm_key) { $0.copyBytes(from: key) }
        do throws(Errno) { try set(Int32(IPPROTO_TCP), TCP_MD5SIG, request, action) } catch {
            guard error.code == ENOPROTOOPT else { throw error }
            throw Errno(
                ENOPROTOOPT, action,
                explanation:
                    "a BGP password needs a kernel with CONFIG_TCP_MD5SIG, which this one lacks (as Raspberry Pi "
                    + "OS does): remove the password here and on the router, or use another kernel")
        }
    }
}
