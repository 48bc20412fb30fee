/// The limits of a `Transport`.
enum TransportLimit {
    /// The most datagrams that are read in one go.
    static let datagramsPerTurn = 32
    /// The size of the buffer for a datagram, in bytes: no datagram is larger.
    static let datagramBytes = 65_536
    /// The most accepted connections at a time. One more is closed.
    static let accepted = 16
    /// The most of them from one address, so that no host takes them all.
    static let acceptedFromOne = 4
    /// The most connections at a time that this node has begun. One more fails.
    static let begun = 16
    /// The most bytes that are read from a connection: the states of a thousand members with the longest metadata.
    static let streamBytes = 1 << 20
    /// How many bytes are read from a connection at once.
    static let chunkBytes = 16_384
    /// How long a connection may last.
    static let streamTime = Duration.seconds(10)
    /// How often to retry a port that another program uses. A MetalLB speaker stops announcing when it closes the port,
    /// and this node takes over only once it has met the others.
    static let busyPortPause = Duration.milliseconds(100)
    /// How long to wait before the next try after any other error, as when no descriptor is left for a connection.
    static let pause = Duration.seconds(3)
}
