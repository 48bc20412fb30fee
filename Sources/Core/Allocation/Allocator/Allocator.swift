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
    var metalLB = MetalLBPods()
    var serviceLB = ServiceLBState()
    var book = AddressBook()
    var conflictDetection = ConflictDetection()
    /// The interfaces whose networks hold addresses that are probed before they are assigned.
    private(set) var probedInterfaces: Set<UInt32> = []
    var assignments = Assignments()
    /// Limits the work per turn: a new leader reconciles every Service, and so does one with new pools.
    var pacer = Pacer(limit: 300)
    /// Whether a Service waits until a new address is known to be free, rather than get one that another Service had.
    var avoidsPreviousAddresses = true
    /// The Services of other load balancers' classes that nobody serves, and since when.
    var unservedSince: [ObjectKey: Instant] = [:]
    var renumbering = Renumbering()
    var dhcpLeases = DHCPLeases()
    var forwardedPorts = ForwardedPorts()
    var historyLease: AddressHistoryLease
    /// When a feature has asked for a list of the Services; nil once it has one.
    var listWantedAt: Instant?
    /// When the last such list that succeeded was requested.
    var listedAt: Instant?
    /// After a list that failed: the earliest time to ask for another.
    var relistPause: Instant?
    /// Whether any pools have become active.
    private(set) var hasPools = false
    /// The number of Services whose type and class lbd serves.
    private(set) var serviceCount = 0

    init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation) {
        self.settings = settings
        self.mutations = mutations
        leadership = Leadership(settings, timing: timing, mutations: mutations)
        historyLease = AddressHistoryLease(settings)
    }

    /// The active pools; empty before there are any.
    var pools: Pools { book.pools }

    /// Whether this node assigns addresses to Services.
    var isLeader: Bool { leadership.isLeader }

    /// What the status of `service` means with the current pools and networks.
    func assignmentState(of service: Service) -> AssignmentState {
        AssignmentState(of: service, in: pools, beside: book.reservedAddresses)
    }

    // MARK: Leadership

    /// Handles a new version of the leader's Lease or of the address history's.
    mutating func handleLeaderOrHistoryLease(_ lease: Lease, in turn: inout Turn) {
        if leadership.isLeaderLease(lease.metadata.key) { leadership.handleLeaseUpdate(lease, in: &turn) }
        if historyLease.matchesKey(lease.metadata.key) { mergeStoredAddressHistory(from: lease, at: turn.now) }
    }

    /// Handles the deletion of a Lease. Deleting that of the address history is how people clear the history.
    mutating func handleLeaderOrHistoryLeaseDeleted(_ lease: ObjectKey, in turn: inout Turn) {
        if leadership.isLeaderLease(lease) { leadership.handleLeaseDeleted(in: &turn) }
        if historyLease.matchesKey(lease) { clearAddressHistory() }
    }

    /// Drops the work and the DHCP leases of the leader, once this node no longer leads.
    mutating func clearLeaderState(in turn: inout Turn) {
        assignments.clearLeaderState()
        unservedSince = [:]
        dhcpLeases.stopRenewingAll(in: &turn)
    }

    // MARK: Changes

    /// Handles a new version of `service`. `old` is the previous one; nil if the Service is new.
    mutating func handleServiceChange(_ service: Service, from old: Service?, in turn: inout Turn) {
        let key = service.metadata.key
        let isRelisted = old == service
        updateServedServiceCount(adding: service, removing: old)
        trackExternallyClearedStatus(of: service, from: old)
        // A newer version resolves a write that was based on an older one: it has happened, or no longer can.
        if !isRelisted, assignments.pending[key].map({ $0.base.isOlder(than: service.metadata) }) ?? true {
            finishPendingWrite(for: service, in: &turn)
        }
        recordAddressesAndQueueConflicts(with: service, old: old, in: &turn)
        dhcpLeases.scheduleUnusedLeaseCheck(at: turn.now)
        guard isLeader, !isRelisted else { return }
        assignments.queue.append(key)
        if let old, !old.ingress.isEmpty, old.annotations != service.annotations, settings.serves(service) {
            reportIgnoredSettings(of: service, since: old, in: &turn)
        }
        // A new sharing key moves no Service.
        if let old, settings.serves(service), !service.ingress.isEmpty, Sharing(old).key != Sharing(service).key,
            case .success(let request) = service.parsedRequest(in: pools),
            request.isSatisfied(by: assignmentState(of: service).assigned.current, in: pools)
        {
            reportWhyNotShared(service, in: &turn)
        }
    }

    /// Records whether another controller has cleared the status of `service`, which had an address of lbd's.
    private mutating func trackExternallyClearedStatus(of service: Service, from old: Service?) {
        let key = service.metadata.key
        guard let old, isLeader, service.ingress.isEmpty else {
            assignments.emptied.remove(key)
            return
        }
        let isOwnWrite = assignments.pending[key]?.addresses.isEmpty ?? false
        if !isOwnWrite, old.isLoadBalancer, !assignmentState(of: old).addresses.isEmpty {
            assignments.emptied.insert(key)
        }
    }

    /// Schedules a rewrite of lbd's annotations on the Service `key`, which somebody has removed or changed.
    mutating func scheduleAnnotationRepair(for key: ObjectKey, at now: Instant) {
        assignments.scheduleRequeue(of: key, at: assignments.annotationRepairs.scheduleRepair(for: key, at: now))
    }

    /// Updates the number of Services that lbd serves when `service` replaces `old`.
    mutating func updateServedServiceCount(adding service: Service?, removing old: Service?) {
        serviceCount += (service.map(settings.serves) ?? false ? 1 : 0) - (old.map(settings.serves) ?? false ? 1 : 0)
        serviceLB.isStale = true
    }

    /// Frees the addresses of the deleted `service`, and drops its state.
    mutating func handleServiceDeleted(_ service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        updateServedServiceCount(adding: nil, removing: service)
        turn.markAddressesToReconcile(service.ingressAddresses)
        recordReleasedAddressesAndPorts(from: service, to: nil, at: turn.now)
        let freed = book.removeService(key)
        assignments.pending[key] = nil
        assignments.removeService(key)
        assignments.annotationRepairs.forget(key)
        serviceLB.forget(key)
        unservedSince[key] = nil
        markFreedAndWakeWaitingServices(freed, in: &turn)
        dhcpLeases.scheduleUnusedLeaseCheck(at: turn.now)
        guard !freed.isEmpty, isLeader else { return }
        let text = freed.map(\.description).joined(separator: ", ")
        turn.log(.info, .addressFreed, "\(text) is free: \"\(key)\" was deleted", service: key)
    }

    /// Updates the address book with what `service` holds, and queues the Services that may not share an address with
    /// it.
    mutating func recordAddressesAndQueueConflicts(with service: Service, old: Service?, in turn: inout Turn) {
        let key = service.metadata.key
        let addresses = service.ingressAddresses
        turn.markAddressesToReconcile(old?.ingressAddresses ?? [])
        turn.markAddressesToReconcile(addresses)
        recordReleasedAddressesAndPorts(from: old, to: service, at: turn.now)
        let freed = book.recordServiceAddresses(
            key, held: addresses, sharing: Sharing(service), version: service.metadata.version,
            finalizers: service.finalizers, at: turn.now)
        markFreedAndWakeWaitingServices(freed, in: &turn)
        guard isLeader else { return }
        // The Services that wait for its addresses are tried again: their messages name its finalizers.
        if let old, old.finalizers != service.finalizers { markFreedAndWakeWaitingServices(addresses, in: &turn) }
        for address in addresses where book.conflictingService(for: key, at: address, sharing: Sharing(service)) != nil
        {
            for other in book.assignees(of: address) { assignments.queue.append(other) }
        }
    }

    /// Retries the Services that wait for `addresses`, which other Services have released or now share differently.
    mutating func markFreedAndWakeWaitingServices(_ addresses: [IPAddress], in turn: inout Turn) {
        for address in book.drainNewlyUnassignedAddresses() {
            conflictDetection.markFreeUnlessConflicting(address, at: turn.now)
        }
        if !addresses.isEmpty, !mutations.contains(.trustsLeaseWatch) { forwardedPorts.markStale() }
        for address in addresses {
            turn.markAddressToReconcile(address)
            wakeServices(waitingFor: address)
        }
    }

    /// Applies the pools of a new configuration, and reconciles all Services.
    mutating func applyConfiguredPools(_ pools: Pools, for cluster: Cluster) {
        setPools(pools)
        if isLeader { enqueueAllServices(of: cluster) }
        assignments.disputes = StatusDisputes()
    }

    /// Applies pools that have changed with this node's networks, and reconciles all Services.
    mutating func applyRenumberedPools(_ pools: Pools, for cluster: Cluster, at now: Instant) {
        renumbering.changedAt = now
        setPools(pools)
        if isLeader { enqueueAllServices(of: cluster) }
    }

    /// Applies pools whose DHCP addresses have changed, and reconciles only the Services of those pools.
    mutating func applyDHCPPoolChanges(_ new: Pools) {
        let changed = zip(pools.pools, new.pools).filter { $0 != $1 }
        setPools(new)
        guard isLeader else { return }
        for (old, pool) in changed {
            for address in book.addresses.filter({ old.contains($0) || pool.contains($0) }).sorted() {
                for key in book.assignees(of: address) { assignments.queue.append(key) }
            }
            for range in pool.ranges { assignments.waiting.wakeGroups(waitingFor: range.first, of: pool) }
        }
    }

    private mutating func setPools(_ pools: Pools) {
        hasPools = true
        serviceLB.isStale = true
        book.setPools(pools)
        conflictDetection.needsProbeSelection = true
        recomputeProbedInterfaces()
    }

    /// Sets the networks of this node in which addresses are probed.
    mutating func setProbedNetworks(_ networks: [LocalNetworks.Network]) {
        conflictDetection.networks = networks
        recomputeProbedInterfaces()
    }

    /// The result is cached, since there may be hundreds of pools and every event needs it.
    private mutating func recomputeProbedInterfaces() {
        let ranges = pools.pools.filter(\.isProbed).flatMap(\.allRanges)
        let touched = conflictDetection.networks.filter { network in
            ranges.contains { network.prefix.overlapsRange($0) }
        }
        probedInterfaces = Set(touched.map(\.interfaceIndex))
    }

    /// Sets the networks that the nodes are in, nil if none is known, and the addresses that no Service gets. Returns
    /// whether the latter have changed.
    mutating func setSubnetsAndReservedAddresses(
        _ subnets: Subnets?, _ reserved: ReservedAddresses, in turn: inout Turn
    ) -> Bool {
        if let subnets, subnets != book.subnets {
            conflictDetection.needsProbeSelection = true
            // Services without an address may be waiting for a network.
            if book.setNodeSubnets(subnets) { assignments.waiting.wakeAllGroups() }
        }
        guard reserved != book.reservedAddresses else { return false }
        conflictDetection.needsProbeSelection = true
        let changed = reserved.addressesDiffering(from: book.reservedAddresses)
        for address in book.setReservedAddresses(reserved) { wakeServices(waitingFor: address) }
        // A node or gateway has got these addresses, or has them no more.
        for address in changed {
            let keys = book.assignees(of: address)
            guard !keys.isEmpty else { continue }
            turn.markAddressToReconcile(address)
            if isLeader { for key in keys { assignments.queue.append(key) } }
        }
        return true
    }

    /// Records whether another host uses `address`, and wakes its waiting Services. Returns whether that may be new.
    mutating func recordProbeResult(_ finding: ConflictDetection.ProbeResult, for address: IPAddress, at now: Instant)
        -> Bool
    {
        guard conflictDetection.recordResultReturningChanged(finding, for: address, at: now) || finding == .free else {
            return false
        }
        wakeServices(waitingFor: address)
        return true
    }

    // MARK: Due work

    /// Acquires or renews the leader's Lease, if this daemon `isReady`, and reports if MetalLB's controller keeps the
    /// allocation.
    mutating func acquireOrRenewLeaderLease(isReady: Bool, through outbox: inout Outbox, in turn: inout Turn) {
        leadership.acquireOrRenewIfDue(isReady: isReady && mayLead, isYielding: isYielding, through: &outbox, in: &turn)
        metalLB.logControllerChange(isHolder: leadership.holdsLease && settings.allocation == .auto, in: &turn)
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
    mutating func runDueAllocationWork(for cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        requestDueServiceAndLeaseLists(isReachable: cluster.isWatchLive(.service), through: &outbox, in: &turn)
        detectAndReportSlowWrite(among: outbox, in: &turn)
        listServiceLBServices(of: cluster, in: &turn)
        if mayAssign, !cluster.isBetweenHistories {
            reconcileQueueAndStartSwaps(for: cluster, through: &outbox, in: &turn)
        }
        dhcpLeases.sendQueuedRequests(in: &turn)
        ageAndSaveAddressHistory(through: &outbox, in: &turn)
    }

    /// Whether this node may assign addresses now. It may not while the watch on Pods is broken: MetalLB's controller
    /// may have started unnoticed.
    private var mayAssign: Bool {
        isLeader && hasPools && (settings.allocation != .auto || metalLB.isCurrent) && forwardedPorts.isComplete
    }

    /// Starts the probes that are due: for the requested addresses, and on the leader for those that are assigned next.
    mutating func startDueConflictProbes(in turn: inout Turn) {
        guard hasPools, conflictDetection.isProbeSelectionDue(at: turn.now) else { return }
        let ahead = isLeader ? book.nextFreeAddressesToProbe(limit: ConflictDetection.probeAheadLimit) : []
        for probe in conflictDetection.selectDueProbesAndMarkInFlight(ahead: ahead, at: turn.now) {
            turn.emit(.network(.probe(probe)))
        }
    }

    /// Releases the Lease, so that the next leader begins at once, if no write of this one can still take effect.
    /// Otherwise the next leader waits until the Lease expires.
    mutating func releaseLeadershipIfSafe(through outbox: inout Outbox, in turn: inout Turn) {
        let isSettled = leadership.isSettled && !assignments.hasUnsettledWrites && outbox.statusCount == 0
        guard leadership.holdsLease, isSettled || mutations.contains(.releasesEarly) else { return }
        leadership.releaseLease(through: &outbox, in: &turn)
    }

    /// When `runDueAllocationWork` may have something to do.
    func nextDeadlines(with outbox: Outbox) -> [Instant] {
        let review = isLeader ? renumbering.reviewDue : nil
        let own = [relistPause, review, pacer.dueAt, slowWriteDeadline(in: outbox)].compactMap { $0 }
        return own + assignments.nextDeadlines + historyLease.nextDeadlines(isLeader: isLeader)
    }

    // MARK: Status reports

    /// Why Services have no address, or not what they request. A follower simulates the leader's decisions about
    /// `services` in a temporary copy. They differ only by what the leader alone knows of other hosts.
    func allocationFailures(for services: [Service], at now: Instant) -> [ObjectKey: AllocationFailure] {
        guard !isLeader else { return assignments.reasons }
        guard hasPools, !isYielding, !services.isEmpty else { return [:] }
        var copy = self
        copy.assignments = Assignments()
        copy.conflictDetection = ConflictDetection()
        var turn = Turn(at: now, using: PRNG(seed: 0))
        for service in services { copy.reconcileService(service, in: &turn) }
        return copy.assignments.reasons
    }

    /// A message with the number of Services that wait for a free address; nil if none waits.
    var exhaustionProblem: String? {
        let full = assignments.reasons.values.filter { if case .exhausted = $0 { true } else { false } }
        return full.first.map { "\(full.count) service\(full.count == 1 ? " has" : "s have") no address: \($0)" }
    }

    /// What is wrong, the worst first.
    var problems: [String] {
        var problems: [String] = []
        if leadership.role == .yielding, let controller = metalLB.controller {
            problems.append("MetalLB's controller still assigns the addresses (pod \(controller))")
        }
        if let exhaustionProblem { problems.append(exhaustionProblem) }
        let leftAlone = assignments.disputes.leftAloneCount
        if leftAlone > 0 {
            let services = "\(leftAlone) service\(leftAlone == 1 ? "" : "s")"
            problems.append("another controller writes the status of \(services): see the journal")
        }
        return problems
    }
}

extension Allocator {
    /// The invariants that do not hold. Always empty after an event.
    func invariantViolations(at now: Instant) -> [String] {
        leadership.invariantViolations(at: now) + book.violations + assignments.violations
    }
}
