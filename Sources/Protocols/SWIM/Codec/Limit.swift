/// The limits of a member's messages.
public enum Limit {
    /// The longest metadata of a member, in bytes (memberlist's MetaMaxSize).
    public static let metadataBytes = 512
    /// The longest datagram that we send: memberlist's UDPBufferSize, which avoids fragments on the way.
    public static let datagramBytes = 1_400
    /// How many bytes are added to the messages of a datagram: the version, the nonce and the tag of its encryption,
    /// and a checksum.
    public static let wrappingBytes = Keyring.overheadBytes + Codec.checksumBytes
    /// The most messages in one datagram: their number is one byte.
    public static let messagesPerDatagram = 255
    /// The longest message in a datagram of several, in bytes: its length takes two bytes.
    public static let messageBytes = 65_535
    /// The most bytes in a compressed datagram: as many as in one that is not compressed.
    public static let inflatedDatagramBytes = 65_535
    /// The most bytes that a connection may carry, before and after decompression. memberlist allows 20 MiB. The states
    /// of 1,000 members take 80 KiB with short names and 850 KiB with the longest names and metadata. The rest is for
    /// the user state.
    public static let streamBytes = 2 << 20
    /// The most members in a state: four times as many as a `GossipProtocol` holds.
    public static let nodesPerState = 4_096
}
