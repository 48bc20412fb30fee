/// Says that a member does not reply.
public struct Suspect: Hashable, Sendable {
    /// Incarnation: that of the member, as the sender knows it.
    public var incarnation: UInt32
    /// Node: the member's name.
    public var node: String
    /// From: the member that suspects it. Several of them shorten the suspicion (Lifeguard).
    public var from: String
}
