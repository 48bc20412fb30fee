/// The heartbeat interval, and the timeouts of failure detection.
///
/// An owner is probed once it has sent nothing for `limit`: two of its heartbeats are missing then. It counts as
/// unreachable when the probes time out, before the third heartbeat would have come. The last one came up to `interval`
/// before the owner's death, so with the figures below the death is known after 137 to 217 ms. Another node announces
/// the addresses within the next few milliseconds.
public struct Timing: Hashable, Sendable {
    /// The time between two heartbeats of a node that announces addresses.
    public var interval = Duration.milliseconds(80)
    /// How long heartbeats may be missing before a node is probed, in thousandths of the interval.
    public var limitThousandths: Int64 = 2_400
    /// How long the indirect probers may take to reply.
    public var inquiryTimeout = Duration.milliseconds(25)
    /// How long the overdue node may take to reply if there is no indirect prober.
    public var directTimeout = Duration.milliseconds(70)
    /// How often the overdue node itself is probed in that time.
    public var directCount = 3
    /// How many indirect probers are asked at once.
    public var inquiryCount = 3
    /// The longest time without heartbeats that is allowed on a bad link, however irregular they are.
    public var longestLimit = Duration.seconds(3)
    /// The longest time to reply on such a link.
    public var longestInquiryTimeout = Duration.milliseconds(500)
    /// How many heartbeats say that a node no longer announces any address.
    public var farewellCount = 3

    /// The default figures.
    public init() {}

    /// How long heartbeats may be missing before a node is probed, on a link without jitter.
    public var limit: Duration { interval.scaled(limitThousandths, over: 1_000) }
}

extension Timing {
    /// The times that each heartbeat needs, as plain numbers: a `Duration` has 128 bits, and its arithmetic is slow.
    struct Nanoseconds {
        let interval: Int64
        let limitThousandths: Int64
        let longestLimit: Int64

        init(_ timing: Timing) {
            interval = timing.interval.nanoseconds
            limitThousandths = timing.limitThousandths
            longestLimit = timing.longestLimit.nanoseconds
        }
    }
}
