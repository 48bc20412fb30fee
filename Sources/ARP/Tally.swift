/// What an `Announcer` has done for one address, in frames.
public struct Tally: Hashable, Sendable {
    /// Requests and solicitations received for the address.
    public var requests: UInt64 = 0
    /// Replies sent.
    public var replies: UInt64 = 0
    /// Gratuitous requests and replies, and unsolicited advertisements.
    public var gratuitous: UInt64 = 0
}
