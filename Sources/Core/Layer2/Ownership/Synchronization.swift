import ClusterState
import Wire

/// Whether this daemon's owner records are up to date. They are not at its start, nor after a pause or a lost link (a
/// resync). It then requests the records of the others until one has replied, or the time is over.
struct Synchronization {
    /// How often the request is repeated.
    private static let period = Duration.milliseconds(300)
    /// How long a daemon that was stopped, starved or off the LAN announces nothing, unless a reply comes sooner.
    private static let absenceLimit = Duration.seconds(1)
    /// The longest wait for a reply while other nodes are reachable. This node's own packets may not get out yet.
    private static let unansweredLimit = Duration.seconds(10)

    /// For the addresses of Services.
    private(set) var services = Introduction()
    /// For those of `hostAddresses`, which do not wait for the API server.
    private(set) var hosts = Introduction()
    /// When the resync, during which this node announces nothing, ends at the latest; nil if there is none.
    private(set) var absentUntil: Instant?
    /// After a partition, no reply ends the resync before this: one from this node's own side may come first.
    var quietUntil: Instant?
    private var absentSince = Instant.zero
    /// The number of the request to the others. It differs for each process, and for each resync.
    private(set) var question: UInt32
    /// When to check the resync and the startup holds again.
    private(set) var dueAt: Instant?

    init(question: UInt32) {
        self.question = question
    }

    // MARK: Startup

    /// Starts the hold for the addresses of Services, once those are known.
    mutating func beginServices(at now: Instant) {
        guard services.begunAt == nil else { return }
        services.begunAt = now
        schedule(now)
    }

    /// Starts the hold for `hostAddresses`, once the interfaces are known.
    mutating func beginHosts(at now: Instant) {
        guard hosts.begunAt == nil else { return }
        hosts.begunAt = now
        schedule(now)
    }

    /// Has the owner records requested at once from new peers, if the startup hold still waits for a reply.
    mutating func meetOthers(at now: Instant) {
        if services.deadline != nil, !services.isAnswered { schedule(now) }
    }

    /// Records that another daemon has replied with its owner records.
    mutating func hearAnswer() {
        services.isAnswered = true
        hosts.isAnswered = hosts.begunAt != nil
    }

    /// Ends the hold for the addresses of Services if it may end, and returns whether it did. The Leases show whether
    /// this daemon `isAlone`, or others have yet to join the gossip.
    mutating func introduceServices(isAlone: Bool, hasUnmet hasUnjoinedDaemons: Bool, at now: Instant) -> Bool {
        services.end(knowsEnough: services.isAnswered || isAlone, expectsOthers: hasUnjoinedDaemons && !isAlone, at: now)
    }

    /// The same for `hostAddresses`. Without Leases, only time shows that no other daemon is there.
    mutating func introduceHosts(isAlone: Bool, at now: Instant) -> Bool {
        hosts.end(knowsEnough: hosts.isAnswered || isAlone, expectsOthers: !hosts.isAnswered, at: now)
    }

    // MARK: Resync

    /// Starts a resync after the daemon was stopped, starved or off the LAN: other nodes may have taken over.
    mutating func beAbsent(at now: Instant) {
        question &+= 1
        absentSince = now
        absentUntil = now.advanced(by: Self.absenceLimit)
        schedule(now.advanced(by: Self.period))
    }

    /// Extends a resync in which no node has replied although some should. Returns false after `maximumResyncTime`.
    mutating func prolongAbsence(at now: Instant) -> Bool {
        guard absentSince.duration(to: now) < Self.unansweredLimit else { return false }
        absentUntil = now.advanced(by: Self.period)
        schedule(now.advanced(by: Self.period))
        return true
    }

    /// Ends the resync, after a reply or on timeout.
    mutating func endAbsence() { (absentUntil, quietUntil) = (nil, nil) }

    /// Whether a resync is under way that a reply would end now.
    func mayEndAbsence(at now: Instant) -> Bool { absentUntil != nil && quietUntil ?? now <= now }

    // MARK: What is due

    /// Whether it is time to check the resync and the startup holds again. Resets the timer if so.
    mutating func isDue(at now: Instant) -> Bool {
        guard let due = dueAt, due <= now else { return false }
        // The other deadlines are scheduled again when they are checked.
        dueAt = absentUntil.flatMap { $0 > now ? $0 : nil }
        return true
    }

    /// Whether to request the owner records now, during a startup hold or resync. Schedules the retry if so.
    mutating func isToAsk(at now: Instant) -> Bool {
        guard let until = services.deadline ?? hosts.deadline ?? absentUntil else { return false }
        schedule(min(until, now.advanced(by: Self.period)))
        return true
    }

    private mutating func schedule(_ instant: Instant) { dueAt = .earlier(dueAt, instant) }
}
