import ClusterState
import Wire

/// Whether this daemon knows who owns what. It does not at its start and after an absence: then it asks the others for
/// their registers until one has answered, or the time for that is over.
struct Synchronization {
    /// How often it asks.
    private static let period = Duration.milliseconds(300)
    /// How long a daemon that was stopped, starved or off the LAN answers for nothing, unless it is told sooner.
    private static let absenceLimit = Duration.seconds(1)
    /// The longest wait for an answer while other nodes are heard. Its own packets may not get out yet.
    private static let unansweredLimit = Duration.seconds(10)

    /// For the addresses of Services.
    private(set) var services = Introduction()
    /// For those of `hostAddresses`, which do not wait for the API server.
    private(set) var hosts = Introduction()
    /// Until when, at the latest, this node answers for nothing because it was absent; nil if it answers.
    private(set) var absentUntil: Instant?
    /// After a partition, no answer ends the absence before this: one from this node's own side may come first.
    var quietUntil: Instant?
    private var absentSince = Instant.zero
    /// The number of the question to the others. It differs for each process, and after each absence.
    private(set) var question: UInt32
    /// When to look at the absence and the introduction again.
    private(set) var dueAt: Instant?

    init(question: UInt32) {
        self.question = question
    }

    // MARK: The start

    /// The Services are known.
    mutating func beginServices(at now: Instant) {
        guard services.begunAt == nil else { return }
        services.begunAt = now
        schedule(now)
    }

    /// The interfaces are known, and there are `hostAddresses`.
    mutating func beginHosts(at now: Instant) {
        guard hosts.begunAt == nil else { return }
        hosts.begunAt = now
        schedule(now)
    }

    /// Other daemons are there that were not before: one that waits to be told who owns what asks them at once.
    mutating func meetOthers(at now: Instant) {
        if services.deadline != nil, !services.isAnswered { schedule(now) }
    }

    /// Another daemon has told what it knows.
    mutating func hearAnswer() {
        services.isAnswered = true
        hosts.isAnswered = hosts.begunAt != nil
    }

    /// Returns whether this daemon may take addresses of Services from now on. The Leases show whether it `isAlone`,
    /// or `hasUnmet` others.
    mutating func introduceServices(isAlone: Bool, hasUnmet: Bool, at now: Instant) -> Bool {
        services.end(knowsEnough: services.isAnswered || isAlone, expectsOthers: hasUnmet && !isAlone, at: now)
    }

    /// The same for `hostAddresses`. Without Leases, only time shows that no other daemon is there.
    mutating func introduceHosts(isAlone: Bool, at now: Instant) -> Bool {
        hosts.end(knowsEnough: hosts.isAnswered || isAlone, expectsOthers: !hosts.isAnswered, at: now)
    }

    // MARK: An absence

    /// The daemon was stopped, starved or off the LAN: other nodes may have taken over.
    mutating func beAbsent(at now: Instant) {
        question &+= 1
        absentSince = now
        absentUntil = now.advanced(by: Self.absenceLimit)
        schedule(now.advanced(by: Self.period))
    }

    /// No node has answered in time, although there are some that should. Returns whether to wait a little longer.
    mutating func prolongAbsence(at now: Instant) -> Bool {
        guard absentSince.duration(to: now) < Self.unansweredLimit else { return false }
        absentUntil = now.advanced(by: Self.period)
        schedule(now.advanced(by: Self.period))
        return true
    }

    /// The absence ends, since another daemon has told what it knows, or its time is over.
    mutating func endAbsence() { (absentUntil, quietUntil) = (nil, nil) }

    /// Whether there is an absence that an answer ends now.
    func mayEndAbsence(at now: Instant) -> Bool { absentUntil != nil && quietUntil ?? now <= now }

    // MARK: What is due

    /// Whether it is time to look at the absence and the introduction again.
    mutating func isDue(at now: Instant) -> Bool {
        guard let due = dueAt, due <= now else { return false }
        // Other deadlines are scheduled again when they are looked at.
        dueAt = absentUntil.flatMap { $0 > now ? $0 : nil }
        return true
    }

    /// Whether to ask the others.
    mutating func isToAsk(at now: Instant) -> Bool {
        guard let until = services.deadline ?? hosts.deadline ?? absentUntil else { return false }
        schedule(min(until, now.advanced(by: Self.period)))
        return true
    }

    private mutating func schedule(_ instant: Instant) { dueAt = .earlier(dueAt, instant) }
}
