import KubeWatch
import Wire

/// The leader's work: the Services to reconcile, the unresolved writes, and which Services wait for what.
struct Assignments {
    /// A status write, until its outcome is known.
    struct Pending {
        /// How much is known of the outcome.
        enum Phase: Hashable {
            /// Under way.
            case sent
            /// The write may have taken effect, or still may until `until`. The addresses stay reserved.
            case unanswered(until: Instant)
            /// The write failed because the Service changed; the watch has not shown that change yet.
            case outdated(since: Instant)
        }

        var base: ObjectMeta
        /// Empty if the status is to be emptied.
        var addresses: [IPAddress]
        /// Those of `addresses` that are reported once the status has them.
        var addressesToReport: [IPAddress]
        var replacesForeign: Bool
        var phase = Phase.sent
    }

    /// How long to wait for the watch to show why a write was in conflict, before the Services are listed.
    private static let outdatedLimit = Duration.seconds(10)

    var queue = KeyQueue()
    var waiting = WaitingList()
    var pending: [ObjectKey: Pending] = [:]
    var disputes = StatusDisputes()
    var swaps = Swaps()
    /// Why Services have no address, or not what they ask for, by the last decision about each.
    var reasons: [ObjectKey: AllocationFailure] = [:]
    /// The Services that wait until it is known which addresses are free.
    private(set) var awaitingProbe: Set<ObjectKey> = []
    /// The requests of those of them that have a sharing key and ask for certain addresses.
    private(set) var awaitingSharers: [ObjectKey: Request] = [:]
    /// What was last reported about a Service that did not get what it asks for; the same is not reported again.
    var failures: [ObjectKey: String] = [:]
    var annotationRepairs = AnnotationRepairs()
    /// The Services whose status another controller has emptied.
    var emptied: Set<ObjectKey> = []
    /// The Services to reconcile again, with the time for each.
    private var revisits: [ObjectKey: Instant] = [:]
    private var revisitDue: Instant?

    private var refused = KeyQueue()
    private var refusedUntil: Instant?
    private var refusedBackoff = Backoff(first: .seconds(1), longest: .seconds(300))
    private var pausedUntil: Instant?
    private var pauseBackoff = Backoff(first: .seconds(1), longest: .seconds(300))
    /// When to list the Services to learn the outcome of writes.
    private(set) var listDue: Instant?

    var hasUnsettledWrites: Bool {
        pending.values.contains { entry in
            if case .outdated = entry.phase { false } else { true }
        }
    }

    // MARK: The work queue

    /// Removes and returns the next Service to reconcile; nil if there is none or writes are paused.
    mutating func popNextService(at now: Instant) -> ObjectKey? {
        if let pausedUntil, now < pausedUntil { return nil }
        pausedUntil = nil
        if let refusedUntil, refusedUntil <= now {
            self.refusedUntil = nil
            for key in refused.popAll() { queue.append(key) }
        }
        if let revisitDue, revisitDue <= now {
            for key in revisits.filter({ $0.value <= now }).keys.sorted() {
                revisits[key] = nil
                queue.append(key)
            }
            self.revisitDue = revisits.values.min()
        }
        while true {
            if let key = queue.popFirst() { return key }
            let helped = waiting.popServicesToRetry()
            guard !helped.isEmpty else { return nil }
            for key in helped { queue.append(key) }
        }
    }

    /// Pauses status writes because the server is busy or forbids them. A write that fails during the pause was sent
    /// before it, so it counts as the same failure. It prolongs the pause only if the server names a longer time.
    mutating func pauseStatusWrites(for time: Duration?, in turn: inout Turn) {
        if let pausedUntil, turn.now < pausedUntil {
            self.pausedUntil = max(pausedUntil, turn.now.advanced(by: time ?? .zero))
        } else {
            pausedUntil = turn.now.advanced(by: time ?? turn.rng.jittered(pauseBackoff.next(), by: 0.1))
        }
    }

