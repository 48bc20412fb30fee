import KubeWatch
import Wire

/// How the leader reconciles each Service.
extension Allocator {
    /// How many Services may wait for probes of unused addresses before other Services' previous ones are assigned.
    private static let probeWaiterLimit = 16

    /// Reconciles the queued Services, up to the limits per turn and of status writes under way.
    mutating func reconcileQueueAndStartSwaps(for cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        if renumbering.popDueLostNetworkRecheck(at: turn.now) { enqueueAllServices(of: cluster) }
        requeueDueDisputedServices(of: cluster, in: &turn)
        var allowance = pacer.itemBudget(at: turn.now)
        reconcileQueuedServices(of: cluster, allowance: &allowance, through: &outbox, in: &turn)
        if allowance > 0 { planAndStartSwaps(of: cluster, through: &outbox, in: &turn) }
        reconcileQueuedServices(of: cluster, allowance: &allowance, through: &outbox, in: &turn)
        pacer.endBatch(pausing: allowance == 0, at: turn.now)
    }

    private mutating func reconcileQueuedServices(
        of cluster: Cluster, allowance: inout Int, through outbox: inout Outbox, in turn: inout Turn
    ) {
        while allowance > 0, outbox.statusCount < Outbox.statusLimit, let key = assignments.popNextService(at: turn.now)
        {
            allowance -= 1
            guard let service = cluster.services[key], assignments.pending[key] == nil else { continue }
            reconcileService(service, in: &turn)
            updateAddressReuseForProbeBacklog()
            sendPendingStatus(of: service, through: &outbox, in: &turn)
        }
    }

    /// Sends the staged status of `service`, if any. For an empty one, the pool annotation names `former`.
    mutating func sendPendingStatus(
        of service: Service, fallbackPool former: Pool? = nil, through outbox: inout Outbox, in turn: inout Turn
    ) {
        let key = service.metadata.key
        guard let decided = assignments.pending[key] else { return }
        let ingress = decided.addresses.map(\.description)
        let pool = (decided.addresses.first.flatMap(pools.pool(holding:)) ?? former)?.name
        let lease =
            decided.addresses.lazy.compactMap(dhcpLeases.holder).first
            ?? (ingress.isEmpty ? nil : service.annotations[Service.leaseAnnotation])
        outbox.send(
            .serviceStatus(decided.base, ingress: ingress, pool: pool, lease: lease), for: .status(key), in: &turn)
    }

    /// Allows other Services' previous addresses to be assigned while many Services wait for probes: addresses are
    /// probed one after the other, and a hundred take ten seconds.
    private mutating func updateAddressReuseForProbeBacklog() {
        let count = assignments.awaitingProbe.count
        conflictDetection.waitingCount = count
        let isBacklogged = avoidsPreviousAddresses ? count > Self.probeWaiterLimit : count > 0
        guard isBacklogged == avoidsPreviousAddresses else { return }
        avoidsPreviousAddresses = !isBacklogged
        for key in assignments.awaitingProbe.sorted() { assignments.queue.append(key) }
    }

    /// Queues all Services. Those with an address come first, so that a duplicate is repaired before anything new is
    /// assigned. Those that request a specific address are next, so that no other gets it by chance.
    mutating func enqueueAllServices(of cluster: Cluster) {
        var rest: [ObjectKey] = []
        for key in cluster.services.keys.sorted() {
            if book.entries[key] != nil { assignments.queue.append(key) } else { rest.append(key) }
        }
        for key in rest where cluster.services[key]?.requestsSpecificAddress == true { assignments.queue.append(key) }
        for key in rest { assignments.queue.append(key) }
        reserveInterruptedSwapTargets(of: cluster)
    }

