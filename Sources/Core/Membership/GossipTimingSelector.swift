import SWIM
import Wire

/// Selects the gossip's timing: lbd's own while the metadata show that every member is an lbd daemon, and memberlist's
/// as soon as one is not, such as a MetalLB speaker.
///
/// All members should use the same timing, but they learn of a change at different times. Memberlist's timing is slow
/// enough for all, so it applies at once. lbd's own applies only after all members have been lbd daemons for
/// `fastTimingDelay`. In between both are in use: with either, a suspicion lasts long enough for a refutation at the
/// slower pace.
struct GossipTimingSelector {
    /// The longest time that an update takes to reach every member, even with memberlist's timing.
    private static let fastTimingDelay = Duration.seconds(10)

    /// The first member by name that is no lbd daemon; nil if all are.
    private(set) var firstNonLbdMember: String?
    private var isFast = false
    /// When lbd's own timing may apply.
    private(set) var nextDeadline: Instant?

    /// Returns the timing to use, if it changes. `others` are the other members that are alive or suspected.
    mutating func switchTimingIfDue(forMembers others: [SWIM.Member], at now: Instant) -> SWIM.Timing? {
        firstNonLbdMember = others.filter { !$0.metadata.starts(with: SWIM.Member.mark) }.map(\.name).min()
        guard firstNonLbdMember == nil else {
            nextDeadline = nil
            defer { isFast = false }
            return isFast ? .lan : nil
        }
        // Without other members the timing stays as it is.
        guard !isFast, !others.isEmpty else {
            nextDeadline = nil
            return nil
        }
        let due = nextDeadline ?? now.advanced(by: Self.fastTimingDelay)
        isFast = due <= now
        nextDeadline = isFast ? nil : due
        return isFast ? .fast : nil
    }
}
