internal import CLinux
internal import Glibc
public import Wire

/// A TCP connection (tcp(7)) that never blocks.
public struct TCPSocket: ~Copyable, Sendable {
    /// The address of the other end.
    public let peer: SocketAddress

    private let descriptor: FileDescriptor

    /// Begins to connect to `peer`, from this host's address `source` if that is set. The socket becomes writable once
    /// that has succeeded or failed: see `finishConnecting`.
    ///
    /// - Throws: `Errno`: ENETUNREACH if no route leads there, EADDRNOTAVAIL if `source` is not this host's.
    public init(
        connectingTo peer: SocketAddress, from source: IPAddress? = nil, with options: TCPOptions = TCPOptions()
    ) throws(Errno) {
        let opened = try FileDescriptor.internetSocket(peer.address.family, SOCK_STREAM)
        try options.apply(to: opened, peer)
        if let source {
            // The port is chosen when the connection is made, so that connections to many peers can share one.
            try opened.set(Int32(IPPROTO_IP), IP_BIND_ADDRESS_NO_PORT, 1 as Int32, "connect from \(source)")
            try opened.bindInternet(SocketAddress(source, port: 0), "connect from \(source)")
        }
        let result = InternetAddress(peer).read { connect(opened.rawValue, $0, $1) }
        guard result == 0 || errno == EINPROGRESS else { throw Errno.last("connect to \(peer)") }
        self.peer = peer
        descriptor = opened
    }

    /// Takes over an accepted connection.
    init(accepted: consuming FileDescriptor, from peer: SocketAddress) {
        self.peer = peer
        descriptor = accepted
    }

    /// Limits the hops of an accepted connection as in `options`.
    ///
    /// - Throws: `Errno` if the kernel refuses it.
    public func limit(by options: TCPOptions) throws(Errno) { try options.limit(descriptor, peer) }

    /// The kernel's number, for an event loop that borrows it.
    public var rawValue: Int32 { descriptor.rawValue }

    /// Checks whether the connection was established. To be called once the socket is writable.
    ///
    /// - Throws: `Errno`: ECONNREFUSED if no process listens there, ETIMEDOUT or EHOSTUNREACH if the host does not
    ///   answer.
    public func finishConnecting() throws(Errno) {
        var code: Int32 = 0
        var size = socklen_t(MemoryLayout<Int32>.size)
        guard getsockopt(descriptor.rawValue, SOL_SOCKET, SO_ERROR, &code, &size) == 0 else {
            throw Errno.last("connect to \(peer)")
        }
        guard code == 0 else { throw Errno(code, "connect to \(peer)") }
    }

    /// This host's end of the connection.
    ///
    /// - Throws: `Errno` if the kernel does not tell it.
    public func localAddress() throws(Errno) -> SocketAddress {
        try descriptor.boundAddress()
    }

    /// Puts received bytes into the front of `buffer` and returns their number: 0 at the end, nil if nothing waits.
    ///
    /// - Throws: `Errno`: ECONNRESET if the other side went away.
    public func receive(into buffer: inout [UInt8]) throws(Errno) -> Int? {
        try descriptor.receiveBytes(into: &buffer)
    }

    /// Sends as many of `bytes` as the kernel takes now, and returns their number; 0 if it takes none.
    ///
    /// - Throws: `Errno`: EPIPE if the other side went away.
    public func send(_ bytes: ArraySlice<UInt8>) throws(Errno) -> Int {
        try descriptor.sendBytes(bytes)
    }

    /// Closes the sending direction once everything was sent. Receiving goes on.
    ///
    /// - Throws: `Errno`: ENOTCONN if the connection is gone.
    public func finishSending() throws(Errno) {
        guard shutdown(descriptor.rawValue, Int32(SHUT_WR)) == 0 else { throw Errno.last("end a connection") }
    }
}
