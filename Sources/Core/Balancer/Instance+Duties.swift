import KubeWatch
import Wire

/// Something that the Balancer does by itself, as soon as it is due.
private struct Duty: Sendable {
    /// Does what is due.
    let act: @Sendable (inout Instance, inout Turn) -> Void
    /// When it may have something to do although nothing happens until then.
    let deadlines: @Sendable (Instance) -> [Instant?]

    init(
        _ act: @escaping @Sendable (inout Instance, inout Turn) -> Void,
        at deadlines: @escaping @Sendable (Instance) -> [Instant?] = { _ in [] }
    ) {
        self.act = act
        self.deadlines = deadlines
    }
}

/// What every event is followed by. One list says what is done and when the next timer is needed for it, so that no
/// deadline is forgotten.
extension Instance {
    /// In the order in which they are done.
    private static let duties: [Duty] = [
        Duty({ $0.tendShares(in: &$1) }, at: { $0.announcer.shares.nextDeadlines }),
        Duty({ $0.judgeName(in: &$1) }, at: { [$0.nodes.namesake.limit] }),
        Duty({ $0.considerOfflineStart(in: &$1) }, at: { [$0.knowledge.serverDeadline] }),
        Duty({ $0.elect(in: &$1) }, at: { [$0.nodes.live.reviewDue, $0.nodes.hosts.nextDeadline] }),
        Duty({ $0.api.tell(in: &$1) }, at: { $0.api.nextDeadlines }),
        Duty({ $0.lead(in: &$1) }, at: { $0.allocator.leadership.nextDeadlines }),
        Duty({ $0.takeOverResources(in: &$1) }),
        Duty({ $0.clearOrphans(in: &$1) }, at: { [$0.pools.orphansDue] }),
        Duty({ $0.lookAround(in: &$1) }, at: { [$0.survey.dueAt] }),
        Duty({ $0.keepLeases(in: &$1) }, at: { $0.allocator.dhcpLeases.nextDeadlines }),
        Duty({ $0.allocate(in: &$1) }, at: { $0.allocator.nextDeadlines(with: $0.api.outbox) }),
        Duty({ $0.tellPools(in: &$1) }, at: { [$0.pools.unadvertised.nextDeadline] }),
        Duty({ $0.createSecret(in: &$1) }, at: { [$0.api.gossipSecret.nextDeadline] }),
        Duty({ $0.judgeFitness(in: &$1) }, at: { [$0.nodes.dataPath.nextDeadline, $0.nodes.freshness.nextDeadline] }),
        Duty(
            { $0.askGateways(in: &$1) }, at: { [$0.nodes.isolation.nextDeadline, $0.nodes.silentNodes.nextDeadline] }),
        Duty({ $0.inspect(in: &$1) }, at: { [$0.ownership.inspection.dueAt] }),
        Duty(
            { if $0.nodes.gossip.forgetStrangers(at: $1.now) { $1.markNodes() } },
            at: { [$0.nodes.gossip.nextDeadline] }),
        // The steps above may have changed what this node tells the others, so elect again.
        Duty({ $0.elect(in: &$1) }),
        Duty({ $0.recheck(in: &$1) }, at: { [$0.ownership.synchronization.dueAt, $0.ownership.firstDueAt] }),
        Duty({ $0.introduceHosts(in: &$1) }, at: { [$0.ownership.synchronization.hosts.meetingEnd] }),
        Duty({ $0.conflicts.act(on: $0.localNetworks, in: &$1) }, at: { [$0.conflicts.nextDeadline] }),
        Duty(
            { $0.ownership.exchange.tellConcessions(in: &$1) }, at: { [$0.ownership.exchange.concessions.nextDeadline] }
        ),
        Duty({ $0.ownership.exchange.sendAnswers(in: &$1) }, at: { [$0.ownership.exchange.answers.nextDeadline] }),
        Duty({ $0.announce(in: &$1) }, at: { [$0.announcer.backlog.pacer.dueAt] }),
        Duty({ $0.fetchConnections(in: &$1) }),
        Duty({ $0.offerAddresses(in: &$1) }, at: { [$0.ownership.affinityFailback.nextDeadline] }),
        Duty({ $0.probeAhead(in: &$1) }, at: { [$0.detectsConflicts ? $0.allocator.conflictDetection.dueAt : nil] }),
        Duty({ $0.speak(in: &$1) }),
        Duty({ $0.tellGroup(in: &$1) }),
        Duty({ $0.describe(in: &$1) }),
        Duty({ $0.nodes.gossip.setPace(in: &$1) }),
        Duty({ $0.beat(in: &$1) }),
        Duty(
            { $0.ownership.tell(answeringFor: $0.announcer.servedCount, in: &$1) },
            at: { [$0.ownership.exchange.nextDeadline] }),
        Duty({ $0.tellMoves(in: &$1) }, at: { [$0.ownership.moves.nextDeadline] }),
        Duty({ $0.warnOfOutages(in: &$1) }, at: { [$0.announcer.unserved.reviewDue] }),
        Duty({ $0.watch(in: &$1) }),
        Duty({ $0.nodes.membership.act(through: &$0.api.outbox, in: &$1) }, at: { [$0.nodes.membership.nextDeadline] }),
        Duty({ $0.writeResourceStatuses(in: &$1) }, at: { [$0.api.resourceStatuses.nextDeadline] }),
        Duty({ $0.api.sendEvents(in: &$1) }, at: { [$0.api.eventsDue] }),
        Duty({ $0.announcer.save(in: &$1) }, at: { [$0.announcer.nextDeadline] }),
        Duty({ $0.depart(in: &$1) }, at: { $0.knowledge.departure?.deadlines ?? [] }),
    ]

    /// Whether nothing is due, and `event` is one of possibly thousands of items that need no decision before their
    /// list ends: any item of a first list, or an unchanged Service in a later one. The end is an event too.
    func canDutiesWait(after event: Event, at now: Instant) -> Bool {
        guard case .change(let change) = event, case .upserted(let object) = change, lastWake.map({ now < $0 }) != false
        else { return false }
        if case .starting = knowledge {
            return (change.kind == .service || change.kind == .endpointSlice) && !cluster.isListed(change.kind)
        }
        guard allocator.needsList, case .service(let service) = object else { return false }
        // Any item confirms the view, which disputed addresses are waiting for.
        return cluster.services[service.metadata.key] == service && ownership.unconfirmed.disputed.isEmpty
    }

    /// Does everything that is due.
    mutating func act(in turn: inout Turn) {
        for duty in Self.duties { duty.act(&self, &turn) }
    }

    /// The next deadline of all. Deadlines that have passed are left out: what is still undone waits for an event, not
    /// for time.
    func nextDeadline(after now: Instant) -> Instant? {
        var next: Instant?
        for duty in Self.duties {
            for case let deadline? in duty.deadlines(self) where deadline > now { next = .earlier(next, deadline) }
        }
        return next
    }
}
