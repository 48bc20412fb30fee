public import Wire

/// Asks a member to ping another one on behalf of the sender.
public struct IndirectPing: Hashable, Sendable {
    /// SeqNo: comes back in the `Ack` or the nack.
    public var sequence: UInt32
    /// Target and Port: where the member to be pinged listens.
    public var target: SocketAddress
    /// Node: the name of the member to be pinged.
    public var node: String
    /// Nack: whether the sender wants to be told that no answer came.
    public var wantsNack = true
    /// SourceAddr and SourcePort: where the sender listens; nil if the peer's version does not tell.
    public var source: SocketAddress?
    /// SourceNode: the sender's name; empty if the peer's version does not tell.
    public var sourceNode = ""
}