    /// Decides which addresses `service` should have. A change of its status is staged in `assignments.pending`.
    mutating func reconcileService(_ service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        assignments.clearWaitingState(of: key)
        guard !service.isBeingDeleted else { return }
        guard !isLeftToServiceLB(service) else { return assignments.removeService(key) }
        guard settings.serves(service) || shouldTakeOverOtherClassService(service, at: turn.now) else {
            assignments.removeService(key)
            if let due = nextClassTakeoverCheckTime(of: service, at: turn.now) {
                assignments.scheduleRequeue(of: key, at: due)
            }
            if !service.isLoadBalancer, service.ingressAddresses.contains(where: pools.containsAddressOrHostPart) {
                stageStatusWrite([], to: service)
            }
            return
        }
        let state = assignmentState(of: service)
        let isEmptied = state == .vacant && assignments.emptied.contains(key)
        if state != .foreign, !isEmptied { assignments.disputes.removeUnlessReplaced(key) }
        switch state {
        case .vacant where isEmptied: replaceOrLeaveForeignStatus(of: service, in: &turn)
        case .vacant: allocateAddresses(to: service, in: &turn)
        case .holds(let holdings): keepOrReplaceAddresses(holdings, of: service, in: &turn)
        case .foreign: replaceOrLeaveForeignStatus(of: service, in: &turn)
        }
    }

    /// How long another load balancer has to serve a Service of its class.
    private static let takeoverDelay = Duration.seconds(30)
    /// How often a Service is checked to which another load balancer has assigned an address of lbd's pools.
    private static let takeoverRecheckInterval = Duration.seconds(300)

    /// Whether `service` is of another load balancer's class and that one does not serve it. People who have replaced
    /// it by lbd cannot change the class. Once it has lbd's pool annotation, all nodes treat it like any other Service.
    private mutating func shouldTakeOverOtherClassService(_ service: Service, at now: Instant) -> Bool {
        let key = service.metadata.key
        let addresses = service.ingressAddresses
        // lbd cannot assign an address that is in no pool. One that cannot be probed counts as free, as it does for any
        // other Service, unless the reason is that this node has no link.
        let isOffline = settings.probes && conflictDetection.networks.isEmpty
        let isOurs = addresses.allSatisfy { pools.containsAddressOrHostPart($0) && !isOffline }
        guard settings.mayServeForeignClass(of: service), isOurs, service.ingress.isEmpty == addresses.isEmpty else {
            unservedSince[key] = nil
            return false
        }
        guard let since = unservedSince[key] else {
            unservedSince[key] = now
            for address in addresses where conflictDetection.canProbe(address) {
                conflictDetection.discardResultAndQueueProbe(address)
            }
            return false
        }
        guard since.advanced(by: Self.takeoverDelay) <= now else { return false }
        guard addresses.allSatisfy(conflictDetection.isFreeOrCannotBeProbed) else {
            if since.advanced(by: Self.takeoverRecheckInterval) <= now { unservedSince[key] = nil }
            return false
        }
        return true
    }

    /// When to check again whether another load balancer serves `service`; nil if lbd may not take it over.
    private func nextClassTakeoverCheckTime(of service: Service, at now: Instant) -> Instant? {
        guard settings.mayServeForeignClass(of: service) else { return nil }
        guard let since = unservedSince[service.metadata.key] else {
            return now.advanced(by: Self.takeoverRecheckInterval)
        }
        let first = since.advanced(by: Self.takeoverDelay)
        return first > now
            ? first : max(since.advanced(by: Self.takeoverRecheckInterval), now.advanced(by: Self.takeoverDelay))
    }

    /// Stages a write of `addresses` to the status of `service`. `news` are those to report; nil for all.
    mutating func stageStatusWrite(_ addresses: [IPAddress], news: [IPAddress]? = nil, to service: Service) {
        let isForeign =
            settings.serves(service)
            && (assignmentState(of: service) == .foreign || assignments.emptied.contains(service.metadata.key))
        assignments.pending[service.metadata.key] = Assignments.Pending(
            base: service.metadata, addresses: addresses, addressesToReport: news ?? addresses,
            replacesForeign: isForeign)
    }

