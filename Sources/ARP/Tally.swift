/// What an `Announcer` has done for one address, in frames.
public struct Tally: Hashable, Sendable {
    /// Requests and solicitations for it that came.
    public var requests: UInt64 = 0
    /// Those that were answered.
    public var replies: UInt64 = 0
    /// Gratuitous requests and replies, and unsolicited advertisements.
    public var gratuitous: UInt64 = 0
}
