import ClusterState
import SWIM
import Wire

/// Which times the gossip uses: lbd's own while every member is an lbd daemon, as its metadata tell, and memberlist's
/// as soon as one is not, such as a speaker of MetalLB's.
///
/// All members should use the same times, and they do not hear of a change at the same time. Memberlist's times are
/// long enough for all, so they are taken up at once. lbd's own are taken up only after all members have been lbd
/// daemons for `calm`. In between some members use the one and some the other: with both, a suspicion lasts long enough
/// for a refutation at the slower pace.
struct Pace {
    /// How long news takes at most to reach every member, at memberlist's pace too.
    private static let calm = Duration.seconds(10)

    /// The first member by name that is no lbd daemon; nil if all are.
    private(set) var foreigner: String?
    private var isFast = false
    /// When lbd's own times may be taken up.
    private(set) var nextDeadline: Instant?

    /// Judges the other members, those that are alive or suspected. Returns the times to use, if they change.
    mutating func judge(_ others: [SWIM.Member], at now: Instant) -> SWIM.Timing? {
        foreigner = others.filter { !$0.metadata.starts(with: SWIM.Member.mark) }.map(\.name).min()
        guard foreigner == nil else {
            nextDeadline = nil
            defer { isFast = false }
            return isFast ? .lan : nil
        }
        // Without other members the times stay as they are.
        guard !isFast, !others.isEmpty else {
            nextDeadline = nil
            return nil
        }
        let due = nextDeadline ?? now.advanced(by: Self.calm)
        nextDeadline = due <= now ? nil : due
        isFast = due <= now
        return isFast ? .fast : nil
    }
}