    /// Chooses and assigns the addresses of `service`. It keeps what it has until it can get what it requests.
    mutating func allocateAddresses(to service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        guard case .success(let request) = service.parsedRequest(in: pools) else {
            return reportInvalidRequest(of: service, in: &turn)
        }
        do throws(AllocationFailure) {
            let addresses = try chooseAddresses(for: request, preferringExistingOf: service)
            assignments.waiting.markGroupForRetry(WaitingList.Group(request))
            reserveAndStageStatusWrite(addresses, to: service, for: request, in: &turn)
        } catch {
            assignments.waiting.insert(key, waitingFor: WaitingList.Group(request))
            assignments.swaps.addWaitingIfBlockedOrSwapping(
                key, isBlocked: error.isUsedByOtherServices && !service.ingress.isEmpty)
            guard checkIfWaitingAndRequestProbes(after: error) else {
                return reportAllocationFailure(error, of: service, in: &turn)
            }
            assignments.markAwaitingProbe(error, for: key, requesting: request)
        }
    }

    /// Returns whether `failure` only means a wait for a DHCP lease or for probes. Such probes get priority.
    private mutating func checkIfWaitingAndRequestProbes(after failure: AllocationFailure) -> Bool {
        if case .unleased(_, on: _, let isUnanswered) = failure { return !isUnanswered }
        guard case .awaitingProbe(let addresses) = failure else { return false }
        for address in addresses { conflictDetection.requestPriorityProbe(for: address) }
        return true
    }

    private mutating func reserveAndStageStatusWrite(
        _ addresses: [IPAddress], to service: Service, for request: Request, in turn: inout Turn
    ) {
        markFreedAndWakeWaitingServices(
            book.reserve(addresses, for: service.metadata.key, sharing: request.sharing), in: &turn)
        // The other Services that share a lease may be deleted before this write takes effect.
        for address in addresses { joinExistingDHCPLease(of: address, for: service.metadata.key) }
        let holdings = assignmentState(of: service).assigned
        let remnants = oldAddressesToKeep(of: holdings, beside: addresses, for: request, at: turn.now)
        // A Service that moves to another network keeps its address of the other family, which is not reported.
        let isMove = !holdings.former.isEmpty || !holdings.gone.isEmpty
        let news = isMove ? addresses.filter { !holdings.current.contains($0) } : addresses
        stageStatusWrite(addresses + remnants, news: news, to: service)
    }

    /// Chooses the addresses, in this order of preference: those reserved by a write whose outcome is unknown; those in
    /// the status; the successor of an address in a former network; those of a Service with the same sharing key;
    /// those that the Service had before; the first free ones.
    mutating func chooseAddresses(for request: Request, preferringExistingOf service: Service) throws(AllocationFailure)
        -> [IPAddress]
    {
        let key = service.metadata.key
        let holdings = assignmentState(of: service).assigned
        let old = (book.entries[key]?.reserved ?? []) + holdings.current + service.ingressAddresses
        let mayKeep = { [forwardedPorts] (address: IPAddress) -> Bool in
            let port = forwardedPorts.conflictingForward(
                forUID: request.uid, withPorts: request.sharing.ports, at: address)
            return port.map { !$0.justifiesEviction && holdings.current.contains(address) } ?? true
        }
        var kept: [IPAddress] = []
        for family in request.families {
            var address = old.first { address in
                address.family == family && request.allows(address, in: pools)
                    && book.reservedAddresses[address]?.forcesReassignment != true
                    && book.conflictingService(for: key, at: address, sharing: request.sharing) == nil
                    && mayKeep(address) && kept.allSatisfy { pools.pool(holding: $0)?.contains(address) ?? false }
            }
            if address == nil, family == .ipv6 {
                address = try renumberedAddress(for: request, of: service, keeping: kept)
            }
            if let address { kept.append(address) }
        }
        var preferred = try chooseSharedAddresses(for: request, of: key, keeping: kept)
        preferred += try reusablePreviousAddresses(for: request, of: key, keeping: kept + preferred)
        if !preferred.isEmpty {
            do throws(AllocationFailure) {
                return try chooseAddresses(for: request, keeping: kept + preferred, of: key)
            } catch {
                // That address's pool may lack the other family. What the Service asks for matters more.
                if error.isTransient { throw error }
            }
        }
        guard !kept.isEmpty, request.families.count > 1 else {
            return try chooseAddresses(for: request, keeping: kept, of: key)
        }
        return try chooseDualStackAddresses(for: request, preferring: kept, of: key)
    }

