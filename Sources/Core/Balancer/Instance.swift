import KubeWatch
public import Wire

/// The daemon's whole decision-making: which Service gets which address, and which addresses this node answers for.
///
/// Every event takes the same steps. First the leader's deadline is enforced; then the part that the event concerns
/// handles it; then every part does what is due, as `Instance+Duties` lists it. The parts are values, each in a folder
/// of its own. They get what they need as parameters and return what has changed; this type and its extensions tie them
/// together.
public struct Instance: Sendable {
    package let settings: Settings
    let mutations: Mutation
    var knowledge = Knowledge.starting(offlineAt: nil)
    var cluster = Cluster()
    var pools = PoolsInForce()
    var allocator: Allocator
    var nodes: Nodes
    var localNetworks = LocalNetworks()
    var announcer = Announcer()
    var api: API
    var ownership: Ownership
    var survey = Survey()
    var hostAddresses: HostAddresses
    var conflicts = Conflicts()
    var speaker = Speaker()

    private var lastStatus: StatusLine?
    private(set) var lastWake: Instant?

    /// The Balancer of one node, before its first event.
    public init(_ settings: Settings) {
        self.init(settings, timing: LeaseTiming())
    }

    /// The Balancer of one node with other lease times, and with planted mistakes: a simulation checks that it finds
    /// them.
    package init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation = []) {
        self.settings = settings
        self.mutations = mutations
        allocator = Allocator(settings, timing: timing, mutations: mutations)
        nodes = Nodes(settings, mutations: mutations)
        hostAddresses = HostAddresses(settings.hostAddresses)
        ownership = Ownership(
            nodeName: settings.nodeName, question: UInt32(truncatingIfNeeded: settings.instance),
            failsBack: settings.election.failsBack, mutations: mutations)
        api = API(settings)
        if mutations.contains(.hasNoOrphanGrace) { pools.orphanGrace = .zero }
    }

    /// What `Directive.save` would keep now.
    package var saved: Saved { announcer.saved }

    /// Handles one event. Returns what to do about it.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var changes: Set<ViewPart> = []
        return handle(event, at: now, using: &rng, noting: &changes)
    }

    /// The same, and adds to `changes` what the event has changed in the `ClusterView`.
    package mutating func handle(
        _ event: Event, at now: Instant, using rng: inout PRNG, noting changes: inout Set<ViewPart>
    ) -> [Directive] {
        guard !knowledge.isOver, matters(event) else { return [] }
        var turn = Turn(at: now, using: rng)
        let wasLeader = allocator.isLeader
        let phase = (knowledge.phase, isViewCurrent, isLockedOut, nodes.freshness.isOutdated)
        allocator.leadership.enforceDeadline(in: &turn)
        // A daemon that wakes long after its timer was stopped meanwhile. This comes first: the event may have waited,
        // and deadlines may have passed.
        if let due = lastWake { noticeAbsence(of: due.duration(to: now), in: &turn) }
        let canWait = canDutiesWait(after: event, at: now)
        dispatch(event, in: &turn)
        if canWait { api.sendEvents(in: &turn) } else if !knowledge.isOver { act(in: &turn) }
        if wasLeader, !allocator.isLeader, !knowledge.isLeaving { allocator.endTerm(in: &turn) }
        if !canWait, !knowledge.isOver { report(in: &turn) }
        if allocator.isLeader != wasLeader { changes.insert(.leadership) }
        if (knowledge.phase, isViewCurrent, isLockedOut, nodes.freshness.isOutdated) != phase { changes.insert(.phase) }
        changes.formUnion(turn.changes)
        rng = turn.rng
        return turn.directives
    }

    private mutating func dispatch(_ event: Event, in turn: inout Turn) {
        switch event {
        case .started(let saved, let handover):
            if let saved { announcer.restore(saved) }
            pools.filter.reserve(hostAddresses.all, in: &turn)
            turn.record(.notice, .started, "started on node \"\(settings.nodeName)\"", node: settings.nodeName)
            nodes.dataPath.isRestart = handover != nil
            if let handover { inherit(handover, in: &turn) }
        case .pools(let new, let source, let mistakes):
            let isToConsider = pools.read(
                new, from: source, mistakes: mistakes, isMetalLBServing: isMetalLBServing)
            if isToConsider { considerPools(in: &turn) }
        case .poolsRefused(let problem, let source):
            guard pools.refuse(problem, from: source) else { return }
            turn.record(.error, .poolsRefused, "keeping the previous pools: \(problem)")
        case .resourcesVanished:
            pools.resourcesVanished(at: turn.now)
            considerPools(in: &turn)
        case .change(let change):
            apply(change, in: &turn)
            if change.kind == .endpointSlice, change.isRefusal { cluster.isRefused = true }
            if isViewCurrent, change.isNews { turn.mark(ownership.unconfirmed.confirm()) }
            if change.kind.isRoute { turn.changes.insert(.routes) }
            if change.kind == .service || change.kind == .endpointSlice { turn.changes.insert(.endpoints) }
        case .wrote(let id, let outcome):
            if let sent = api.finish(id, outcome, in: &turn) { finished(sent, outcome, in: &turn) }
        case .gossip(let report):
            hear(report, in: &turn)
        case .gossipPort(let isOpen):
            nodes.gossip.isPortOpen = isOpen
        case .heartbeat(let report):
            hear(report, in: &turn)
        case .gateways(let gateways, hosts: let hosts):
            note(gateways, in: &turn)
            ask(gateways, hosts: hosts, in: &turn)
        case .connected(let address, let outcome):
            nodes.hosts.hear(outcome, from: address, at: turn.now)
        case .asked(let report):
            nodes.hosts.hear(report, at: turn.now)
            judgeIsolation(report, in: &turn)
            inspect(report, in: &turn)
            heedDoubt(report, in: &turn)
            meet(report, in: &turn)
        case .vendor(let station, let name):
            conflicts.stations.note(vendor: name, of: station)
        case .probed(let reports):
            for report in reports { judgeProbe(report, in: &turn) }
        case .dhcp(let report):
            if allocator.noteLease(report, in: &turn) { followLeases(in: &turn) }
        case .posted(let bytes):
            receivePosted(bytes, in: &turn)
        case .peering(let report):
            speaker.note(report, in: &turn)
        case .links(let links):
            let new = LocalNetworks(links)
            guard new != localNetworks && !mutations.contains(.ignoresLinks) || !localNetworks.isKnown else { return }
            let isBack = localNetworks.isKnown && !new.isCovered(by: localNetworks)
            if !hostAddresses.isEmpty { ownership.synchronization.beginHosts(at: turn.now) }
            localNetworks = new
            turn.changes.insert(.networks)
            survey.linksChanged(at: turn.now)
            allocator.adopt(settings.probes ? localNetworks.all : [])
            followNetworks(in: &turn)
            noteObstacles(in: &turn)
            if isBack { noticeReturn(in: &turn) }
            turn.markNodes()
            turn.markAll()
        case .kubeProxy(let isHealthy):
            nodes.dataPath.note(isHealthy: isHealthy, at: turn.now)
            turn.changes.insert(.kubeProxy)
        case .kernel(let isAnswering):
            announcer.shares.isKernelAnswering = isAnswering
        case .checked(let result, entry: let entry):
            noteCheck(result, ofHostAddress: entry, in: &turn)
        case .timer:
            // A timer that fired slightly early is set again.
            lastWake = nil
            announcer.backlog.pacer.resume()
            allocator.pacer.resume()
        case .feature(let report):
            hear(report, in: &turn)
        case .stop:
            beginDeparture(isShutdown: false, in: &turn)
        case .shutdown:
            beginDeparture(isShutdown: true, in: &turn)
        case .restart:
            announcer.save(atOnce: true, in: &turn)
            turn.emit(.heartbeat(.pause(RestartHandover.gap)))
            if !speaker.peerings.isEmpty { turn.emit(.speak(.pause)) }
            turn.emit(.bequeath(handover(at: turn.now)))
            end(in: &turn)
        }
    }

    private mutating func apply(_ change: Change, in turn: inout Turn) {
        switch change {
        case .upserted(let object):
            upserted(object, in: &turn)
        case .deleted(let kind, let key):
            deleted(kind, key, in: &turn)
        case .synced(let kind):
            let isFirst = !cluster.isListed(kind)
            cluster.synced(kind)
            if kind == .lease { nodes.membership.synced(in: &turn) }
            if kind == .lease, isFirst, knowledge.phase == .current { beginLeases(in: &turn) }
            if kind == .service {
                considerPools(in: &turn)
                allocator.synced(at: turn.now)
            }
            if kind == .configMap, pools.reconsiderResources() { considerPools(in: &turn) }
            if kind == .pod { allocator.metalLB.synced() }
            if kind == .namespace { followNamespaces(in: &turn) }
            api.synced(kind, isAnswered: cluster.isAnswered, in: &turn)
        case .interrupted(let kind, let reason):
            cluster.interrupted(kind)
            if kind == .lease { nodes.membership.interrupted() }
            if kind == .pod { allocator.metalLB.interrupted() }
            api.interrupted(kind, reason, at: turn.now)
        case .forbidden(let kind, let message):
            cluster.forbidden(kind)
            if kind == .lease { nodes.membership.interrupted() }
            if kind == .pod { allocator.metalLB.forbidden() }
            api.forbidden(kind, message, isAnswered: cluster.isAnswered, in: &turn)
        }
    }

    private mutating func upserted(_ object: Object, in turn: inout Turn) {
        noteMissedRule(for: object, in: &turn)
        switch object {
        case .service(let service):
            update(service, in: &turn)
        case .endpointSlice(let slice):
            for key in cluster.update(slice) { markAddresses(of: key, in: &turn) }
        case .node(let node):
            let old = cluster.nodes[node.metadata.key.name]
            // L2Advertisements may choose nodes by their labels.
            if old?.labels != node.labels { turn.markAll() }
            if cluster.update(node) || old?.taints != node.taints || old?.isUnreachable != node.isUnreachable {
                turn.markNodes()
                turn.changes.insert(.nodes)
            }
            if node.metadata.key.name == settings.nodeName { choosePeers(in: &turn) }
        case .lease(let lease):
            allocator.observe(lease, in: &turn)
            api.featureLeases.observe(lease, at: lease.metadata.key, in: &turn)
            nodes.membership.observe(lease, in: &turn)
            hearNamesake(in: lease, at: turn.now)
            // The election follows MetalLB's for a while after its last speaker.
            if allocator.metalLB.hasSpeakers(at: turn.now) { turn.markNodes() }
        case .route(let route):
            cluster.routes.update(route)
        case .gateway(let gateway):
            cluster.routes.update(gateway)
        case .pod(let pod):
            allocator.metalLB.update(pod)
        case .secret:
            api.gossipSecret.appeared()
        case .namespace(let namespace):
            cluster.update(namespace)
            followNamespaces(in: &turn)
        case .announcement(let announcement):
            api.resourceStatuses.observe(announcement, at: turn.now)
        case .configMap, .resource:
            break
        }
    }

    private mutating func deleted(_ kind: Kind, _ key: ObjectKey, in turn: inout Turn) {
        switch kind {
        case .service:
            removeService(key, in: &turn)
        case .endpointSlice:
            if let service = cluster.removeSlice(key) { markAddresses(of: service, in: &turn) }
        case .node:
            if cluster.removeNode(key.name) { turn.markNodes() }
            turn.changes.insert(.nodes)
        case .lease:
            allocator.vanished(key, in: &turn)
            api.featureLeases.observe(nil, at: key, in: &turn)
            // It may not be possible to create it again, as when its namespace is being deleted.
            if key == nodes.membership.ownKey, knowledge.phase == .current { nodes.lacksLease = true }
            if nodes.membership.vanished(key, in: &turn) { turn.markNodes() }
        case .configMap:
            pools.configMapVanished()
            considerPools(in: &turn)
        case .ingress, .httpRoute, .gateway, .ingressRoute:
            cluster.routes.remove(kind, key)
        case .pod:
            allocator.metalLB.removePod(key)
        case .secret:
            api.gossipSecret.vanished(at: turn.now)
        case .namespace:
            cluster.removeNamespace(key.name)
            followNamespaces(in: &turn)
        case .serviceL2Status, .serviceBGPStatus:
            api.resourceStatuses.remove(kind, key.name, at: turn.now)
        case .ipAddressPool, .l2Advertisement, .bgpAdvertisement, .bgpPeer, .bfdProfile, .community:
            break
        }
    }

    private mutating func finished(_ sent: Outbox.Sent, _ outcome: Outcome, in turn: inout Turn) {
        switch sent.errand {
        case .nodeLease:
            nodes.membership.finished(sent, outcome, in: &turn)
            if knowledge.phase == .current { noteOwnLease(sent, outcome, in: &turn) }
        case .controllerLease, .bindings, .relist, .forwardsList, .status:
            allocator.finished(sent, outcome, to: &cluster, in: &turn)
            if case .status(let key) = sent.errand, key == pools.blocker { considerPools(in: &turn) }
        case .secret, .resourceStatus, .event, .leaseList, .firstList, .feature: break
        }
    }

    // MARK: The end of each event

    /// Ends the process. Later events are ignored.
    mutating func end(in turn: inout Turn) {
        knowledge = .over
        turn.emit(.exit)
    }

    /// Tells the Shell the new status line, and when to wake this daemon.
    private mutating func report(in turn: inout Turn) {
        let status = statusLine
        if status != lastStatus {
            lastStatus = status
            turn.emit(.status(status.text))
        }
        let deadline = nextDeadline(after: turn.now)
        guard deadline != lastWake else { return }
        lastWake = deadline
        if let deadline { turn.emit(.wake(at: deadline)) }
    }
}
