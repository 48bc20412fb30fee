import Reporting
import Wire

/// Decides when this node talks to the router, and reports the results. One `Round` runs at a time.
///
/// The Lease has an entry for each forward from before its first request until it is removed or has expired. Meanwhile
/// the leader gives its target to no other Service.
struct ForwardScheduler {
    /// How long a forward stays while no node announces its address, so that it outlasts the restart of a pod.
    static let graceTime = Duration.seconds(60)
    /// The least time between two renewals. RFC 6887 section 11.2.1 demands 4 s.
    static let shortestPause = Duration.seconds(5)

    enum Event {
        /// The situation may have changed, or the time of `wake` has come.
        case look
        /// The router has announced a restart or a new external address.
        case routerChanged
        case finished(Round.Result)
    }

    /// What the journal and a Kubernetes Event say. The raw value is the Event's reason.
    enum News: String {
        case opened = "PortForwarded"
        case removed = "PortForwardRemoved"
        case failed = "PortForwardFailed"
    }

    enum Directive: Equatable {
        case run(Round)
        /// Write the Lease.
        case store(String)
        /// Have the Services listed anew.
        case listServices
        /// Save this for a start without the API server, and for `lbd cleanup`.
        case save(SavedForwards)
        case tell(News, service: String, String)
        /// The last failure that was told is over.
        case dismiss(String)
        case wake(at: Instant)
    }

    private(set) var ledger: Ledger
    private var duties: [IPAddress: Duty] = [:]
    private var running: Round?
    /// The forwards that were closing when the Lease was deleted. They get one more round, and are then forgotten.
    private var abandoned: Set<Forward> = []
    private var expiry = Expiry()
    private var listRequestedAt: Instant?
    private var saved: SavedForwards
    private var told: Set<Wishes.Problem> = []
    private var lastFailure: String?

    init(node: String, saved: SavedForwards = SavedForwards()) {
        ledger = Ledger(node: node, saved: saved.entries)
        self.saved = saved
    }

    /// Whether this node is responsible for no address.
    var isIdle: Bool { duties.isEmpty }

    mutating func handle(_ event: Event, in situation: Situation, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        if situation.sources != nil { adoptLease(in: situation) }
        ledger.yield(where: situation.isOthers)
        switch event {
        case .look: break
        case .routerChanged:
            for (address, duty) in duties where duty.terms.isAnnounced {
                duties[address]?.hasten(to: duty.ranAt?.advanced(by: Self.shortestPause) ?? now)
            }
        case .finished(let result):
            if let round = running.take() { directives += finish(round, with: result, in: situation, at: now) }
        }
        let wishes = situation.wishes(ledger)
        if situation.sources != nil { prune(wishes, in: situation, at: now) }
        let wanted = situation.isAllowed ? wishes.forwards : []
        abandoned.subtract(wanted)
        assignDuties(wanted, in: situation, at: now)
        if situation.sources != nil { directives += publish(wishes, in: situation, at: now) }
        for case .tell(.failed, _, let text) in directives { lastFailure = text }
        if let text = lastFailure, !situation.status(ledger).contains(where: { $0.sentence == text }) {
            directives.append(.dismiss(text))
            lastFailure = nil
        }
        if running == nil { directives += startRound(in: situation, at: now) }
        let due = running == nil ? duties.values.flatMap { [$0.dueAt, $0.serverDeadline] } : []
        let safe = duties.values.flatMap(\.terms.wanted).map(situation.safeFrom)
        let deadlines = (due + safe + [ledger.retryAt]).compactMap { $0 } + expiry.deadlines
        if let next = deadlines.filter({ $0 > now }).min() { directives.append(.wake(at: next)) }
        return directives
    }

