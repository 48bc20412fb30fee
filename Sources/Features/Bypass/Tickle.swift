import Wire

/// A TCP segment that makes an idle client notice that its connection is dead.
///
/// A reset needs the client's exact sequence number, which conntrack does not tell. But a client answers a segment
/// outside its window with an ACK (RFC 9293 section 3.10.7.4), and the table answers that ACK with a valid reset.
enum Tickle {
    private static let hopLimit: UInt8 = 64

    /// The whole IP packet: a bare ACK with both numbers 0.
    static func packet(from server: SocketAddress, to client: SocketAddress) -> [UInt8] {
        let tcp = Destination.Transport.tcp.rawValue
        let addresses = server.address.bytes + client.address.bytes
        func segment(checksum: UInt16) -> [UInt8] {
            var writer = ByteWriter()
            writer.write(server.port)
            writer.write(client.port)
            writer.write(UInt64(0))
            // Five words of header, the flag ACK, and a window that does not stall the client.
            writer.write([0x50, 0x10, 0xFF, 0xFF])
            writer.write(checksum)
            writer.write(UInt16(0))
            return writer.bytes
        }
        // The pseudo-headers of both families have the same sum.
        let checksum = internetChecksum(of: (addresses + [0, tcp, 0, 20] + segment(checksum: 0))[...])
        // The kernel fills in the ID and the checksum of an IPv4 header.
        let header: [UInt8] =
            client.address.family == .ipv4
            ? [0x45, 0, 0, 40, 0, 0, 0, 0, hopLimit, tcp, 0, 0] : [0x60, 0, 0, 0, 0, 20, tcp, hopLimit]
        return header + addresses + segment(checksum: checksum)
    }
}
