import ClusterState
import KubeWatch
import Wire

/// Decides which Service gets which address, and writes it to the Service's status. Only the node that leads does that.
/// The others keep the same books: they answer for the addresses, and one of them may lead next.
struct Allocator {
    let settings: Settings
    let mutations: Mutation
    /// Whether this node leads.
    var leadership: Leadership
    /// MetalLB's controller allocates instead while it runs, if the settings allow that.
    var metalLB = MetalLB()
    var book = AddressBook()
    var conflictDetection = ConflictDetection()
    /// The interfaces whose networks hold addresses that are probed before they are given.
    private(set) var probedInterfaces: Set<UInt32> = []
    var assignments = Assignments()
    /// A new leader decides about every Service, and so does one with new pools.
    var pacer = Pacer(limit: 300)
    /// Whether a Service waits until a new address is known to be free, rather than get one that another Service had.
    var sparesRemembered = true
    /// The Services of other load balancers' classes that nobody serves, and since when.
    var forsaken: [ObjectKey: Instant] = [:]
    var renumbering = Renumbering()
    var dhcpLeases = DHCPLeases()
    var forwardedPorts = ForwardedPorts()
    var bindingsLease: BindingsLease
    /// When a feature has asked for a list of the Services; nil once it has one.
    var listWantedAt: Instant?
    /// When the last such list that succeeded was requested.
    var listedAt: Instant?
    /// After a list that failed: the earliest time to ask for another.
    var relistPause: Instant?
    /// Whether any pools have come into force.
    private(set) var hasPools = false
    /// The number of Services that lbd serves.
    private(set) var serviceCount = 0

