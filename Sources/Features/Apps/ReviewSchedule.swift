import Model
import Wire

/// Decides when the next `Review` is made.
struct ReviewSchedule {
    /// The parts of the cluster view that a review depends on.
    static let parts: Set<ViewPart> = [.phase, .services, .endpoints, .routes, .nodes, .liveNodes, .hosts, .announced]
    /// How long a change waits at least for the others of the same event, so that no review delays a failover.
    private static let delay: Duration = .milliseconds(500)
    /// The rest after a review, for each Service and route in it: about a hundred times what a PC needs for one. So
    /// the reviews slow down no burst of changes, and no failover, in a large cluster.
    private static let restPerObject: Duration = .milliseconds(3)
    private static let longestRest: Duration = .seconds(30)
    /// The pause for some minutes after a change. Some states end without an event, such as the wait for an address.
    private static let settlingPause: Duration = .seconds(2)
    private static let settlingTime: Duration = .seconds(310)
    /// The pause after that, while an incident is open.
    private static let incidentPause: Duration = .seconds(20)
    /// How often the file says that this node is still running. After a power cut, the time since is not known.
    private static let savePeriod: Duration = .seconds(1_800)

    /// When the next review is to begin; nil while one is being made.
    private(set) var dueAt: Instant?
    private var isOutdated: Bool = false
    /// How long a change waits. A failover of thousands of addresses takes seconds.
    private var wait: Duration = Self.delay
    /// No review begins before this.
    private var restsUntil: Instant
    private var changedAt: Instant
    private var savedAt: Instant?

    init(at now: Instant) { (dueAt, restsUntil, changedAt) = (now.advanced(by: Self.delay), now, now) }

    /// Something has changed.
    mutating func markOutdated(at now: Instant) {
        (isOutdated, changedAt) = (true, now)
        dueAt = dueAt.map { min($0, max(now.advanced(by: wait), restsUntil)) }
    }

    /// A review begins. Returns whether it is to write the file even if nothing has changed.
    mutating func begin(at now: Instant) -> Bool {
        (dueAt, isOutdated) = (nil, false)
        return savedAt.map { $0.duration(to: now) >= Self.savePeriod } ?? true
    }

    /// The `review` is done.
    mutating func finish(_ review: Review, at now: Instant) {
        let rest: Duration = min(Self.restPerObject.scaled(Int64(review.objectCount)), Self.longestRest)
        (restsUntil, wait) = (now.advanced(by: rest), max(Self.delay, rest.scaled(1, over: 10)))
        if review.hasNews { changedAt = now }
        if review.bytes != nil { savedAt = now }
        let isSettling: Bool = !review.isCalm && changedAt.duration(to: now) < Self.settlingTime
        let pause: Duration =
            isOutdated
            ? Self.delay : isSettling ? Self.settlingPause : review.hasIncidents ? Self.incidentPause : Self.savePeriod
        dueAt = max(now.advanced(by: pause), restsUntil)
    }
}
