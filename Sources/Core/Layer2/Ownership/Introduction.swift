import ClusterState
import Wire

/// The first moments of a daemon, in which it takes no address that it did not have: another node may own it.
struct Introduction {
    /// How long that lasts if no daemon tells who owns what. By then the others have seen by its Lease that this one
    /// lives, even if the gossip does not reach it.
    private static let limit = Duration.seconds(12)
    /// How long daemons have to show up that this one has not met yet, as after a restart of all.
    private static let meetingLimit = Duration.seconds(2)

    var begunAt: Instant?
    /// Whether another daemon has told who owns what.
    var isAnswered = false
    private(set) var endedAt: Instant?

    var isOver: Bool { endedAt != nil }
    /// When it ends at the latest; nil unless it is under way.
    var deadline: Instant? { isOver ? nil : begunAt?.advanced(by: Self.limit) }
    /// Until when other daemons may yet show up; nil unless it is under way.
    var meetingEnd: Instant? { isOver ? nil : begunAt?.advanced(by: Self.meetingLimit) }

    /// Ends it if this daemon `knowsEnough`, or the time is over. While it `expectsOthers`, they get their time to show
    /// up. Returns whether it has ended just now.
    mutating func end(knowsEnough: Bool, expectsOthers: Bool, at now: Instant) -> Bool {
        guard let deadline, let meetingEnd, deadline <= now || knowsEnough && (!expectsOthers || meetingEnd <= now)
        else { return false }
        endedAt = now
        return true
    }
}
