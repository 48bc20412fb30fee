/// The times and counts of the protocol. All members of a group should use the same ones: a member that suspects others
/// faster than they can refute disturbs them.
public struct Timing: Hashable, Sendable {
    /// How long from one probe to the next. A failed probe takes this long, times the awareness score plus one.
    public var probeInterval: Duration
    /// How long a direct ping may take before other members are asked to ping.
    public var probeTimeout: Duration
    /// How many members are asked to ping.
    public var indirectChecks: Int
    /// The shortest suspicion is this times `probeInterval`, times log10 of the number of members if that exceeds
    /// one.
    public var suspicionMultiplier: Int
    /// The longest suspicion is this times the shortest.
    public var suspicionMaximumMultiplier: Int
    /// The awareness score stays below this.
    public var awarenessMaximum: Int
    /// How long from one round of gossip to the next.
    public var gossipInterval: Duration
    /// How many members a round of gossip goes to.
    public var gossipNodes: Int
    /// A broadcast is sent this many times, times log10 of the number of members plus one, rounded up.
    public var retransmitMultiplier: Int
    /// How long dead members still get gossip, and are kept in the list.
    public var gossipToTheDeadTime: Duration
    /// How long from one exchange of the whole state with a random member to the next, in a group of up to 32. Larger
    /// groups exchange it less often.
    public var pushPullInterval: Duration
    /// How long the shell should give an exchange by TCP. If it has reported no end after twice this time, the exchange
    /// counts as failed.
    public var streamTimeout: Duration
    /// The longest time that a farewell takes.
    public var leaveTimeout: Duration
    /// The largest factor by which a member's times grow with its measured round trips: its `probeTimeout`, the end of
    /// a probe and the suspicion. 1: they do not grow.
    public var maximumStretch: Double

    /// memberlist's LAN profile, which MetalLB's speakers use. Needed in a group with one of them.
    public static let lan = Timing(
        probeInterval: .seconds(1), probeTimeout: .milliseconds(500), indirectChecks: 3, suspicionMultiplier: 4,
        suspicionMaximumMultiplier: 6, awarenessMaximum: 8, gossipInterval: .milliseconds(200), gossipNodes: 3,
        retransmitMultiplier: 4, gossipToTheDeadTime: .seconds(30), pushPullInterval: .seconds(30),
        streamTimeout: .seconds(10), leaveTimeout: .seconds(1), maximumStretch: 1)

    /// Our own profile, for groups of lbd alone. Heartbeats find the death of a node that announces addresses within a
    /// fifth of a second. This profile only has to find the death of the other nodes and to spread news, so twice the
    /// pace of memberlist is enough. All members then know of a death after 2.9 s as a rule, 4.9 s at worst (5.9 s and
    /// 8.8 s with the LAN profile, seven members), for two more datagrams a second each way. Probes every 100 ms would
    /// find it in 0.5 s and cost as much as all heartbeats.
    ///
    /// If answers are slow or get lost, the times are stretched, up to five times those of the LAN profile. On a link
    /// that loses a fifth of all packets, the LAN profile takes live members for dead, and this one does not. News is
    /// sent as many times as with the LAN profile, only sooner; without news nothing is sent.
    public static let fast = Timing(
        probeInterval: .milliseconds(500), probeTimeout: .milliseconds(250), indirectChecks: 3, suspicionMultiplier: 4,
        suspicionMaximumMultiplier: 3, awarenessMaximum: 8, gossipInterval: .milliseconds(100), gossipNodes: 3,
        retransmitMultiplier: 4, gossipToTheDeadTime: .seconds(30), pushPullInterval: .seconds(30),
        streamTimeout: .seconds(10), leaveTimeout: .seconds(1), maximumStretch: 10)

    /// How often a broadcast is sent in a group of `count` members, counting the dead ones that are still listed.
    /// log10(count + 1), rounded up, is the number of decimal digits of `count`.
    func transmitLimit(members count: Int) -> Int {
        retransmitMultiplier * String(max(0, count)).count
    }

    /// The shortest suspicion in a group of `count` members.
    func suspicionMinimum(members count: Int) -> Duration {
        let scale = max(1, Logarithm.natural(Double(max(1, count))) / Logarithm.natural(10))
        return probeInterval * suspicionMultiplier * Int(scale * 1_000) / 1_000
    }

    /// The interval of exchanges in a group of `count` members. Each doubling above 32 makes it longer by one
    /// `pushPullInterval`.
    func pushPullInterval(members count: Int) -> Duration {
        var factor = 1
        var size = 32
        while size < count {
            size *= 2
            factor += 1
        }
        return pushPullInterval * factor
    }
}