    init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation) {
        self.settings = settings
        self.mutations = mutations
        leadership = Leadership(settings, timing: timing, mutations: mutations)
        bindingsLease = BindingsLease(settings)
    }

    /// The pools in force; none before there are any.
    var pools: Pools { book.pools }

    /// Whether this node gives Services their addresses.
    var isLeader: Bool { leadership.isLeader }

    /// What the status of `service` means with the current pools and networks.
    func standing(of service: Service) -> Standing { Standing(of: service, in: pools, beside: book.obstacles) }

    // MARK: The lead

    /// Takes a Lease: that of the leader, or that of the bindings.
    mutating func observe(_ lease: Lease, in turn: inout Turn) {
        if leadership.concerns(lease.metadata.key) { leadership.observe(lease, in: &turn) }
        if bindingsLease.concerns(lease.metadata.key) { recallBindings(from: lease, at: turn.now) }
    }

    /// A Lease was deleted. If it is that of the bindings, this is how people have all of them forgotten.
    mutating func vanished(_ lease: ObjectKey, in turn: inout Turn) {
        if leadership.concerns(lease) { leadership.vanished(in: &turn) }
        if bindingsLease.concerns(lease) { forgetBindings() }
    }

    /// This node does not lead any more.
    mutating func endTerm(in turn: inout Turn) {
        assignments.abandon()
        forsaken = [:]
        dhcpLeases.abandon(in: &turn)
    }

    // MARK: What changes

    /// The Service `old`, nil if it is new, has become `service`.
    mutating func changed(_ service: Service, from old: Service?, in turn: inout Turn) {
        let key = service.metadata.key
        let isRelisted = old == service
        count(service, insteadOf: old)
        noteEmptied(service, from: old)
        // A newer version settles a write that was based on an older one: it has happened, or cannot happen any more.
        if !isRelisted, assignments.pending[key].map({ $0.base.isOlder(than: service.metadata) }) ?? true {
            settle(service, in: &turn)
        }
        enter(service, old: old, in: &turn)
        dhcpLeases.review(at: turn.now)
        guard isLeader, !isRelisted else { return }
        assignments.queue.append(key)
        if let old, !old.ingress.isEmpty, old.annotations != service.annotations, settings.serves(service) {
            tellUnheeded(of: service, since: old, in: &turn)
        }
        // A new sharing key moves no Service.
        if let old, settings.serves(service), !service.ingress.isEmpty, Sharing(old).key != Sharing(service).key,
            case .success(let request) = service.wish(in: pools),
            request.isMet(by: standing(of: service).holdings.current, in: pools)
        {
            tellUnshared(service, in: &turn)
        }
    }

    /// Notes whether another controller has emptied the status of `service`, which had an address of lbd's.
    private mutating func noteEmptied(_ service: Service, from old: Service?) {
        let key = service.metadata.key
        guard let old, isLeader, service.ingress.isEmpty else {
            assignments.emptied.remove(key)
            return
        }
        let isOwnWrite = assignments.pending[key]?.addresses.isEmpty ?? false
        if !isOwnWrite, old.isLoadBalancer, !standing(of: old).addresses.isEmpty { assignments.emptied.insert(key) }
    }

    /// Somebody has removed from the Service `key` what lbd had noted there.
    mutating func noteLostOrigin(of key: ObjectKey, at now: Instant) {
        assignments.revisit(key, at: assignments.lostOrigins.note(key, at: now))
    }

    /// Counts the Services that lbd serves.
    mutating func count(_ service: Service?, insteadOf old: Service?) {
        serviceCount += (service.map(settings.serves) ?? false ? 1 : 0) - (old.map(settings.serves) ?? false ? 1 : 0)
    }

    /// `service` was deleted.
    mutating func removed(_ service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        count(nil, insteadOf: service)
        turn.mark(service.ingressAddresses)
        noteLosses(from: service, to: nil, at: turn.now)
        let freed = book.remove(key)
        assignments.pending[key] = nil
        assignments.forget(key)
        assignments.lostOrigins.forget(key)
        forsaken[key] = nil
        giveUp(freed, in: &turn)
        dhcpLeases.review(at: turn.now)
        guard !freed.isEmpty, isLeader else { return }
        let text = freed.map(\.description).joined(separator: ", ")
        turn.record(.info, .addressFreed, "\(text) is free: \"\(key)\" was deleted", service: key)
    }

    /// Updates the address book with what `service` holds, and queues the Services that may not share an address with
    /// it.
    mutating func enter(_ service: Service, old: Service?, in turn: inout Turn) {
        let key = service.metadata.key
        let addresses = service.ingressAddresses
        turn.mark(old?.ingressAddresses ?? [])
        turn.mark(addresses)
        noteLosses(from: old, to: service, at: turn.now)
        let freed = book.update(
            key, held: addresses, sharing: Sharing(service), version: service.metadata.version,
            finalizers: service.finalizers, at: turn.now)
        giveUp(freed, in: &turn)
        guard isLeader else { return }
        // The Services that wait for its addresses are tried again: their messages name its finalizers.
        if let old, old.finalizers != service.finalizers { giveUp(addresses, in: &turn) }
        for address in addresses where book.rival(of: key, at: address, sharing: Sharing(service)) != nil {
            for other in book.occupants(of: address) { assignments.queue.append(other) }
        }
    }

    /// Notes that Services gave up `addresses`, or have them on other terms, so that those that wait for them are tried
    /// again.
    mutating func giveUp(_ addresses: [IPAddress], in turn: inout Turn) {
        for address in book.takeVacated() { conflictDetection.release(address, at: turn.now) }
        if !addresses.isEmpty, !mutations.contains(.trustsLeaseWatch) { forwardedPorts.doubt() }
        for address in addresses {
            turn.mark(address)
            wakeServices(waitingFor: address)
        }
    }

    /// A new configuration is in force.
    mutating func adopt(_ pools: Pools, for cluster: Cluster) {
        use(pools)
        if isLeader { queueAll(cluster) }
        assignments.disputes = Disputes()
    }

    /// The pools have followed this node's networks.
    mutating func follow(_ pools: Pools, for cluster: Cluster, at now: Instant) {
        renumbering.changedAt = now
        use(pools)
        if isLeader { queueAll(cluster) }
    }

    /// The pools have other addresses that a DHCP server gives. That concerns only the Services of those pools.
    mutating func followLeases(_ new: Pools) {
        let changed = zip(pools.pools, new.pools).filter { $0 != $1 }
        use(new)
        guard isLeader else { return }
        for (old, pool) in changed {
            for address in book.addresses.filter({ old.contains($0) || pool.contains($0) }).sorted() {
                for key in book.occupants(of: address) { assignments.queue.append(key) }
            }
            for range in pool.ranges { assignments.waiting.freed(range.first, of: pool) }
        }
    }

    private mutating func use(_ pools: Pools) {
        hasPools = true
        book.adopt(pools)
        conflictDetection.isStale = true
        findProbedInterfaces()
    }

    /// This node is in these networks, as far as addresses are probed there.
    mutating func adopt(_ networks: [LocalNetworks.Network]) {
        conflictDetection.networks = networks
        findProbedInterfaces()
    }

    /// Kept, since there may be hundreds of pools and every event asks.
    private mutating func findProbedInterfaces() {
        let ranges = pools.pools.filter(\.isProbed).flatMap(\.allRanges)
        let touched = conflictDetection.networks.filter { network in ranges.contains { network.prefix.touches($0) } }
        probedInterfaces = Set(touched.map(\.interfaceIndex))
    }

    /// All Services are known again after an interruption. Another controller that writes their status may have ended
    /// meanwhile.
    mutating func synced(at now: Instant) { assignments.disputes.hasten(at: now) }

    /// Adopts the networks that the nodes are in, nil if none is known, and the addresses that no Service gets. Returns
    /// whether the latter have changed.
    mutating func adopt(_ subnets: Subnets?, _ obstacles: Obstacles, in turn: inout Turn) -> Bool {
        if let subnets, subnets != book.subnets {
            conflictDetection.isStale = true
            // Services without an address may be waiting for a network.
            if book.adopt(subnets) { assignments.waiting.helpAll() }
        }
        guard obstacles != book.obstacles else { return false }
        conflictDetection.isStale = true
        let changed = obstacles.differences(from: book.obstacles)
        for address in book.adopt(obstacles) { wakeServices(waitingFor: address) }
        // A node or gateway has got these addresses, or has them no more.
        for address in changed {
            let keys = book.occupants(of: address)
            guard !keys.isEmpty else { continue }
            turn.mark(address)
            if isLeader { for key in keys { assignments.queue.append(key) } }
        }
        return true
    }

    /// Notes what was found out about other hosts at `address`. Returns whether that may be news.
    mutating func note(_ finding: ConflictDetection.Finding, about address: IPAddress, at now: Instant) -> Bool {
        guard conflictDetection.note(finding, about: address, at: now) || finding == .free else { return false }
        wakeServices(waitingFor: address)
        return true
    }

    // MARK: What is due

    /// Gets or keeps the leader's Lease, if this daemon `isReady`, and reports if MetalLB's controller keeps the
    /// allocation.
    mutating func lead(isReady: Bool, through outbox: inout Outbox, in turn: inout Turn) {
        leadership.act(isReady: isReady && mayLead, isYielding: isYielding, through: &outbox, in: &turn)
        metalLB.tell(isHolder: leadership.holdsLease && settings.allocation == .auto, in: &turn)
    }

    private var mayLead: Bool {
        switch settings.allocation {
        case .auto: metalLB.isKnown
        case .always: true
        case .never: false
        }
    }

    /// Whether lbd leaves the allocation to MetalLB's controller.
    var isYielding: Bool { settings.allocation == .auto && metalLB.controller != nil }

    /// Gives the Services their addresses, if this node leads.
    mutating func act(for cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        relist(isReachable: cluster.isLive(.service), through: &outbox, in: &turn)
        noteSlowWrite(among: outbox, in: &turn)
        if mayAssign, !cluster.isBetweenHistories { assign(cluster, through: &outbox, in: &turn) }
        dhcpLeases.sendRequests(in: &turn)
        keepBindings(through: &outbox, in: &turn)
    }

    /// Whether this node may give addresses now. It may not while the watch on Pods is broken: MetalLB's controller may
    /// have started unseen.
    private var mayAssign: Bool {
        isLeader && hasPools && (settings.allocation != .auto || metalLB.isCurrent) && forwardedPorts.isComplete
    }

    /// Begins the probes that are due: for the addresses that are asked for, and on the leader for those that are given
    /// next.
    mutating func probe(in turn: inout Turn) {
        guard hasPools, conflictDetection.isDue(at: turn.now) else { return }
        let ahead = isLeader ? book.nextAddresses(limit: ConflictDetection.aheadLimit) : []
        for probe in conflictDetection.next(ahead: ahead, at: turn.now) { turn.emit(.network(.probe(probe))) }
    }

    /// Lets the next leader begin at once, if no write of this one can take effect any more. Otherwise the next leader
    /// waits until the Lease expires.
    mutating func handOver(through outbox: inout Outbox, in turn: inout Turn) {
        let isSettled = leadership.isSettled && !assignments.hasUnsettledWrites && outbox.statusCount == 0
        guard leadership.holdsLease, isSettled || mutations.contains(.releasesEarly) else { return }
        leadership.release(through: &outbox, in: &turn)
    }

    /// When `act` may have something to do.
    func nextDeadlines(with outbox: Outbox) -> [Instant] {
        let review = isLeader ? renumbering.reviewDue : nil
        let own = [relistPause, review, pacer.dueAt, slowWriteDue(among: outbox)].compactMap { $0 }
        return own + assignments.nextDeadlines + bindingsLease.nextDeadlines(isLeader: isLeader)
    }

    // MARK: For people

    /// Why Services have no address, or not what they ask for. A node that does not lead takes the leader's decisions
    /// about `services` in a copy, which is thrown away. They differ only by what the leader alone knows of other
    /// hosts.
    func reasons(for services: [Service], at now: Instant) -> [ObjectKey: AllocationFailure] {
        guard !isLeader else { return assignments.reasons }
        guard hasPools, !isYielding, !services.isEmpty else { return [:] }
        var copy = self
        copy.assignments = Assignments()
        copy.conflictDetection = ConflictDetection()
        var turn = Turn(at: now, using: PRNG(seed: 0))
        for service in services { copy.decide(service, in: &turn) }
        return copy.assignments.reasons
    }

    /// The problem that counts the Services that wait for a free address; nil if none waits.
    var shortage: String? {
        let full = assignments.reasons.values.filter { if case .exhausted = $0 { true } else { false } }
        return full.first.map { "\(full.count) service\(full.count == 1 ? " has" : "s have") no address: \($0)" }
    }

    /// What is wrong, the worst first.
    var problems: [String] {
        var problems: [String] = []
        if leadership.role == .yielding, let controller = metalLB.controller {
            problems.append("MetalLB's controller still assigns the addresses (pod \(controller))")
        }
        if let shortage { problems.append(shortage) }
        let leftAlone = assignments.disputes.leftAloneCount
        if leftAlone > 0 {
            problems.append(
                "another controller writes the status of \(leftAlone) service\(leftAlone == 1 ? "" : "s"): see the journal"
            )
        }
        return problems
    }
}

extension Allocator {
    /// Whatever contradicts itself in the books. Always empty after an event.
    func violations(at now: Instant) -> [String] {
        leadership.violations(at: now) + book.violations + assignments.violations
    }
}