    /// Tries the Service `key` again later: the server has rejected what was written to it.
    mutating func scheduleRetryWithBackoff(_ key: ObjectKey, in turn: inout Turn) {
        refused.append(key)
        guard refusedUntil == nil else { return }
        refusedUntil = turn.now.advanced(by: turn.rng.jittered(refusedBackoff.next(), by: 0.1))
    }

    /// Queues the Service `key` again at `due`.
    mutating func scheduleRequeue(of key: ObjectKey, at due: Instant) {
        revisits[key] = due
        revisitDue = .earlier(revisitDue, due)
    }

    /// Resets the backoffs after a successful write.
    mutating func resetWriteBackoff() {
        pauseBackoff.reset()
        if refused.isEmpty { refusedBackoff.reset() }
    }

    /// Clears what the Service `key` waits for and why, before it is reconciled again.
    mutating func clearWaitingState(of key: ObjectKey) {
        waiting.remove(key)
        swaps.removeWaitingService(key)
        awaitingProbe.remove(key)
        if let request = awaitingSharers.removeValue(forKey: key) {
            waiting.wakeGroups(withSharingKey: request.sharing.key)
        }
        reasons[key] = nil
    }

    /// Records that the Service `key` waits until it is known which addresses are free.
    mutating func markAwaitingProbe(_ failure: AllocationFailure, for key: ObjectKey, requesting request: Request) {
        awaitingProbe.insert(key)
        if !request.sharing.key.isEmpty, !request.addresses.isEmpty { awaitingSharers[key] = request }
        reasons[key] = failure
    }

    /// Drops the state of the Service `key`, which was deleted or is no longer served by lbd.
    mutating func removeService(_ key: ObjectKey) {
        clearWaitingState(of: key)
        queue.remove(key)
        refused.remove(key)
        disputes.remove(key)
        failures[key] = nil
        revisits[key] = nil
        emptied.remove(key)
    }

    /// Drops the leader's state at the end of its term, except for the unresolved writes.
    mutating func clearLeaderState() {
        queue.removeAll()
        waiting = WaitingList()
        swaps = Swaps()
        awaitingProbe = []
        awaitingSharers = [:]
        refused.removeAll()
        refusedUntil = nil
        pausedUntil = nil
        listDue = nil
        reasons = [:]
        failures = [:]
        emptied = []
        disputes = StatusDisputes()
        revisits = [:]
        revisitDue = nil
    }

    // MARK: Writes whose outcome is not known

    mutating func setPendingWritePhase(for key: ObjectKey, to phase: Pending.Phase) {
        pending[key]?.phase = phase
        switch phase {
        case .sent: break
        case .unanswered(let until): listDue = .earlier(listDue, until)
        case .outdated(let since): listDue = .earlier(listDue, since.advanced(by: Self.outdatedLimit))
        }
    }

    /// The Services whose writes are resolved by a list that was requested at `sentAt`, ascending.
    func servicesWithResolvedWrites(byListSentAt sentAt: Instant) -> [ObjectKey] {
        pending.filter { entry in
            switch entry.value.phase {
            case .sent: false
            case .unanswered(let until): until <= sentAt
            case .outdated(let since): since <= sentAt
            }
        }.keys.sorted()
    }

    /// Schedules the next list of the Services, if a pending write still needs one.
    mutating func rescheduleListForPendingWrites(notBefore earliest: Instant) {
        listDue = nil
        for (key, write) in pending { setPendingWritePhase(for: key, to: write.phase) }
        listDue = listDue.map { max($0, earliest) }
    }

    /// When `popNextService` may return a Service, or a list is due.
    var nextDeadlines: [Instant] {
        [listDue, pausedUntil, refusedUntil, revisitDue, disputes.dueAt].compactMap { $0 }
    }
}

extension Assignments {
    /// The broken invariants by which a Service would never be reconciled. Always empty.
    var violations: [String] {
        var violations = waiting.violations
        if !queue.isComplete || !refused.isComplete { violations.append("a Service has no place in its queue") }
        if let first = revisits.values.min(), revisitDue.map({ $0 > first }) ?? true {
            violations.append("a Service is looked at again too late")
        }
        return violations
    }
}
