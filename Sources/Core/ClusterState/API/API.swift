import KubeWatch
import Wire

/// Tracks the writes in flight to the API server, whether the server is reachable, and what it refuses.
package struct API: Sendable {
    package var outbox = Outbox()
    private var gossipSecret: GossipSecret
    package private(set) var featureLeases: FeatureLeases
    private var events = EventQueue()
    private var reachability = ServerReachability()
    private var start = ServerStart.steady
    private var refusals: Refusals
    private var conflicts = LeaseConflicts()

    package init(_ settings: Settings) {
        gossipSecret = GossipSecret(settings.gossipSecret)
        featureLeases = FeatureLeases(namespace: settings.leaseNamespace)
        refusals = Refusals(settings)
    }

    // MARK: The watches

    /// Updates the server's health, the gossip Secret and the features' Leases after `cluster` has got `change`.
    package mutating func apply(_ change: Change, _ cluster: Cluster, in turn: inout Turn) {
        switch change {
        case .upserted(.lease(let lease)): featureLeases.observe(lease, at: lease.metadata.key, in: &turn)
        case .deleted(.lease, let key): featureLeases.observe(nil, at: key, in: &turn)
        case .upserted(.secret): gossipSecret.appeared()
        case .deleted(.secret, _): gossipSecret.vanished(at: turn.now)
        case .synced(let kind): synced(kind, isAnswered: cluster.isAnswered, in: &turn)
        case .interrupted(let kind, let reason): interrupted(kind, reason, at: turn.now)
        case .forbidden(let kind, let message): forbidden(kind, message, isAnswered: cluster.isAnswered, in: &turn)
        case .upserted, .deleted: break
        }
    }

    /// Handles a complete list of `kind`. `isAnswered` says whether the server has responded for every needed kind.
    mutating func synced(_ kind: Kind, isAnswered: Bool, in turn: inout Turn) {
        if kind == .secret { gossipSecret.synced(at: turn.now) }
        refusals.synced(kind, at: turn.now)
        if isAnswered { answered(in: &turn) }
    }

    private mutating func answered(in turn: inout Turn) {
        start.answered()
        reachability.restored(in: &turn)
    }

    /// Handles a broken watch on `kind`.
    mutating func interrupted(_ kind: Kind, _ reason: String, at now: Instant) {
        guard Cluster.neededKinds.contains(kind) else { return }
        let isRefusal = Change.interrupted(kind, reason: reason).isRefusal
        if isRefusal { start.refused(at: now) } else { start.unanswered(at: now) }
        reachability.broken(reason, isRefusal: isRefusal, at: now)
    }

    /// Handles a refusal to let this daemon read `kind`, which also shows that the server is reachable.
    mutating func forbidden(_ kind: Kind, _ message: String, isAnswered: Bool, in turn: inout Turn) {
        start.refused(at: turn.now)
        if isAnswered { answered(in: &turn) }
        // lbd can do without routes.
        if !kind.isRoute { refusals.forbidden(kind, message, at: turn.now) }
    }

    /// Whether the server keeps refusing to let this daemon read `kind`.
    package func refuses(_ kind: Kind, at now: Instant) -> Bool { refusals.hasLasted(kind, at: now) }

    /// Whether the server is probably starting, so that its refusals mean nothing yet.
    var isStarting: Bool { start.deadline != nil }

    // MARK: The writes

    /// Handles the outcome of a write. Returns the write; nil if it was not in flight.
    package mutating func finish(_ id: WriteID, _ outcome: Outcome, in turn: inout Turn) -> Outbox.Sent? {
        guard let sent = outbox.finish(id) else { return nil }
        let isRefused = if case .forbidden = outcome { true } else { false }
        if isRefused, reachability.isBroken { start.refused(at: turn.now) }
        // A rare write may not be tried again for days, and its refusal would stay in the status.
        if !isRefused || !isStarting { refusals.note(sent.errand, outcome, at: turn.now) }
        switch (sent.errand, sent.write) {
        case (.controllerLease, _), (.nodeLease, _): conflicts.note(outcome, through: &outbox, in: &turn)
        case (.event, .event(let event)): events.finished(event, outcome, in: &turn)
        case (.secret, _): gossipSecret.finished(outcome, at: turn.now)
        default: break
        }
        return sent
    }

    /// Writes a feature's Lease. That fails if another node has written meanwhile.
    package mutating func store(_ text: String, inLease name: String, in turn: inout Turn) {
        outbox.send(featureLeases.write(text, to: name), for: .feature, in: &turn)
    }

    /// Creates the Secret with the gossip's key if it is missing. Only the leader may call this.
    package mutating func createGossipSecretIfDue(in turn: inout Turn) { gossipSecret.create(through: &outbox, in: &turn) }

    /// Sends the Kubernetes Events that may leave now.
    package mutating func sendEvents(in turn: inout Turn) { events.flush(through: &outbox, in: &turn) }

    // MARK: Reporting

    /// Logs an unreachable server and refusals once they have lasted long enough. A daemon that `isEnding` logs every
    /// refusal, unless the server is starting.
    package mutating func tell(isEnding: Bool = false, in turn: inout Turn) {
        start.expire(isRefused: reachability.isRefusal, isBroken: reachability.isBroken, at: turn.now)
        if !isEnding { reachability.act(isStarting: isStarting, in: &turn) }
        if let deadline = start.deadline { return refusals.postpone(until: deadline, at: turn.now) }
        refusals.act(isEnding: isEnding, in: &turn)
    }

    /// When a message, an Event or the Secret may be due.
    package var nextDeadlines: [Instant?] {
        [reachability.nextDeadline, refusals.nextDeadline, start.deadline, events.nextDeadline, gossipSecret.nextDeadline]
    }

    /// The messages of the current refusals.
    package var refused: [String] { refusals.problems }

    /// The status line's problem with reaching the server; nil if there is none. `isWaiting` says that lists are
    /// missing, which is reported only if nothing is refused.
    package func silence(isWaiting: Bool) -> String? {
        if isStarting, refusals.isPending, !reachability.isBroken {
            return "the API server refuses access: \(Remedy.patience)"
        }
        return reachability.problem(isWaiting: isWaiting && refused.isEmpty, isStarting: isStarting)
    }
}
