import KubeWatch
import Wire

/// Which daemon allocates: the holder of the Lease `lbd-controller`, written as client-go's leader election writes it.
///
/// A Lease is no fence: a leader that was stopped for a while does not know that it has been replaced. So a leader acts
/// only until `deadline`, ten seconds after it *sent* the last renewal that succeeded. A follower acquires the Lease
/// only when it has not seen it change for fifteen seconds on its own boot clock. It then waits as long as a write of
/// the former leader may still be on its way, lists the Services anew, and only then decides anything. The leader
/// states that time in its Lease: leaseDurationSeconds is the time for which it may act plus the time that a write may
/// take after that.
struct Leadership {
    /// What this daemon is at present.
    enum Role: Hashable {
        /// Another daemon leads, or nobody does.
        case follower
        /// Has the Lease; waits until no write of a former leader can come into effect.
        case settling(until: Instant)
        /// Has the Lease; waits for a list of Services asked for at or after `since`.
        case listing(since: Instant)
        /// Allocates.
        case leader
        /// Has the Lease and decides nothing: another controller allocates.
        case yielding
    }

    /// What the write under way is for.
    private enum Attempt: Hashable {
        /// `settling` is how long a write of the former leader may still be on its way; nil where there is none.
        case acquire(settling: Duration?)
        case renew
        case release
    }

    private let identity: String
    private let key: ObjectKey
    let timing: LeaseTiming
    private let mutations: Mutation

    private(set) var role = Role.follower
    private var lease: Lease?
    /// When the Lease was last seen to change.
    private var observedAt = Instant.zero
    /// Whether this daemon has known the Lease: one that it never saw was never held, as far as it can tell.
    private var hasSeenLease = false
    /// When the last renewal that succeeded was sent.
    private var renewedAt = Instant.zero
    private var attempt: Attempt?
    private var nextAttempt: Instant?
    private var isRetired = false
    /// Whether a write has taken longer than `requestTimeout` since this daemon leads.
    private(set) var hasSlowWrites = false

