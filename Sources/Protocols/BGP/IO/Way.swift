internal import System
public import Wire

/// How a peer is reached: the parameters of its connections.
public struct Way: Hashable, Sendable {
    /// BGP's TCP port (RFC 4271 section 8.2.1).
    public static let defaultPort: UInt16 = 179
    /// The longest key, in bytes.
    public static let longestKeyBytes = TCPOptions.longestKeyBytes

    /// The address and port that the peer listens at.
    public var peer: SocketAddress
    /// The address of this host to connect from; nil for the one that the kernel chooses.
    public var source: IPAddress?
    /// The key that both sides sign their segments with (TCP-MD5, RFC 2385), at most 80 bytes; empty for none.
    public var key: [UInt8]
    /// The most hops that the peer may be away (RFC 5082); nil for any distance. Both sides must be set to it.
    public var hops: Int?

    /// The way to `peer`.
    public init(to peer: SocketAddress, from source: IPAddress? = nil, key: [UInt8] = [], hops: Int? = nil) {
        self.peer = peer
        self.source = source
        self.key = key
        self.hops = hops
    }

    /// The options of its sockets.
    var options: TCPOptions { TCPOptions(key: key, hops: hops) }
}