    /// Updates the ledger. By deleting the Lease, the user gives up the forwards that the status shows as closing.
    private mutating func adoptLease(in situation: Situation) {
        let isDeleted = situation.lease == nil && ledger.lease != nil
        if isDeleted {
            let (wishes, entries) = (situation.wishes(ledger), ledger.entries)
            abandoned = Set(entries.filter { situation.isEnding($0, wishes, entries) }.map(\.forward))
        }
        ledger.adopt(situation.lease, renewed: Set(duties.values.flatMap(\.terms.recorded.keys)))
        guard isDeleted, let running else { return }
        // Their last round is under way. To restore them would take the address from a Service that has waited for it.
        for entry in running.previous where abandoned.contains(entry.forward) { ledger[entry.forward] = nil }
    }

    /// Ends the entries that have expired, and deletes those that keep nothing. The leader does that for all nodes.
    private mutating func prune(_ wishes: Wishes, in situation: Situation, at now: Instant) {
        let entries = ledger.entries
        // Without the API server, a node that has not heard of the end may still renew them.
        let ending = situation.confirmedAt == nil ? [] : entries.filter { situation.isEnding($0, wishes, entries) }
        expiry.setExpiring(ending, at: now)
        for entry in entries {
            let (forward, isOwn) = (entry.forward, situation.isResponsible(for: entry.address, entries))
            guard isOwn || situation.isLeader, !entry.mayExist || expiry.isOver(forward, at: now) else { continue }
            if isOwn && !situation.isAllowed || !wishes.needs(forward, among: entries) {
                ledger[forward] = nil
            } else if entry.mayExist {
                ledger[forward] = .blank(forward, node: situation.node)
            }
        }
    }

    private mutating func assignDuties(_ forwards: [Forward], in situation: Situation, at now: Instant) {
        let entries = ledger.entries
        let existing = entries.filter(\.mayExist).map(\.forward)
        let own = Set(forwards.map(\.target.address)).filter(situation.announced.contains)
            .union(existing.map(\.target.address)).filter { situation.isResponsible(for: $0, entries) }
        duties = duties.filter { own.contains($0.key) }
        for address in own {
            let wanted = forwards.filter { $0.target.address == address }
            var terms = Duty.Terms(wanted: wanted, isAnnounced: situation.announced.contains(address))
            if terms.isAnnounced {
                for forward in wanted
                where ledger[forward]?.method != nil || situation.safeFrom(forward).map({ $0 <= now }) == true {
                    terms.recorded[forward] = ledger.recorded(forward)
                }
                terms.isBlocked = existing.contains {
                    $0.target.address != address && wanted.contains(where: $0.collides)
                }
            }
            guard duties[address]?.terms != terms else { continue }
            let mayWait = existing.allSatisfy { $0.target.address != address || wanted.contains($0) }
            let pause = !terms.isAnnounced ? Self.graceTime : terms.isBlocked ? Self.shortestPause : .zero
            duties[address] = Duty(
                terms: terms, since: now, steadySince: now, dueAt: mayWait ? now.advanced(by: pause) : now)
        }
    }

    /// Starts the round that has been due for longest, of those that need not wait for a list of the Services.
    private mutating func startRound(in situation: Situation, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        let due = duties.filter { $0.value.dueAt ?? now <= now }
        for (address, var duty) in due.sorted(by: { ($0.1.dueAt ?? now, $0.0) < ($1.1.dueAt ?? now, $1.0) }) {
            defer { duties[address] = duty }
            let isVerified = duty.isVerified(in: situation, at: now)
            duty.unverifiedSince = isVerified ? nil : duty.unverifiedSince ?? now
            let isListing = listRequestedAt.map { duty.since <= $0 && $0 > situation.listedAt ?? .zero } ?? false
            if !isVerified, !isListing, directives.isEmpty {
                listRequestedAt = now
                directives.append(.listServices)
            }
            guard duty.serverDeadline ?? now <= now else { continue }
            (duty.dueAt, duty.ranAt) = (nil, now)
            let round = round(for: duty.terms, at: address, isVerified: isVerified, in: situation, at: now)
            running = round
            return directives + [.run(round)]
        }
        return directives
    }

