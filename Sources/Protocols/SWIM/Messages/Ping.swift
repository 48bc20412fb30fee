public import Wire

/// Asks a member for an `Ack`.
public struct Ping: Hashable, Sendable {
    /// SeqNo: comes back in the `Ack`.
    public var sequence: UInt32
    /// Node: the name of the member that is asked. A member with another name does not answer.
    public var node: String
    /// SourceAddr and SourcePort: where the sender listens; nil if the peer's version does not tell.
    public var source: SocketAddress?
    /// SourceNode: the sender's name; empty if the peer's version does not tell.
    public var sourceNode = ""
}
