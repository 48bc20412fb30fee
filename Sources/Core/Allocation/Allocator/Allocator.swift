import ClusterState
import KubeWatch
import Wire

/// Decides which Service gets which address, and writes it to the Service's status. Only the leader does that. The
/// other nodes keep the same address book: they announce the addresses, and one of them may lead next.
struct Allocator {
    let settings: Settings
    let mutations: Mutation
    /// Whether this node leads.
    var leadership: Leadership
    /// MetalLB's controller allocates instead while it runs, if the settings allow that.
    var metalLB = MetalLB()
    var book = AddressBook()
    var conflictDetection = ConflictDetection()
    /// The interfaces whose networks hold addresses that are probed before they are assigned.
    private(set) var probedInterfaces: Set<UInt32> = []
    var assignments = Assignments()
    /// Limits the work per turn: a new leader reconciles every Service, and so does one with new pools.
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
    /// Whether any pools have become active.
    private(set) var hasPools = false
    /// The number of Services that lbd serves.
    private(set) var serviceCount = 0

    init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation) {
        self.settings = settings
        self.mutations = mutations
        leadership = Leadership(settings, timing: timing, mutations: mutations)
        bindingsLease = BindingsLease(settings)
    }

    /// The active pools; empty before there are any.
    var pools: Pools { book.pools }

    /// Whether this node assigns addresses to Services.
    var isLeader: Bool { leadership.isLeader }

    /// What the status of `service` means with the current pools and networks.
    func standing(of service: Service) -> Standing { Standing(of: service, in: pools, beside: book.obstacles) }

    // MARK: Leadership

    /// Handles a new version of the leader's Lease or of the address history's.
    mutating func observe(_ lease: Lease, in turn: inout Turn) {
        if leadership.concerns(lease.metadata.key) { leadership.observe(lease, in: &turn) }
        if bindingsLease.concerns(lease.metadata.key) { recallBindings(from: lease, at: turn.now) }
    }

    /// Handles the deletion of a Lease. Deleting that of the address history is how people clear the history.
    mutating func vanished(_ lease: ObjectKey, in turn: inout Turn) {
        if leadership.concerns(lease) { leadership.vanished(in: &turn) }
        if bindingsLease.concerns(lease) { forgetBindings() }
    }

    /// Drops the work and the DHCP leases of the leader, once this node no longer leads.
    mutating func endTerm(in turn: inout Turn) {
        assignments.abandon()
        forsaken = [:]
        dhcpLeases.abandon(in: &turn)
    }

    // MARK: Changes

    /// Handles a new version of `service`. `old` is the previous one; nil if the Service is new.
    mutating func changed(_ service: Service, from old: Service?, in turn: inout Turn) {
        let key = service.metadata.key
        let isRelisted = old == service
        count(service, insteadOf: old)
        noteEmptied(service, from: old)
        // A newer version resolves a write that was based on an older one: it has happened, or no longer can.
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

    /// Records whether another controller has cleared the status of `service`, which had an address of lbd's.
    private mutating func noteEmptied(_ service: Service, from old: Service?) {
        let key = service.metadata.key
        guard let old, isLeader, service.ingress.isEmpty else {
            assignments.emptied.remove(key)
            return
        }
        let isOwnWrite = assignments.pending[key]?.addresses.isEmpty ?? false
        if !isOwnWrite, old.isLoadBalancer, !standing(of: old).addresses.isEmpty { assignments.emptied.insert(key) }
    }

    /// Schedules a rewrite of lbd's annotations on the Service `key`, which somebody has removed or changed.
    mutating func noteLostOrigin(of key: ObjectKey, at now: Instant) {
        assignments.revisit(key, at: assignments.lostOrigins.note(key, at: now))
    }

    /// Updates the number of Services that lbd serves when `service` replaces `old`.
    mutating func count(_ service: Service?, insteadOf old: Service?) {
        serviceCount += (service.map(settings.serves) ?? false ? 1 : 0) - (old.map(settings.serves) ?? false ? 1 : 0)
    }

    /// Frees the addresses of the deleted `service`, and drops its state.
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

    /// Retries the Services that wait for `addresses`, which other Services have released or now share differently.
    mutating func giveUp(_ addresses: [IPAddress], in turn: inout Turn) {
        for address in book.takeVacated() { conflictDetection.release(address, at: turn.now) }
        if !addresses.isEmpty, !mutations.contains(.trustsLeaseWatch) { forwardedPorts.doubt() }
        for address in addresses {
            turn.mark(address)
            wakeServices(waitingFor: address)
        }
    }

    /// Applies the pools of a new configuration, and reconciles all Services.
    mutating func adopt(_ pools: Pools, for cluster: Cluster) {
        use(pools)
        if isLeader { queueAll(cluster) }
        assignments.disputes = Disputes()
    }

    /// Applies pools that have changed with this node's networks, and reconciles all Services.
    mutating func follow(_ pools: Pools, for cluster: Cluster, at now: Instant) {
        renumbering.changedAt = now
        use(pools)
        if isLeader { queueAll(cluster) }
    }

    /// Applies pools whose DHCP addresses have changed, and reconciles only the Services of those pools.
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

    /// Sets the networks of this node in which addresses are probed.
    mutating func adopt(_ networks: [LocalNetworks.Network]) {
        conflictDetection.networks = networks
        findProbedInterfaces()
    }

    /// The result is cached, since there may be hundreds of pools and every event needs it.
    private mutating func findProbedInterfaces() {
        let ranges = pools.pools.filter(\.isProbed).flatMap(\.allRanges)
        let touched = conflictDetection.networks.filter { network in ranges.contains { network.prefix.touches($0) } }
        probedInterfaces = Set(touched.map(\.interfaceIndex))
    }

    /// Called when all Services are known again after an interruption. Another controller that writes their status may
    /// have stopped meanwhile.
    mutating func synced(at now: Instant) { assignments.disputes.hasten(at: now) }

    /// Sets the networks that the nodes are in, nil if none is known, and the addresses that no Service gets. Returns
    /// whether the latter have changed.
    mutating func adopt(_ subnets: Subnets?, _ reserved: Obstacles, in turn: inout Turn) -> Bool {
        if let subnets, subnets != book.subnets {
            conflictDetection.isStale = true
            // Services without an address may be waiting for a network.
            if book.adopt(subnets) { assignments.waiting.helpAll() }
        }
        guard reserved != book.obstacles else { return false }
        conflictDetection.isStale = true
        let changed = reserved.differences(from: book.obstacles)
        for address in book.adopt(reserved) { wakeServices(waitingFor: address) }
        // A node or gateway has got these addresses, or has them no more.
        for address in changed {
            let keys = book.occupants(of: address)
            guard !keys.isEmpty else { continue }
            turn.mark(address)
            if isLeader { for key in keys { assignments.queue.append(key) } }
        }
        return true
    }

    /// Records whether another host uses `address`, and wakes its waiting Services. Returns whether that may be new.
    mutating func note(_ finding: ConflictDetection.Finding, about address: IPAddress, at now: Instant) -> Bool {
        guard conflictDetection.note(finding, about: address, at: now) || finding == .free else { return false }
        wakeServices(waitingFor: address)
        return true
    }

    // MARK: Due work

    /// Acquires or renews the leader's Lease, if this daemon `isReady`, and reports if MetalLB's controller keeps the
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

    /// Does the work that is due: lists, address assignment on the leader, DHCP requests and the address history.
    mutating func act(for cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        relist(isReachable: cluster.isLive(.service), through: &outbox, in: &turn)
        noteSlowWrite(among: outbox, in: &turn)
        if mayAssign, !cluster.isBetweenHistories { assign(cluster, through: &outbox, in: &turn) }
        dhcpLeases.sendRequests(in: &turn)
        keepBindings(through: &outbox, in: &turn)
    }

    /// Whether this node may assign addresses now. It may not while the watch on Pods is broken: MetalLB's controller
    /// may have started unnoticed.
    private var mayAssign: Bool {
        isLeader && hasPools && (settings.allocation != .auto || metalLB.isCurrent) && forwardedPorts.isComplete
    }

    /// Starts the probes that are due: for the requested addresses, and on the leader for those that are assigned next.
    mutating func probe(in turn: inout Turn) {
        guard hasPools, conflictDetection.isDue(at: turn.now) else { return }
        let ahead = isLeader ? book.nextAddresses(limit: ConflictDetection.aheadLimit) : []
        for probe in conflictDetection.next(ahead: ahead, at: turn.now) { turn.emit(.network(.probe(probe))) }
    }

    /// Releases the Lease, so that the next leader begins at once, if no write of this one can still take effect.
    /// Otherwise the next leader waits until the Lease expires.
    mutating func handOver(through outbox: inout Outbox, in turn: inout Turn) {
        let isSettled = leadership.isSettled && !assignments.hasUnsettledWrites && outbox.statusCount == 0
        guard leadership.holdsLease, isSettled || mutations.contains(.releasesEarly) else { return }
        leadership.release(through: &outbox, in: &turn)
    }

    /// When `runAllocation` may have something to do.
    func nextDeadlines(with outbox: Outbox) -> [Instant] {
        let review = isLeader ? renumbering.reviewDue : nil
        let own = [relistPause, review, pacer.dueAt, slowWriteDue(among: outbox)].compactMap { $0 }
        return own + assignments.nextDeadlines + bindingsLease.nextDeadlines(isLeader: isLeader)
    }

    // MARK: Status reports

    /// Why Services have no address, or not what they request. A follower simulates the leader's decisions about
    /// `services` in a temporary copy. They differ only by what the leader alone knows of other hosts.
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

    /// A message with the number of Services that wait for a free address; nil if none waits.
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
    /// The invariants that do not hold. Always empty after an event.
    func violations(at now: Instant) -> [String] {
        leadership.violations(at: now) + book.violations + assignments.violations
    }
}
