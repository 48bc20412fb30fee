internal import Glibc
public import System
public import Wire

/// The TCP connections of this host to one of its own addresses. They have that address at both ends. Once it has moved
/// to another host no packet of theirs leaves, so nothing tells the program, such as a kubelet, to connect again.
public enum OwnConnections {
    /// SOCK_DIAG_BY_FAMILY and SOCK_DESTROY (linux/sock_diag.h).
    private static let (list, destroy): (UInt16, UInt16) = (20, 21)
    /// The bit of TCP_ESTABLISHED.
    private static let established: UInt32 = 1 << 1
    /// The size of struct inet_diag_sockid: two ports, two addresses of 16 bytes, an interface and a cookie.
    private static let idLength = 48
    /// How many datagrams of the list are read, each with some 250 connections.
    private static let datagramLimit = 256

    /// Ends those to `address`, as `ss --kill` does. A kernel without CONFIG_INET_DIAG_DESTROY leaves them. This does
    /// not wait: the kernel makes each part of its list while the one before is read.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func abort(to address: IPAddress) throws(Errno) {
        let end = address.bytes
        var buffer = [UInt8](repeating: 0, count: 32_768)
        let socket = try NetlinkSocket(.sockets, groups: 0, receiveBufferBytes: Int32(4 * buffer.count))
        try socket.send(request(list, address.family, id: ArraySlice(repeating: 0, count: idLength)))
        var own: [ArraySlice<UInt8>] = []
        for _ in 0..<datagramLimit {
            guard let reception = try socket.receive(into: &buffer), reception.senderPortID == 0 else { break }
            var reader = ByteReader(buffer.prefix(reception.count))
            while let message = try? Message.next(in: &reader), message.type == list {
                // In struct inet_diag_msg it follows the family, the state and two bytes about timers.
                let id = message.payload.dropFirst(4).prefix(idLength)
                if id.dropFirst(4).starts(with: end), id.dropFirst(20).starts(with: end) { own.append(id) }
            }
        }
        for id in own { try socket.send(request(destroy, address.family, id: id)) }
    }

    /// A message with a struct inet_diag_req_v2.
    private static func request(_ type: UInt16, _ family: AddressFamily, id: ArraySlice<UInt8>) -> [UInt8] {
        var payload = ByteWriter()
        payload.write([family.number, UInt8(IPPROTO_TCP), 0, 0])
        payload.writeNative(established)
        payload.write(id)
        return Message(type: type, flags: type == list ? [.request, .dump] : .request, payload: payload.bytes[...])
            .bytes
    }
}
