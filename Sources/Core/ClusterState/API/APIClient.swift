import KubeWatch
import Wire

/// Tracks the writes in flight to the API server, whether the server is reachable, and what it refuses.
package struct APIClient: Sendable {
    package var outbox = Outbox()
    private var gossipSecret: GossipSecret
    package private(set) var featureLeases: FeatureLeases
    private var events = KubernetesEventQueue()
    private var reachability = ServerReachability()
    private var serverStartup = APIServerStartup.steady
    private var refusals: APIRefusals
    private var leaseConflicts = LeaseConflictCounter()

    package init(_ settings: Settings) {
        gossipSecret = GossipSecret(settings.gossipSecret)
        featureLeases = FeatureLeases(namespace: settings.leaseNamespace)
        refusals = APIRefusals(settings)
    }

    // MARK: The watches

    /// Updates the server's health, the gossip Secret and the features' Leases after `cluster` has got `change`.
    package mutating func applyWatchChange(_ change: Change, _ cluster: Cluster, in turn: inout Turn) {
        switch change {
        case .upserted(.lease(let lease)): featureLeases.updateCachedLease(lease, at: lease.metadata.key, in: &turn)
        case .deleted(.lease, let key): featureLeases.updateCachedLease(nil, at: key, in: &turn)
        case .upserted(.secret): gossipSecret.markPresent()
        case .deleted(.secret, _): gossipSecret.scheduleRecreation(at: turn.now)
        case .synced(let kind):
            recordSuccessfulList(of: kind, haveAllResponded: cluster.areNeededKindsAnswered, in: &turn)
        case .interrupted(let kind, let reason): recordWatchFailure(of: kind, reason: reason, at: turn.now)
        case .forbidden(let kind, let message):
            recordReadForbidden(kind, message: message, haveAllResponded: cluster.areNeededKindsAnswered, in: &turn)
        case .upserted, .deleted: break
        }
    }

    /// Handles a complete list of `kind`. `isAnswered` says whether the server has responded for every needed kind.
    mutating func recordSuccessfulList(of kind: Kind, haveAllResponded isAnswered: Bool, in turn: inout Turn) {
        if kind == .secret { gossipSecret.scheduleCreationIfMissing(at: turn.now) }
        refusals.clearReadRefusal(of: kind, at: turn.now)
        if isAnswered { markServerReachable(in: &turn) }
    }

    private mutating func markServerReachable(in turn: inout Turn) {
        serverStartup.recordSuccess()
        reachability.markReachable(in: &turn)
    }

    /// Handles a broken watch on `kind`.
    mutating func recordWatchFailure(of kind: Kind, reason: String, at now: Instant) {
        guard Cluster.neededKinds.contains(kind) else { return }
        let isRefusal = Change.interrupted(kind, reason: reason).isRefusal
        if isRefusal { serverStartup.recordRefusal(at: now) } else { serverStartup.recordUnreachable(at: now) }
        reachability.recordWatchFailure(reason, isRefusal: isRefusal, at: now)
    }

    /// Handles a refusal to let this daemon read `kind`, which also shows that the server is reachable.
    mutating func recordReadForbidden(
        _ kind: Kind, message: String, haveAllResponded isAnswered: Bool, in turn: inout Turn
    ) {
        serverStartup.recordRefusal(at: turn.now)
        if isAnswered { markServerReachable(in: &turn) }
        // lbd can do without routes.
        if !kind.isRoute { refusals.recordReadForbidden(kind, message: message, at: turn.now) }
    }

    /// Whether the server keeps refusing to let this daemon read `kind`.
    func isReadPersistentlyRefused(_ kind: Kind, at now: Instant) -> Bool {
        refusals.hasOutlastedGracePeriod(kind, at: now)
    }

    /// Whether the lists are complete enough to serve. The mirror replaces the ConfigMap, and the gossip the Leases,
    /// once the server's refusal has lasted: a server that has just started refuses for a moment.
    package func hasNeededLists(_ state: ObservedState, hasMirror: Bool, at now: Instant) -> Bool {
        let mayDoWithout = hasMirror && !state.mutations.contains(.needsConfigMap)
        return !state.settings.hasCluster
            || Cluster.neededKinds.allSatisfy { kind in
                state.cluster.isListed(kind)
                    || mayDoWithout && !Cluster.essentialKinds.contains(kind)
                        && isReadPersistentlyRefused(kind, at: now)
            }
    }

    /// Whether the server is probably starting, so that its refusals mean nothing yet.
    var isServerStarting: Bool { serverStartup.deadline != nil }

    // MARK: The writes

    /// Handles the outcome of a write. Returns the write; nil if it was not in flight.
    package mutating func completeInFlightWrite(_ id: WriteID, _ outcome: Outcome, in turn: inout Turn) -> Outbox
        .InFlightWrite?
    {
        guard let sent = outbox.removeInFlightWrite(id) else { return nil }
        let isRefused = if case .forbidden = outcome { true } else { false }
        if isRefused, reachability.isBroken { serverStartup.recordRefusal(at: turn.now) }
        // A rare write may not be tried again for days, and its refusal would stay in the status.
        if !isRefused || !isServerStarting { refusals.recordOrClearWriteRefusal(sent.purpose, outcome, at: turn.now) }
        switch (sent.purpose, sent.write) {
        case (.controllerLease, _), (.nodeLease, _):
            leaseConflicts.countAndRelistAtLimit(outcome, through: &outbox, in: &turn)
        case (.event, .event(let event)): events.requeueOnceIfServerBusy(event, outcome, in: &turn)
        case (.secret, _): gossipSecret.endWriteAndScheduleRetry(at: turn.now)
        default: break
        }
        return sent
    }

    /// Writes a feature's Lease. That fails if another node has written meanwhile.
    package mutating func writeFeatureLease(_ text: String, named name: String, in turn: inout Turn) {
        outbox.send(featureLeases.makeWriteRequest(storing: text, in: name), for: .featureLease, in: &turn)
    }

    /// Creates the Secret with the gossip's key if it is missing. Only the leader may call this.
    package mutating func createGossipSecretIfDue(in turn: inout Turn) {
        gossipSecret.createIfDue(through: &outbox, in: &turn)
    }

    /// Sends the Kubernetes Events that may leave now.
    package mutating func sendQueuedEvents(in turn: inout Turn) {
        events.enqueueAndSendDueEvents(through: &outbox, in: &turn)
    }

    // MARK: Reporting

    /// Logs an unreachable server and refusals once they have lasted long enough. A daemon that `isEnding` logs every
    /// refusal, unless the server is starting.
    package mutating func logDueProblems(isEnding: Bool = false, in turn: inout Turn) {
        serverStartup.endStartupIfOverdue(
            isRefused: reachability.isRefusal, isBroken: reachability.isBroken, at: turn.now)
        if !isEnding { reachability.logUnreachableIfDue(isStarting: isServerStarting, in: &turn) }
        if let deadline = serverStartup.deadline { return refusals.postponeReports(until: deadline, at: turn.now) }
        refusals.logDueRefusals(isEnding: isEnding, in: &turn)
    }

    /// When a message, an Event or the Secret may be due.
    package var nextDeadlines: [Instant?] {
        [
            reachability.nextDeadline, refusals.nextDeadline, serverStartup.deadline, events.nextDeadline,
            gossipSecret.nextDeadline,
        ]
    }

    /// The messages of the current refusals.
    package var refusalMessages: [String] { refusals.problems }

    /// Why a watch is broken; nil if none is.
    package var watchError: String? { reachability.reason }

    /// The status line's problem with reaching the server; nil if there is none. `isWaiting` says that lists are
    /// missing, which is reported only if nothing is refused.
    package func connectionProblem(isWaiting: Bool) -> String? {
        if isServerStarting, refusals.hasUnreported, !reachability.isBroken {
            return "the API server refuses access: \(Remedy.patience)"
        }
        return reachability.statusProblem(isWaiting: isWaiting && refusalMessages.isEmpty, isStarting: isServerStarting)
    }
}
