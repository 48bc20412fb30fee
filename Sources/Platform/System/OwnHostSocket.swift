internal import CLinux
internal import Glibc
internal import Wire

/// A UDP socket that sends to a program on this host, as if over one interface. A packet socket does not reach those:
/// its frames leave the host.
public struct OwnHostSocket: ~Copyable, Sendable {
    private let descriptor: FileDescriptor

    /// A socket that sends to `port` at this host's IPv4 address on the interface with this index.
    ///
    /// - Throws: `Errno`: ENODEV if the interface is gone, EADDRNOTAVAIL if it has no address.
    public init(port: UInt16, interfaceIndex: UInt32) throws(Errno) {
        let opened = try FileDescriptor.internetSocket(.ipv4, SOCK_DGRAM)
        try opened.set(
            SOL_SOCKET, SO_BINDTOIFINDEX, Int32(bitPattern: interfaceIndex), "send over interface \(interfaceIndex)")
        // The kernel now sends from the address on this interface, whatever the destination.
        try Self.connect(opened, to: SocketAddress(SourceAddress.nowhere(.ipv4), port: port))
        let own = try opened.boundAddress().address
        try Self.connect(opened, to: SocketAddress(own, port: port))
        descriptor = opened
    }

    private static func connect(_ descriptor: borrowing FileDescriptor, to address: SocketAddress) throws(Errno) {
        let number = descriptor.rawValue
        guard InternetAddress(address).read({ Glibc.connect(number, $0, $1) }) == 0 else {
            throw Errno.last("find this host's address")
        }
    }

    /// Sends a datagram.
    ///
    /// - Throws: `Errno`: ECONNREFUSED if no program had the port when the one before was sent.
    public func send(_ datagram: [UInt8]) throws(Errno) {
        let count = datagram.withUnsafeBytes { Glibc.send(descriptor.rawValue, $0.baseAddress, $0.count, 0) }
        guard count >= 0 else { throw Errno.last("send a datagram to this host") }
    }
}
