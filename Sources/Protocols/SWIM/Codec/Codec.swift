/// How a member's messages are wrapped for the wire. The format is that of memberlist (net.go, util.go and
/// security.go), which MetalLB's speakers use. The codec has no state: the caller brings the nonces.
///
/// A datagram has these layers from the outside in, each of them optional: encryption, a checksum, compression, and the
/// header that joins several messages. A connection has encryption and compression. Compressed messages are read and
/// never written: that would cost a board more than the bytes that it saves. MetalLB gives its group no label, so a
/// message with one is refused like any unknown type.
public struct Codec: Hashable, Sendable {
    /// The keys that encrypt what is sent. With them, messages that are not encrypted are refused. Nil: nothing is
    /// encrypted.
    public var keyring: Keyring?

    /// A codec with these keys.
    public init(keyring: Keyring? = nil) {
        self.keyring = keyring
    }
}
