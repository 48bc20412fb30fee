import KubeWatch
import Wire

/// How this daemon gets on with the API server: the writes under way, whether the server answers, and what it refuses.
struct API {
    var outbox = Outbox()
    var resourceStatuses = ResourceStatuses()
    var gossipSecret: GossipSecret
    var featureLeases: FeatureLeases
    private var events = EventQueue()
    private var reachability = ServerReachability()
    private var start = ServerStart.steady
    private var refusals: Refusals
    private var conflicts = LeaseConflicts()

    init(_ settings: Settings) {
        gossipSecret = GossipSecret(settings.gossipSecret)
        featureLeases = FeatureLeases(namespace: settings.leaseNamespace)
        refusals = Refusals(settings)
    }

    // MARK: The watches

    /// All of `kind` is known. `isAnswered` says whether the server answers for every kind that is needed.
    mutating func synced(_ kind: Kind, isAnswered: Bool, in turn: inout Turn) {
        if kind == .secret { gossipSecret.synced(at: turn.now) }
        // All Services are compared with what is there now.
        if Kind.announcements.contains(kind) { resourceStatuses.end() }
        refusals.synced(kind, at: turn.now)
        if isAnswered { answered(in: &turn) }
    }

    private mutating func answered(in turn: inout Turn) {
        start.answered()
        reachability.restored(in: &turn)
    }

    /// The watch on `kind` has broken.
    mutating func interrupted(_ kind: Kind, _ reason: String, at now: Instant) {
        guard Cluster.neededKinds.contains(kind) else { return }
        let isRefusal = Change.interrupted(kind, reason: reason).isRefusal
        if isRefusal { start.refused(at: now) } else { start.unanswered(at: now) }
        reachability.broken(reason, isRefusal: isRefusal, at: now)
    }

    /// The server does not let this daemon read `kind`, which is an answer too.
    mutating func forbidden(_ kind: Kind, _ message: String, isAnswered: Bool, in turn: inout Turn) {
        start.refused(at: turn.now)
        if isAnswered { answered(in: &turn) }
        // lbd can do without routes.
        if !kind.isRoute { refusals.forbidden(kind, message, at: turn.now) }
    }

    /// Whether the server keeps refusing to let this daemon read `kind`.
    func refuses(_ kind: Kind, at now: Instant) -> Bool { refusals.hasLasted(kind, at: now) }

    /// Whether the server is probably starting, so that its refusals mean nothing yet.
    var isStarting: Bool { start.deadline != nil }

    // MARK: The writes

    /// Takes how a write has ended. Returns the write; nil for one that is not under way.
    mutating func finish(_ id: WriteID, _ outcome: Outcome, in turn: inout Turn) -> Outbox.Sent? {
        guard let sent = outbox.finish(id) else { return nil }
        let isRefused = if case .forbidden = outcome { true } else { false }
        if isRefused, reachability.isBroken { start.refused(at: turn.now) }
        // A rare write may not be tried again for days, and its refusal would stay in the status.
        if !isRefused || !isStarting { refusals.note(sent.errand, outcome, at: turn.now) }
        switch (sent.errand, sent.write) {
        case (.controllerLease, _), (.nodeLease, _): conflicts.note(outcome, through: &outbox, in: &turn)
        case (.event, .event(let event)): events.finished(event, outcome, in: &turn)
        case (.secret, _): gossipSecret.finished(outcome, at: turn.now)
        case (.resourceStatus(of: let service), _): resourceStatuses.finished(service, outcome, at: turn.now)
        default: break
        }
        return sent
    }

    /// Writes a feature's Lease. That fails if another node has written meanwhile.
    mutating func store(_ text: String, inLease name: String, in turn: inout Turn) {
        outbox.send(featureLeases.write(text, to: name), for: .feature, in: &turn)
    }

    /// Sends the Kubernetes Events that may leave now.
    mutating func sendEvents(in turn: inout Turn) { events.flush(through: &outbox, in: &turn) }

    /// When `sendEvents` may have something to do.
    var eventsDue: Instant? { events.nextDeadline }

    // MARK: What is told

    /// Reports what has lasted: that the server does not answer, and what it refuses. A daemon that `isEnding` reports
    /// every refusal, unless the server is starting.
    mutating func tell(isEnding: Bool = false, in turn: inout Turn) {
        start.expire(isRefused: reachability.isRefusal, isBroken: reachability.isBroken, at: turn.now)
        if !isEnding { reachability.act(isStarting: isStarting, in: &turn) }
        if let deadline = start.deadline { return refusals.postpone(until: deadline, at: turn.now) }
        refusals.act(isEnding: isEnding, in: &turn)
    }

    /// When `tell` may have something to do.
    var nextDeadlines: [Instant?] { [reachability.nextDeadline, refusals.nextDeadline, start.deadline] }

    /// What is refused at present.
    var refused: [String] { refusals.problems }

    /// Why the server is not heard; nil if it is. While lists are missing, this daemon `isWaiting`, unless something is
    /// refused.
    func silence(isWaiting: Bool) -> String? {
        if isStarting, refusals.isPending, !reachability.isBroken {
            return "the API server refuses access: \(Remedy.patience)"
        }
        return reachability.problem(isWaiting: isWaiting && refused.isEmpty, isStarting: isStarting)
    }
}
