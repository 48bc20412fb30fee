import Wire

/// Whether this daemon's owner records are up to date. They are not at its start, nor after a pause or a lost link (a
/// resync). It then requests the records of the others until one has replied, or the time is over.
struct OwnerRecordSync {
    /// How often the request is repeated.
    private static let period = Duration.milliseconds(300)
    /// How long a daemon that was stopped, starved or off the LAN announces nothing, unless a reply comes sooner.
    private static let resyncTimeout = Duration.seconds(1)
    /// The longest wait for a reply while other nodes are reachable. This node's own packets may not get out yet.
    private static let maximumResyncTime = Duration.seconds(10)

    /// For the addresses of Services.
    private(set) var serviceHold = StartupHold()
    /// For those of `hostAddresses`, which do not wait for the API server.
    private(set) var hostAddressHold = StartupHold()
    /// When the resync, during which this node announces nothing, ends at the latest; nil if there is none.
    private(set) var resyncDeadline: Instant?
    /// After a partition, no reply ends the resync before this: one from this node's own side may come first.
    var quietUntil: Instant?
    private var resyncStartedAt = Instant.zero
    /// The number of the request to the others. It differs for each process, and for each resync.
    private(set) var requestID: UInt32
    /// When to check the resync and the startup holds again.
    private(set) var dueAt: Instant?

    init(requestID: UInt32) { self.requestID = requestID }

    // MARK: Startup

    /// Starts the hold for the addresses of Services, once those are known.
    mutating func beginServiceStartupHold(at now: Instant) {
        guard serviceHold.begunAt == nil else { return }
        serviceHold.begunAt = now
        scheduleTimer(at: now)
    }

    /// Starts the hold for `hostAddresses`, once the interfaces are known.
    mutating func beginHostAddressStartupHold(at now: Instant) {
        guard hostAddressHold.begunAt == nil else { return }
        hostAddressHold.begunAt = now
        scheduleTimer(at: now)
    }

    /// Has the owner records requested at once from new peers, if the startup hold still waits for a reply.
    mutating func expediteRequestForNewPeers(at now: Instant) {
        if serviceHold.deadline != nil, !serviceHold.hasSyncReply { scheduleTimer(at: now) }
    }

    /// Records that another daemon has replied with its owner records.
    mutating func recordSyncReply() {
        serviceHold.hasSyncReply = true
        hostAddressHold.hasSyncReply = hostAddressHold.begunAt != nil
    }

    /// Ends the hold for the addresses of Services if it may end, and returns whether it did. The Leases show whether
    /// this daemon `isAlone`, or others have yet to join the gossip.
    mutating func endServiceHoldIfReady(isAlone: Bool, hasUnjoinedDaemons: Bool, at now: Instant) -> Bool {
        serviceHold.endIfReady(
            knowsEnough: serviceHold.hasSyncReply || isAlone, expectsOthers: hasUnjoinedDaemons && !isAlone, at: now)
    }

    /// The same for `hostAddresses`. Without Leases, only time shows that no other daemon is there.
    mutating func endHostAddressHoldIfReady(isAlone: Bool, at now: Instant) -> Bool {
        hostAddressHold.endIfReady(
            knowsEnough: hostAddressHold.hasSyncReply || isAlone, expectsOthers: !hostAddressHold.hasSyncReply, at: now)
    }

    // MARK: Resync

    /// Starts a resync after the daemon was stopped, starved or off the LAN: other nodes may have taken over.
    mutating func beginResync(at now: Instant) {
        requestID &+= 1
        resyncStartedAt = now
        resyncDeadline = now.advanced(by: Self.resyncTimeout)
        scheduleTimer(at: now.advanced(by: Self.period))
    }

    /// Extends a resync in which no node has replied although some should. Returns false after `maximumResyncTime`.
    mutating func extendResyncIfAllowed(at now: Instant) -> Bool {
        guard resyncStartedAt.duration(to: now) < Self.maximumResyncTime else { return false }
        resyncDeadline = now.advanced(by: Self.period)
        scheduleTimer(at: now.advanced(by: Self.period))
        return true
    }

    /// Ends the resync, after a reply or on timeout.
    mutating func endResync() { (resyncDeadline, quietUntil) = (nil, nil) }

    /// Whether a resync is under way that a reply would end now.
    func wouldReplyEndResync(at now: Instant) -> Bool { resyncDeadline != nil && quietUntil ?? now <= now }

    // MARK: What is due

    /// Whether it is time to check the resync and the startup holds again. Resets the timer if so.
    mutating func popTimerIfDue(at now: Instant) -> Bool {
        guard let due = dueAt, due <= now else { return false }
        // The other deadlines are scheduled again when they are checked.
        dueAt = resyncDeadline.flatMap { $0 > now ? $0 : nil }
        return true
    }

    /// Whether to request the owner records now, during a startup hold or resync. Schedules the retry if so.
    mutating func scheduleRequestRetryIfNeeded(at now: Instant) -> Bool {
        guard let until = serviceHold.deadline ?? hostAddressHold.deadline ?? resyncDeadline else { return false }
        scheduleTimer(at: min(until, now.advanced(by: Self.period)))
        return true
    }

    private mutating func scheduleTimer(at instant: Instant) { dueAt = .earlier(dueAt, instant) }
}
