import ARP
import Wire

/// Periodically probes another node's address by ARP or NDP, as a client would, and reports to that node whether its
/// reply arrived. A node cannot find that out by itself.
struct ReplyCheck {
    /// How often this node sends a probe. The addresses take turns.
    static let period = Duration.seconds(10)
    /// How soon it probes again if nobody replies; and after that, how soon it probes the next address.
    static let repeatPeriod = Duration.seconds(2)
    /// How much the period varies, so that the nodes do not all probe at the same time.
    private static let jitter = 0.3
    /// How long after any reply this node counts as able to receive replies.
    private static let replyValidity = Duration.seconds(60)

    /// The address being probed, and the node that should reply.
    struct Target: Hashable {
        var scopedAddress: ScopedAddress
        var owner: String
    }

    private(set) var target: Target?
    private(set) var dueAt: Instant?
    /// The address that was probed last.
    private(set) var lastProbed: IPAddress?
    /// The address to probe next, out of turn.
    private(set) var priorityAddress: IPAddress?
    private var lastReplyAt: Instant?
    /// The last address for which nobody replied, and how many times in a row.
    private var missed: (address: IPAddress, times: Int)?

    /// Schedules the first probe, unless one is scheduled already.
    mutating func scheduleFirstProbe(at now: Instant, using rng: inout PRNG) {
        if dueAt == nil { dueAt = now.advanced(by: rng.jittered(Self.period, by: Self.jitter)) }
    }

    /// Has `address` probed soon, because its owner doubts that its replies arrive.
    mutating func prioritizeAddress(_ address: IPAddress, at now: Instant) {
        guard let due = dueAt else { return }
        priorityAddress = address
        dueAt = min(due, now.advanced(by: Self.repeatPeriod / 2))
    }

    /// Records the probe that is due, and schedules the next. `new` is nil if there is no node to check.
    mutating func recordProbeAndScheduleNext(of new: Target?, at now: Instant, using rng: inout PRNG) {
        target = new
        priorityAddress = nil
        if let new { lastProbed = new.scopedAddress.address }
        dueAt = now.advanced(by: rng.jittered(Self.period, by: Self.jitter))
    }

    /// Handles a reply or the end of a probe, also of one that was sent for another reason. Returns the report for the
    /// owner.
    mutating func recordResultAndMakeOwnerReport(
        _ report: ARP.Resolver.Report, at now: Instant
    ) -> (owner: String, probed: ScopedAddress, report: ReplyCheckReport)? {
        switch report {
        case .answered:
            lastReplyAt = now
            return nil
        case .failed(let probed):
            if probed == target?.scopedAddress { target = nil }
            return nil
        case .ended(let probed, answers: let answers):
            guard let target = self.target, target.scopedAddress == probed else { return nil }
            self.target = nil
            missed = answers.isEmpty ? (probed.address, consecutiveMisses(of: probed.address) + 1) : nil
            let receivesReplies = lastReplyAt.map { $0.duration(to: now) <= Self.replyValidity } ?? false
            return (
                target.owner, probed,
                ReplyCheckReport(address: probed.address, receivesReplies: receivesReplies, macAddresses: answers)
            )
        }
    }

    /// How many times in a row nobody has replied for `address`, if it is the last such address; else 0.
    func consecutiveMisses(of address: IPAddress) -> Int { missed.map { $0.address == address ? $0.times : 0 } ?? 0 }

    /// Schedules an early probe after a missed reply: for `address`, or for the next one in turn if that is nil.
    mutating func scheduleEarlyProbe(of address: IPAddress?, at now: Instant) {
        priorityAddress = address
        dueAt = now.advanced(by: Self.repeatPeriod)
    }
}