    init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation = []) {
        self.mutations = mutations
        identity = "\(settings.nodeName)_\(settings.installationID)"
        key = ObjectKey(namespace: settings.leaseNamespace, name: Lease.leaderName)
        self.timing = timing
    }

    var isLeader: Bool { role == .leader }
    var holdsLease: Bool { role != .follower }
    var hasWriteUnderWay: Bool { attempt != nil }
    /// Whether this daemon holds the Lease and no longer waits for the last writes of a former leader or another
    /// controller.
    var isSettled: Bool { isLeader || needsList }

    /// The node that holds the Lease, as far as it is known.
    var holder: String? {
        // The rest of the identity tells installations on the node apart.
        lease.map { String($0.holderIdentity.prefix { $0 != "_" }) }.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Whether `key` is that of the leader's Lease.
    func isLeaderLease(_ key: ObjectKey) -> Bool { key == self.key }

    // MARK: The fence

    /// Until when this daemon may act as the holder; nil for a follower.
    var deadline: Instant? { holdsLease ? renewedAt.advanced(by: timing.renewDeadline) : nil }

    /// Steps down if the deadline has passed, and drops the connections so that no earlier write is sent afterwards.
    mutating func stepDownIfRenewalOverdue(in turn: inout Turn) {
        guard let deadline, deadline <= turn.now else { return }
        turn.emit(.dropConnections(reason: "the leader's Lease was not renewed in time"))
        stepDown(because: "could not renew the Lease in time", in: &turn)
    }

    private mutating func stepDown(because reason: String, in turn: inout Turn) {
        role = .follower
        scheduleAcquireAttempt(in: &turn)
        turn.log(.warning, .leadershipLost, "no longer the leader: \(reason)")
    }

    // MARK: Watch events

    mutating func handleLeaseUpdate(_ new: Lease, in turn: inout Turn) {
        if let lease, new.metadata.isOlder(than: lease.metadata) { return }
        hasSeenLease = true
        let hasChanged = new != lease
        lease = new
        guard hasChanged else { return }
        observedAt = turn.now
        if holdsLease {
            guard new.holderIdentity != identity else { return }
            stepDown(because: "the Lease is held by \"\(new.holderIdentity)\"", in: &turn)
        } else {
            scheduleAcquireAttempt(in: &turn)
        }
    }

    mutating func handleLeaseDeleted(in turn: inout Turn) {
        lease = nil
        if holdsLease { stepDown(because: "the Lease was deleted", in: &turn) }
        scheduleAcquireAttempt(in: &turn)
    }

    /// Schedules the next attempt to acquire the Lease.
    mutating func scheduleAcquireAttempt(in turn: inout Turn) {
        let soon = turn.rng.jittered(.milliseconds(100), by: 1)
        switch lease?.holderIdentity {
        case nil, "", identity: nextAttempt = turn.now.advanced(by: soon)
        default: nextAttempt = observedAt.advanced(by: timing.leaseDuration + soon)
        }
    }

    // MARK: Acquiring, renewing and releasing

    /// Advances the role, and acquires or renews the Lease if that is due. `isReady`: this daemon may take part.
    /// `isYielding`: another controller allocates. When that controller is gone, it counts as a former leader: its last
    /// writes take effect first, then the Services are listed.
    mutating func acquireOrRenewIfDue(
        isReady: Bool, isYielding: Bool, through outbox: inout Outbox, in turn: inout Turn
    ) {
        if isYielding, holdsLease {
            // Writes that were decided before the controller was seen, as after a freeze, must not be sent.
            if isLeader, outbox.statusCount > 0 {
                turn.emit(.dropConnections(reason: "MetalLB's controller assigns addresses to Services"))
            }
            role = .yielding
        } else if role == .yielding {
            let time = mutations.contains(.followsMetalLBAtOnce) ? .zero : timing.requestTimeout
            role = .settling(until: turn.now.advanced(by: time))
        }
        if case .settling(let until) = role, until <= turn.now { role = .listing(since: turn.now) }
        guard isReady, !isRetired, attempt == nil, let due = nextAttempt, due <= turn.now else { return }
        nextAttempt = turn.now.advanced(by: turn.rng.jittered(timing.retryPeriod, by: 0.2))
        if holdsLease {
            renewLease(through: &outbox, in: &turn)
        } else {
            tryAcquireLease(through: &outbox, in: &turn)
        }
    }

    private mutating func tryAcquireLease(through outbox: inout Outbox, in turn: inout Turn) {
        guard var new = lease else {
            attempt = .acquire(settling: hasSeenLease ? timing.requestTimeout : nil)
            let fresh = Lease(
                metadata: ObjectMeta(key: key), holderIdentity: identity, durationSeconds: durationSeconds)
            outbox.send(.createLease(fresh), for: .controllerLease, in: &turn)
            return
        }
        let expiry = observedAt.advanced(by: timing.leaseDuration)
        let holder = new.holderIdentity
        guard holder.isEmpty || holder == identity || expiry <= turn.now else {
            nextAttempt = expiry
            return
        }
        // A Lease that was released is free at once: its holder had no write under way. If an earlier daemon on this
        // node holds it, that daemon may have one.
        let isForgetful = holder == identity && mutations.contains(.forgetsFormerWrites)
        attempt = .acquire(settling: holder.isEmpty || isForgetful ? nil : writeTimeoutStated(in: new))
        new.holderIdentity = identity
        new.durationSeconds = durationSeconds
        new.transitions += holder == identity ? 0 : 1
        outbox.send(.updateLease(new, acquiring: holder != identity), for: .controllerLease, in: &turn)
    }

    private mutating func renewLease(through outbox: inout Outbox, in turn: inout Turn) {
        guard var lease else { return }
        lease.durationSeconds = durationSeconds
        attempt = .renew
        outbox.send(.updateLease(lease, acquiring: false), for: .controllerLease, in: &turn)
    }

    private var durationSeconds: Int { Int((timing.renewDeadline + writeTimeout).components.seconds) }

    /// How long after it was sent a write of this leader may come into effect.
    var writeTimeout: Duration { hasSlowWrites ? timing.slowRequestTimeout : timing.requestTimeout }

    /// The write timeout of the leader that holds `lease`, as the Lease states it.
    private func writeTimeoutStated(in lease: Lease) -> Duration {
        let stated = Duration.seconds(lease.durationSeconds) - timing.renewDeadline
        return min(max(stated, timing.requestTimeout), timing.slowRequestTimeout)
    }

    /// Records that a write takes longer than `requestTimeout`: from now on the Lease states the longer timeout.
    mutating func switchToLongWriteTimeout() { hasSlowWrites = true }

    /// Releases the Lease, so that the next leader begins without a wait. Call it only when no write of this leader can
    /// still take effect.
    mutating func releaseLease(through outbox: inout Outbox, in turn: inout Turn) {
        guard attempt == nil, var lease, holdsLease else { return }
        attempt = .release
        isRetired = true
        role = .follower
        lease.holderIdentity = ""
        lease.durationSeconds = 1
        outbox.send(.updateLease(lease, acquiring: false), for: .controllerLease, in: &turn)
        turn.log(.info, .leadershipLost, "no longer the leader: handed over")
    }

    /// Ends all attempts to acquire or renew the Lease; `releaseLease` may follow.
    mutating func stopAcquiringAndRenewing() { isRetired = true }

    /// Handles a quorum list of the Services that was requested at `sentAt`. Returns whether this daemon leads from now
    /// on.
    mutating func becomeLeaderIfServiceListIsFresh(sentAt: Instant) -> Bool {
        guard case .listing(let since) = role, since <= sentAt else { return false }
        role = .leader
        return true
    }

    /// Whether a list of the Services is needed to go on.
    var needsList: Bool {
        if case .listing = role { true } else { false }
    }

    // MARK: Write results

    mutating func handleWriteResult(_ sent: Outbox.InFlightWrite, _ outcome: Outcome, in turn: inout Turn) {
        let attempt = self.attempt.take()
        switch outcome {
        case .done(let metadata):
            applyWriteToCachedLease(sent.write, metadata, at: turn.now)
            switch attempt {
            case .acquire(let settling): handleLeaseAcquired(sentAt: sent.sentAt, settling: settling, in: &turn)
            case .renew where holdsLease: renewedAt = max(renewedAt, sent.sentAt)
            case .renew, .release, nil: break
            }
        case .notFound where holdsLease: handleLeaseDeleted(in: &turn)
        case .busy(let after?): nextAttempt = turn.now.advanced(by: min(after, timing.retryPeriod))
        case .forbidden, .rejected, .notFound:
            nextAttempt = turn.now.advanced(by: turn.rng.jittered(timing.retryPeriod * 2, by: 0.2))
        case .busy, .conflict, .unanswered:
            // The watch will show the newest version; `acquireOrRenewIfDue` tries again with that.
            break
        }
    }

    /// Applies a successful write to the known Lease, unless the watch has already shown something newer.
    private mutating func applyWriteToCachedLease(_ write: Write?, _ metadata: ObjectMeta?, at now: Instant) {
        guard var written = write?.lease, let metadata else { return }
        if let lease, metadata.isOlder(than: lease.metadata) { return }
        written.metadata = metadata
        // The watch will deliver the server's timestamps; they are compared only with each other.
        lease = written
        hasSeenLease = true
        observedAt = now
    }

    private mutating func handleLeaseAcquired(sentAt: Instant, settling: Duration?, in turn: inout Turn) {
        guard let lease, lease.holderIdentity == identity, !isRetired else { return }
        renewedAt = sentAt
        hasSlowWrites = false
        role = settling.map { Role.settling(until: turn.now.advanced(by: $0)) } ?? .listing(since: turn.now)
        turn.log(.notice, .leadershipGained, "this node is now the leader: it assigns addresses to Services")
    }

    /// When `acquireOrRenewIfDue` or `stepDownIfRenewalOverdue` has something to do.
    var nextDeadlines: [Instant] {
        var deadlines = [nextAttempt, deadline].compactMap { $0 }
        if case .settling(let until) = role { deadlines.append(until) }
        return deadlines
    }
}

extension Leadership {
    /// The broken invariants by which two nodes could lead at once. Always empty after an event.
    func invariantViolations(at now: Instant) -> [String] {
        guard holdsLease else { return [] }
        var violations: [String] = []
        if lease?.holderIdentity != identity { violations.append("leads without the Lease") }
        // A response may come so late that the deadline has already passed. The next event steps down before it decides
        // anything.
        if isLeader, deadline.map({ $0 <= now }) ?? true {
            violations.append("leads although its Lease was not renewed in time")
        }
        return violations
    }
}
