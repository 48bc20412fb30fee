import Allocation
import Layer2
import Membership
public import Wire

/// The daemon's decisions: which Service gets which address, and which addresses this node announces.
///
/// The parts do the work. Each reads those above it and returns what it wants from the others. This type hands them the
/// events, and runs them in order: see `runDueWork`.
public struct LoadBalancer: Sendable {
    var state: ObservedState
    var api: APIClient
    var store = SavedStateStore()
    var faults = ReportedFaults()
    var nodes: ClusterMembership
    var allocation: AddressController
    var layer2: Layer2Speaker
    var bgp = BGPSpeaker()
    var coverage = ServiceCoverage()
    var resourceStatuses = ResourceStatusWriter()

    private(set) var lastStatus: StatusLine?
    /// When the timer is set to fire.
    var wakeAt: Instant?

    /// The load balancer of one node, before its first event.
    public init(_ settings: Settings) { self.init(settings, timing: LeaseTiming()) }

    /// The same with other lease times, and with planted bugs that a simulation has to find.
    package init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation = []) {
        state = ObservedState(settings, mutations: mutations)
        api = APIClient(settings)
        nodes = ClusterMembership(settings, mutations: mutations)
        allocation = AddressController(settings, timing: timing, mutations: mutations)
        layer2 = Layer2Speaker(settings, mutations: mutations)
    }

    /// Handles one event. Returns what to do about it.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var changes: Set<ViewPart> = []
        return handle(event, at: now, using: &rng, changes: &changes)
    }

    /// The same, and adds to `changes` what the event has changed in the `ClusterView`.
    package mutating func handle(
        _ event: Event, at now: Instant, using rng: inout PRNG, changes: inout Set<ViewPart>
    ) -> [Directive] {
        guard !state.lifecycle.hasEnded, isRelevant(event) else { return [] }
        var turn = Turn(at: now, using: rng)
        let (wasLeader, oldPhase) = (allocation.isLeader, phase)
        // These come first: the process may have been paused while the event waited.
        allocation.stepDownIfRenewalOverdue(in: &turn)
        if let wakeAt { resyncIfPausedTooLong(wakeAt.duration(to: now), in: &turn) }
        var canWait = canDeferWork(after: event, at: now)
        let isRoutine = isRoutineWhileHealthy(event)
        dispatch(event, in: &turn)
        // A routine event that has changed nothing else only moves deadlines.
        if isRoutine, turn.isEmpty, case let deadlines = deadlines, deadlines.allSatisfy({ $0 > now }) {
            setWakeTimer(toEarliestOf: deadlines, in: &turn)
            canWait = true
        }
        if canWait { api.sendQueuedEvents(in: &turn) } else if !state.lifecycle.hasEnded { runDueWork(in: &turn) }
        if wasLeader, !allocation.isLeader, !state.lifecycle.isLeaving { allocation.clearLeaderState(in: &turn) }
        if !canWait, !state.lifecycle.hasEnded { emitStatusAndSetWakeTimer(in: &turn) }
        if allocation.isLeader != wasLeader { changes.insert(.leadership) }
        if phase != oldPhase { changes.insert(.phase) }
        changes.formUnion(turn.changes)
        rng = turn.rng
        return turn.directives
    }

    /// What makes up `ViewPart.phase`: the lifecycle's, and whether the view is current, refused or outdated.
    private var phase: (DaemonPhase, Bool, Bool, Bool) {
        let (isRefused, isOutdated) = (state.cluster.areEndpointsRefused, nodes.freshness.isOutdated)
        return (state.lifecycle.phase, nodes.isViewCurrent(state), isRefused || isOutdated, isOutdated)
    }

    /// Lets each part do what is due, or what the event has marked.
    private mutating func runDueWork(in turn: inout Turn) {
        if layer2.updateOwnShareOffer(state, allocation) { gossipAttributesAndMarkAddresses(in: &turn) }
        layer2.defendSharesAndReportRefusals(state.cluster, in: &turn)
        advanceStartup(in: &turn)
        updateEligibleNodes(in: &turn)
        api.logDueProblems(in: &turn)

        runLeaderElectionAndAllocation(in: &turn)

        if nodes.updateOwnHealth(state, in: &turn) { gossipAttributesAndMarkAddresses(in: &turn) }
        probeIsolationAndGateTakeover(in: &turn)
        layer2.startReplyCheckIfDue(state, nodes, allocation, in: &turn)
        nodes.expireUnjoinedPeers(in: &turn)
        // The steps above may have changed this node's attributes.
        updateEligibleNodes(in: &turn)

        advanceResyncAndStartupHolds(in: &turn)
        layer2.expireConflictsAndReprobe(state.networks, in: &turn)
        layer2.sendDueReleasesAndSyncReplies(in: &turn)
        reconcileMarkedAddresses(in: &turn)
        layer2.sendQueuedConnectionFetches(nodes, in: &turn)
        layer2.offerAffinityFailbacks(state, nodes, allocation, in: &turn)
        allocation.startDueConflictProbes(state, in: &turn)
        bgp.sendRoutesIfReady(state, nodes, allocation, in: &turn)

        let attributes = publishAttributesToGossip(in: &turn)
        nodes.setAttributesForOwnLease(attributes, state, in: &turn)
        nodes.setGossipTimingAndIdleHeartbeats(state, in: &turn)
        layer2.updateHeartbeatInterfaces(state, nodes, in: &turn)
        layer2.publishOwnerRecords(in: &turn)
        layer2.reportOwnerChanges(state, nodes, allocation, in: &turn)
        if let outages = coverage.drainOutagesToReport(state, nodes, allocation, at: turn.now) {
            reporter.recordNotAnnouncedEvents(for: outages, in: &turn)
        }
        layer2.updateConflictWatchInterfaces(state, allocation, in: &turn)

        nodes.writeOwnLeaseIfDue(through: &api.outbox, in: &turn)
        if resourceStatuses.writePoolOrYieldToServices(state, allocation, through: &api.outbox, in: &turn) {
            resourceStatuses.writeServiceStatuses(from: reporter, through: &api.outbox, in: &turn)
        }
        api.sendQueuedEvents(in: &turn)
        store.writeIfDue(in: &turn)
        advanceShutdown(in: &turn)
    }

    /// Reports a new status line, and sets the timer to the next deadline of any part.
    private mutating func emitStatusAndSetWakeTimer(in turn: inout Turn) {
        let status = StatusLine.summarizingDaemon(
            state, api, nodes, allocation, layer2, bgp, unservedCount: coverage.unserved.count)
        if status != lastStatus {
            lastStatus = status
            turn.emit(.status(status.text))
        }
        setWakeTimer(toEarliestOf: deadlines, in: &turn)
    }

    /// The times at which some part has something to do.
    private var deadlines: [Instant] {
        [
            state.nextDeadlines, api.nextDeadlines, nodes.nextDeadlines, allocation.nextDeadlines(state, api.outbox),
            layer2.nextDeadlines, [store.nextDeadline, coverage.unserved.reviewDue, resourceStatuses.nextDeadline],
        ].joined().compactMap { $0 }
    }

    private mutating func setWakeTimer(toEarliestOf deadlines: [Instant], in turn: inout Turn) {
        var next: Instant?
        // What is overdue and still undone waits for an event, not for time.
        for deadline in deadlines where deadline > turn.now { next = .earlier(next, deadline) }
        guard next != wakeAt else { return }
        wakeAt = next
        if let next { turn.emit(.wake(at: next)) }
    }
}
