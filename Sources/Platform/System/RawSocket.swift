internal import CLinux
internal import Glibc
public import Wire

/// Sends whole IP packets, with any source address (raw(7)). It receives nothing.
public struct RawSocket: ~Copyable {
    /// How much may wait to leave: a burst of some thousand packets.
    private static let sendBufferBytes: Int32 = 4 << 20

    private let descriptor: FileDescriptor

    /// A socket for packets of this family.
    ///
    /// - Throws: `Errno`: EPERM without CAP_NET_RAW and CAP_NET_ADMIN.
    public init(_ family: AddressFamily) throws(Errno) {
        let action = "open a raw socket"
        let type = Int32(SOCK_RAW.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let opened = try FileDescriptor(result: socket(family.domain, type, Int32(IPPROTO_RAW)), action)
        try opened.set(SOL_SOCKET, SO_SNDBUFFORCE, Self.sendBufferBytes, action)
        descriptor = opened
    }

    /// Sends `packet` by the route to `destination`.
    public func send(_ packet: [UInt8], to destination: IPAddress) throws(Errno) {
        let count = InternetAddress(SocketAddress(destination, port: 0)).read {
            sendto(descriptor.rawValue, packet, packet.count, 0, $0, $1)
        }
        guard count >= 0 else { throw Errno.last("send to \(destination)") }
    }
}
