internal import CLinux
internal import Glibc
public import Wire

/// A TCP socket that listens (tcp(7)) and never blocks.
public struct TCPListener: ~Copyable, Sendable {
    /// How many connections may wait to be accepted.
    private static let backlog: Int32 = 64

    /// The address that it listens at.
    public let address: SocketAddress

    private let descriptor: FileDescriptor

    /// Listens at `address`, on any free port if its port is 0. `::` includes IPv4.
    ///
    /// - Throws: `Errno`: EADDRINUSE if the port is taken, EADDRNOTAVAIL if the address is not this host's.
    public init(at address: SocketAddress) throws(Errno) {
        let opened = try FileDescriptor.internetSocket(address.address.family, SOCK_STREAM)
        // Otherwise old connections of an earlier process, which the kernel still remembers, would block the port.
        try opened.set(SOL_SOCKET, SO_REUSEADDR, 1 as Int32, "listen on \(address)")
        try opened.bindInternet(address)
        guard listen(opened.rawValue, Self.backlog) == 0 else { throw Errno.last("listen on \(address)") }
        self.address = try opened.boundAddress()
        descriptor = opened
    }

    /// Sets the TTL or hop limit for the answers of this socket and for the connections that it accepts.
    ///
    /// - Throws: `Errno` if the kernel refuses it.
    public func setHopLimit(_ hopLimit: UInt8) throws(Errno) {
        let action = "send with the hop limit \(hopLimit)"
        try descriptor.set(Int32(IPPROTO_IP), IP_TTL, Int32(hopLimit), action)
        if address.address.family == .ipv6 {
            try descriptor.set(Int32(IPPROTO_IPV6), IPV6_UNICAST_HOPS, Int32(hopLimit), action)
        }
    }

    /// Accepts from `peer` only segments that are signed with `key` (TCP-MD5, RFC 2385), and signs those that go to it.
    /// An empty key ends that.
    ///
    /// - Throws: `Errno`: EINVAL if the key is longer than `TCPOptions.longestKeyBytes`, ENOENT if there was none to
    ///   end.
    public func sign(what peer: IPAddress, with key: [UInt8]) throws(Errno) {
        try descriptor.sign(what: SocketAddress(peer, port: 0), with: key, family: address.address.family)
    }

    /// Another descriptor of the same socket, for a C library that closes it.
    ///
    /// - Throws: `Errno`: EMFILE if there are no more descriptors.
    public func duplicate() throws(Errno) -> Int32 {
        let copy = fcntl(descriptor.rawValue, F_DUPFD_CLOEXEC, 0)
        guard copy >= 0 else { throw Errno.last("listen on \(address)") }
        return copy
    }

    /// The kernel's number, for an event loop that borrows it.
    public var rawValue: Int32 { descriptor.rawValue }

    /// The next waiting connection; nil if there is none, or if the client has given it up.
    ///
    /// - Throws: `Errno`: EMFILE or ENFILE if there are no more descriptors; the connection goes on waiting.
    public func accept() throws(Errno) -> TCPSocket? {
        guard let connection = try descriptor.acceptConnection() else { return nil }
        var address = InternetAddress()
        let number = connection.rawValue
        guard address.write({ getpeername(number, $0, $1) }) == 0, let peer = address.socketAddress else { return nil }
        return TCPSocket(accepted: connection, from: peer)
    }
}
