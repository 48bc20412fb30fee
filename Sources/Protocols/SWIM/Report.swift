public import Wire

/// What a `GossipProtocol` has learnt, for the application.
public enum Report: Hashable, Sendable {
    /// A member is new, has changed what it says, or has another status.
    case changed(Member)
    /// A member that was dead or had left is no longer listed.
    case forgotten(String)
    /// A member has sent these bytes to all.
    case told([UInt8])
    /// A member's `PushPull.userState`. `isJoin` is true if one of the two is new in the group.
    case merged([UInt8], isJoin: Bool)
    /// A member gets `by` times the usual time, because it answers slowly or its link loses packets; 1 once it does
    /// well again. Reported only after a noticeable change, and only with a `Timing` that stretches.
    case stretched(String, by: Int)
    /// This member has answered by TCP, and neither it nor another one by UDP: its datagrams do not arrive here, or
    /// this node's not there.
    case answeredByStreamAlone(String)
    /// Whether datagrams of this member arrive. They do not where it has answered three pings in a row by TCP alone,
    /// and was not heard otherwise meanwhile.
    case heard(String, Bool)
    /// Another live member at this address has this node's name.
    case nameTaken(by: SocketAddress)
    /// This process was stopped or starved for this time, which is more than a probe interval. What it knows about
    /// others is old. The application decides how much delay it tolerates.
    case late(by: Duration)
    /// The farewell is over: it has been sent, its time has run out, or there is no other member.
    case hasLeft
}