    private func round(
        for terms: Duty.Terms, at address: IPAddress, isVerified: Bool, in situation: Situation, at now: Instant
    ) -> Round {
        let entries = ledger.entries
        // No entry is ever dropped to make room.
        let wanted = terms.wanted.filter { terms.isAnnounced && (ledger[$0] != nil || entries.count < Entry.limit) }
        // UPnP removes a pinhole by requesting it again for some seconds, so the attempts end before the entry does.
        let previous = entries.filter {
            $0.address == address && (wanted.contains($0.forward) || !expiry.hasLapsed($0.forward, at: now))
        }
        // Other nodes count the forwards of an outdated one down.
        let recorded = terms.recorded.filter { isVerified || !situation.isOutdated && ledger[$0.key]?.method != nil }
        return Round(
            node: situation.node, address: address, isAnnounced: terms.isAnnounced, wanted: wanted, previous: previous,
            recorded: recorded)
    }

    private mutating func finish(_ round: Round, with result: Round.Result, in situation: Situation, at now: Instant)
        -> [Directive]
    {
        var directives: [Directive] = []
        var isComplete = result.isComplete
        for var entry in result.wanted + result.unremoved + result.removed.map({ .blank($0, node: round.node) }) {
            let (forward, old) = (entry.forward, ledger[entry.forward])
            if abandoned.remove(forward) != nil, entry.isClosing == true || entry.mayExist && entry.isUnanswered {
                ledger[forward] = nil
                continue
            }
            if old?.method != entry.method || !result.isComplete { duties[round.address]?.steadySince = now }
            // What other protocols may have made has expired by now, so they need not confirm the removal.
            if let steadySince = duties[round.address]?.steadySince, let lifetime = entry.lifetime,
                steadySince.duration(to: now) > lifetime + Expiry.margin
            {
                entry.asked = entry.method.map { [$0] }
            }
            if entry.mayExist { entry.lease = situation.dhcpLease(of: forward) ?? entry.lease }
            // If the address has moved, so have the router's replies, and the new owner asks again.
            if !situation.isOthers(round.address), old == round.previous.first(where: { $0.forward == forward }) {
                ledger[forward] = entry
                directives += Self.news(from: old, to: entry, in: situation)
            } else {
                isComplete = false
                // The request may have reached the router after another node's removal.
                if result.requested.contains(forward), old?.mayExist != true { ledger[forward] = entry }
            }
        }
        guard var duty = duties[round.address] else { return directives }
        if isComplete { duty.backoff.reset() }
        let pause = isComplete ? result.renewAfter : min(duty.backoff.next(), result.renewAfter)
        duty.hasten(to: now.advanced(by: max(pause, Self.shortestPause)))
        duties[round.address] = duty
        return directives
    }

    private mutating func publish(_ wishes: Wishes, in situation: Situation, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        if situation.isLeader, situation.isAllowed {
            directives = wishes.problems.filter { !told.contains($0) }.map { Self.statusDirective(for: $0.status) }
            told = Set(wishes.problems)
        }
        if let text = ledger.beginWriteIfDue(at: now) { directives.append(.store(text)) }
        let current = SavedForwards(ledger.entries, wanted: wishes.forwards)
        if current != saved {
            saved = current
            directives.append(.save(current))
        }
        return directives
    }

    private static func news(from old: Entry?, to new: Entry, in situation: Situation) -> [Directive] {
        if new.isClosing == true {
            return new.isPermanent && old?.isClosing != true
                ? [statusDirective(for: new.closingStatus(in: situation.lease))] : []
        }
        guard new.problem == Entry.unasked else {
            return new.status == old?.status ? [] : [statusDirective(for: new.status)]
        }
        let isRemoved = old?.method != nil && !new.mayExist
        return isRemoved ? [.tell(.removed, service: new.forward.service, new.forward.removalText)] : []
    }

    private static func statusDirective(for status: NodeStatus.Forward) -> Directive {
        let isOpen = status.state == NodeStatus.Forward.State.open.rawValue
        return .tell(isOpen ? .opened : .failed, service: status.service, status.sentence)
    }
}
