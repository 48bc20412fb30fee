/// Says that a member is dead, or that it has left if `from` is the member itself.
public struct Dead: Hashable, Sendable {
    /// Incarnation: that of the member, as the sender knows it.
    public var incarnation: UInt32
    /// Node: the member's name.
    public var node: String
    /// From: the member that says so.
    public var from: String

    /// Whether the member has left by itself.
    public var isLeave: Bool { node == from }
}