    /// Chooses addresses of two families: `kept`, which the Service has, and the missing one from the same pool. If
    /// that pool has none of the other family and another pool has both, the Service moves there.
    private mutating func chooseDualStackAddresses(
        for request: Request, preferring kept: [IPAddress], of key: ObjectKey
    ) throws(AllocationFailure) -> [IPAddress] {
        let beside = Result { () throws(AllocationFailure) in
            try chooseAddresses(for: request, keeping: kept, of: key)
        }
        switch beside {
        case .success(let addresses) where addresses.count == request.families.count: return addresses
        case .failure(let error) where error.isTransient: throw error
        case .success, .failure: break
        }
        let anew = Result { () throws(AllocationFailure) in try chooseAddresses(for: request, keeping: [], of: key) }
        switch anew {
        case .success(let addresses) where addresses.count == request.families.count: return addresses
        case .failure(let error) where error.isTransient: throw error
        case .success, .failure: return try beside.get()
        }
    }

    private mutating func keepOrReplaceAddresses(
        _ holdings: AssignedAddresses, of service: Service, in turn: inout Turn
    ) {
        let key = service.metadata.key
        keepDHCPLeasesAndDropExpired(holdings, of: service, in: &turn)
        let addresses = holdings.current
        for address in addresses {
            // A Service that shares an address adds ports without lbd's consent.
            let forward = forwardedPorts.conflictingForward(
                forUID: service.metadata.uid, withPorts: service.ports, at: address)
            if let forward, forward.justifiesEviction {
                return stageReassignmentAfterConflict(
                    service, from: address, of: addresses, because: .forwarded(forward), in: &turn)
            }
            guard let firstAssignee = book.earlierConflictingService(for: key, at: address) else { continue }
            if forward == nil, let end = book.sharingGraceEnd(of: key, and: firstAssignee, at: turn.now) {
                assignments.scheduleRequeue(of: key, at: end)
                continue
            }
            return stageReassignmentAfterConflict(
                service, from: address, of: addresses, because: .duplicate(address, of: firstAssignee), in: &turn)
        }
        if serviceLB.isCleared(service.metadata), assignments.pending[key] == nil {
            return stageStatusWrite(service.ingressAddresses, news: [], to: service)
        }
        guard case .success(let request) = service.parsedRequest(in: pools) else {
            return reportInvalidRequest(of: service, in: &turn)
        }
        scheduleLostNetworkRecheck(of: holdings.gone, at: turn.now)
        let isWaiting = keepsAddressOfLostNetwork(holdings, for: request, at: turn.now)
        let isSettled = isWaiting || request.isSatisfied(by: addresses, in: pools)
        let remnants = oldAddressesToKeep(of: holdings, beside: addresses, for: request, at: turn.now)
        let hasLeftovers = remnants.count < holdings.former.count + holdings.gone.count
        // A Service that asks for an address in a network that is gone has nowhere to move.
        guard isSettled || hasLeftovers && request.addresses.contains(where: holdings.gone.contains) else {
            return allocateAddresses(to: service, in: &turn)
        }
        if isSettled { assignments.failures[key] = nil }
        let isIncomplete = isSettled && !isWaiting && addresses.count < request.families.count
        if isIncomplete, tryAddSecondFamily(to: addresses, of: service, for: request, in: &turn) { return }
        let needsAnnotations =
            !settings.serves(service)
            || isSettled && popOrScheduleAnnotationRepair(for: service, with: addresses, at: turn.now)
        if hasLeftovers || needsAnnotations { stageStatusWrite(addresses + remnants, news: [], to: service) }
    }

