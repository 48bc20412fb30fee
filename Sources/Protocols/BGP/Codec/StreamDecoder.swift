/// Splits the bytes of a connection into messages, whatever the pieces in which they arrive. It holds less than one
/// message if `next` is called until there is none. The time is proportional to the bytes, however small the pieces.
public struct StreamDecoder: Sendable {
    private var bytes: [UInt8] = []
    /// Where the next message begins.
    private var start = 0

    /// A decoder for a connection, from its first byte on.
    public init() {}

    /// Adds the next piece.
    public mutating func append(_ piece: some Collection<UInt8>) {
        if start > 0 {
            bytes.removeSubrange(..<start)
            start = 0
        }
        bytes += piece
    }

    /// The next message; nil if it is incomplete.
    ///
    /// - Throws: `BGPError`; the connection cannot be used any more.
    public mutating func next(_ codec: Codec) throws(BGPError) -> Message? {
        guard let header = try Codec.Header(bytes[start...]) else { return nil }
        let end = start + header.length
        guard end <= bytes.count else { return nil }
        let message = try codec.decode(header.type, bytes[(start + Message.headerBytes)..<end])
        start = end
        return message
    }
}
