import ClusterState
import KubeWatch
import Wire

/// The leader's work: which Services to look at, which writes are not settled, and which Services wait for what.
struct Assignments {
    /// A status write that was sent, until it is known what became of it.
    struct Pending {
        /// How much is known.
        enum Phase: Hashable {
            /// Under way.
            case sent
            /// It may have happened, and may still happen until `until`. The addresses stay reserved.
            case unanswered(until: Instant)
            /// It did not happen, since the Service changed; the watch has not shown that yet.
            case outdated(since: Instant)
        }

        var base: ObjectMeta
        /// Empty if the status is to be emptied.
        var addresses: [IPAddress]
        /// Those of `addresses` that are reported once the status has them.
        var news: [IPAddress]
        var replacesForeign: Bool
        var phase = Phase.sent
    }

    /// How long to wait for the watch to show why a write was in conflict, before the Services are listed.
    private static let outdatedLimit = Duration.seconds(10)

    var queue = KeyQueue()
    var waiting = WaitingList()
    var pending: [ObjectKey: Pending] = [:]
    var disputes = Disputes()
    var swaps = Swaps()
    /// Why Services have no address, or not what they ask for, by the last decision about each.
    var reasons: [ObjectKey: AllocationFailure] = [:]
    /// The Services that wait until it is known which addresses are free.
    private(set) var awaitingProof: Set<ObjectKey> = []
    /// The requests of those of them that have a sharing key and ask for certain addresses.
    private(set) var awaitingSharers: [ObjectKey: Request] = [:]
    /// What was last reported about a Service that did not get what it asks for; the same is not reported again.
    var failures: [ObjectKey: String] = [:]
    var lostOrigins = LostOrigins()
    /// The Services whose status another controller has emptied.
    var emptied: Set<ObjectKey> = []
    /// The Services to look at again, with the time for each.
    private var revisits: [ObjectKey: Instant] = [:]
    private var revisitDue: Instant?

    private var refused = KeyQueue()
    private var refusedUntil: Instant?
    private var refusedBackoff = Backoff(first: .seconds(1), longest: .seconds(300))
    private var pausedUntil: Instant?
    private var pauseBackoff = Backoff(first: .seconds(1), longest: .seconds(300))
    /// When a list of the Services is wanted to learn what became of writes.
    private(set) var listDue: Instant?

    var hasUnsettledWrites: Bool {
        pending.values.contains { entry in
            if case .outdated = entry.phase { false } else { true }
        }
    }

    // MARK: What to look at next

    /// The next Service to decide about; nil where there is none or a pause is on.
    mutating func next(at now: Instant) -> ObjectKey? {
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
            let helped = waiting.popHelped()
            guard !helped.isEmpty else { return nil }
            for key in helped { queue.append(key) }
        }
    }

    /// Writes no status for a while: the server is busy, or does not let us write. A write that fails during the pause
    /// was sent before it, so it counts as the same failure. It prolongs the pause only if the server names a longer
    /// time.
    mutating func pause(for time: Duration?, in turn: inout Turn) {
        if let pausedUntil, turn.now < pausedUntil {
            self.pausedUntil = max(pausedUntil, turn.now.advanced(by: time ?? .zero))
        } else {
            pausedUntil = turn.now.advanced(by: time ?? turn.rng.jittered(pauseBackoff.next(), by: 0.1))
        }
    }

    /// Tries the Service `key` again later: the server has rejected what was written to it.
    mutating func putOff(_ key: ObjectKey, in turn: inout Turn) {
        refused.append(key)
        guard refusedUntil == nil else { return }
        refusedUntil = turn.now.advanced(by: turn.rng.jittered(refusedBackoff.next(), by: 0.1))
    }

    /// Looks at the Service `key` again at `due`.
    mutating func revisit(_ key: ObjectKey, at due: Instant) {
        revisits[key] = due
        revisitDue = .earlier(revisitDue, due)
    }

    /// A write succeeded.
    mutating func succeeded() {
        pauseBackoff.reset()
        if refused.isEmpty { refusedBackoff.reset() }
    }

    /// A decision about the Service `key` begins.
    mutating func reconsider(_ key: ObjectKey) {
        waiting.remove(key)
        swaps.reconsider(key)
        awaitingProof.remove(key)
        if let request = awaitingSharers.removeValue(forKey: key) { waiting.help(sharing: request.sharing.key) }
        reasons[key] = nil
    }

    /// The Service `key` waits until it is known which addresses are free.
    mutating func awaitProof(_ failure: AllocationFailure, for key: ObjectKey, asking request: Request) {
        awaitingProof.insert(key)
        if !request.sharing.key.isEmpty, !request.addresses.isEmpty { awaitingSharers[key] = request }
        reasons[key] = failure
    }

    /// The Service `key` was deleted, or lbd does not serve it any more.
    mutating func forget(_ key: ObjectKey) {
        reconsider(key)
        queue.remove(key)
        refused.remove(key)
        disputes.remove(key)
        failures[key] = nil
        revisits[key] = nil
        emptied.remove(key)
    }

    /// Ends a term as the leader. Writes that are not settled stay known.
    mutating func abandon() {
        queue.removeAll()
        waiting.removeAll()
        swaps = Swaps()
        awaitingProof = []
        awaitingSharers = [:]
        refused.removeAll()
        refusedUntil = nil
        pausedUntil = nil
        listDue = nil
        reasons = [:]
        failures = [:]
        emptied = []
        disputes = Disputes()
        revisits = [:]
        revisitDue = nil
    }

    // MARK: Writes whose outcome is not known

    mutating func wait(for key: ObjectKey, _ phase: Pending.Phase) {
        pending[key]?.phase = phase
        switch phase {
        case .sent: break
        case .unanswered(let until): listDue = .earlier(listDue, until)
        case .outdated(let since): listDue = .earlier(listDue, since.advanced(by: Self.outdatedLimit))
        }
    }

    /// The Services whose writes a list asked for at `sentAt` has settled, ascending.
    func settled(byListSentAt sentAt: Instant) -> [ObjectKey] {
        pending.filter { entry in
            switch entry.value.phase {
            case .sent: false
            case .unanswered(let until): until <= sentAt
            case .outdated(let since): since <= sentAt
            }
        }.keys.sorted()
    }

    /// Plans the next list, if there is still something to learn from one.
    mutating func planList(notBefore earliest: Instant) {
        listDue = nil
        for key in pending.keys {
            guard let phase = pending[key]?.phase else { continue }
            wait(for: key, phase)
        }
        listDue = listDue.map { max($0, earliest) }
    }

    /// When `next` or the next list may have something to offer.
    var nextDeadlines: [Instant] {
        [listDue, pausedUntil, refusedUntil, revisitDue, disputes.dueAt].compactMap { $0 }
    }
}

extension Assignments {
    /// Whatever would have a Service forgotten. Always empty.
    var violations: [String] {
        var violations = waiting.violations
        if !queue.isComplete || !refused.isComplete { violations.append("a Service has no place in its queue") }
        if let first = revisits.values.min(), revisitDue.map({ $0 > first }) ?? true {
            violations.append("a Service is looked at again too late")
        }
        return violations
    }
}