    /// Tries to add the optional second family to the `addresses` of `service`. Returns whether it gets such an address
    /// now, or may get one after a probe.
    private mutating func tryAddSecondFamily(
        to addresses: [IPAddress], of service: Service, for request: Request, in turn: inout Turn
    ) -> Bool {
        var isOpen = false
        do throws(AllocationFailure) {
            let hasIPv6 = addresses.contains { $0.family == .ipv6 }
            let successor = hasIPv6 ? nil : try renumberedAddress(for: request, of: service, keeping: addresses)
            let kept = addresses + [successor].compactMap { $0 }
            let both = try chooseAddresses(for: request, keeping: kept, of: service.metadata.key)
            if both.count > addresses.count {
                assignments.waiting.markGroupForRetry(WaitingList.Group(request))
                reserveAndStageStatusWrite(both, to: service, for: request, in: &turn)
                return true
            }
        } catch { isOpen = checkIfWaitingAndRequestProbes(after: error) }
        assignments.waiting.insert(service.metadata.key, waitingFor: WaitingList.Group(request))
        return isOpen
    }

    /// Assigns `service` another address, or none if no other is free, because another Service had `address` or one of
    /// its ports first.
    private mutating func stageReassignmentAfterConflict(
        _ service: Service, from address: IPAddress, of held: [IPAddress], because reason: AllocationFailure,
        in turn: inout Turn
    ) {
        let key = service.metadata.key
        assignments.reasons[key] = reason
        let message = "\(reason.cause): \"\(key)\" gets another address"
        if assignments.failures.updateValue(message, forKey: key) != message {
            turn.log(.warning, .duplicateRepaired, message, service: key, address: address)
            turn.recordEvent(for: service, .warning, "DuplicateAddress", message)
        }
        guard case .success(let request) = service.parsedRequest(in: pools) else {
            return stageStatusWrite([], to: service)
        }
        let kept = held.filter { $0 != address && request.allows($0, in: pools) }
        guard
            let others = (try? chooseAddresses(for: request, keeping: kept, of: key))
                ?? (try? chooseAddresses(for: request, of: key))
        else { return stageStatusWrite([], to: service) }
        reserveAndStageStatusWrite(others, to: service, for: request, in: &turn)
    }

    // MARK: Reporting

    /// Reports that the request of `service` is not valid.
    private mutating func reportInvalidRequest(of service: Service, in turn: inout Turn) {
        guard case .failure(let error) = service.parsedRequest(in: pools) else { return }
        reportAllocationFailure(.invalid(error), of: service, in: &turn)
    }

    private mutating func reportAllocationFailure(
        _ failure: AllocationFailure, of service: Service, in turn: inout Turn
    ) {
        let key = service.metadata.key
        assignments.reasons[key] = failure
        let message = "Failed to allocate IP for \"\(key)\": \(failure)"
        guard assignments.failures.updateValue(message, forKey: key) != message else { return }
        turn.log(.warning, .allocationFailed, message, service: key)
        let reason = if case .forwarded = failure { "WaitingForRouter" } else { "AllocationFailed" }
        turn.recordEvent(for: service, .warning, reason, message)
    }

    /// Reports that `service` has got `addresses`, and which parts of its request were ignored.
    mutating func reportAllocated(_ addresses: [IPAddress], to service: Service, in turn: inout Turn) {
        guard !addresses.isEmpty else { return }
        let key = service.metadata.key
        for address in addresses {
            turn.log(.info, .addressAllocated, "\"\(key)\" has the address \(address)", service: key, address: address)
        }
        let words = addresses.map { "\"\($0)\"" }.joined(separator: ", ")
        turn.recordEvent(for: service, .normal, "IPAllocated", "Assigned IP \(words)")
        reportWhyNotShared(service, in: &turn)
        reportIgnoredSettings(of: service, in: &turn)
    }

    /// Reports the ignored settings of `service`, except those that its `old` version had too.
    func reportIgnoredSettings(of service: Service, since old: Service? = nil, in turn: inout Turn) {
        let reported = old.map { $0.ignoredSettingWarnings(for: try? Request($0, in: pools)) } ?? []
        for remark in service.ignoredSettingWarnings(for: try? Request(service, in: pools))
        where !reported.contains(remark) {
            turn.recordEvent(for: service, .warning, "NotHeeded", remark)
        }
    }
}
