import ClusterState
import KubeWatch
import Wire

/// How the leader reconciles each Service.
extension Allocator {
    /// How many Services may wait for probes of unused addresses before other Services' previous ones are assigned.
    private static let patientLimit = 16

    /// Reconciles the queued Services, up to the limits per turn and of status writes under way.
    mutating func assign(_ cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        if renumbering.takeReview(at: turn.now) { queueAll(cluster) }
        resumeDisputes(of: cluster, in: &turn)
        var allowance = pacer.allowance(at: turn.now)
        decideQueued(of: cluster, allowance: &allowance, through: &outbox, in: &turn)
        if allowance > 0 { planSwaps(of: cluster, through: &outbox, in: &turn) }
        decideQueued(of: cluster, allowance: &allowance, through: &outbox, in: &turn)
        pacer.endTurn(yields: allowance == 0, at: turn.now)
    }

    private mutating func decideQueued(
        of cluster: Cluster, allowance: inout Int, through outbox: inout Outbox, in turn: inout Turn
    ) {
        while allowance > 0, outbox.statusCount < Outbox.statusLimit, let key = assignments.next(at: turn.now) {
            allowance -= 1
            guard let service = cluster.services[key], assignments.pending[key] == nil else { continue }
            decide(service, in: &turn)
            considerRush()
            sendStatus(of: service, through: &outbox, in: &turn)
        }
    }

    /// Sends the staged status of `service`, if any. For an empty one, the pool annotation names `former`.
    mutating func sendStatus(
        of service: Service, noting former: Pool? = nil, through outbox: inout Outbox, in turn: inout Turn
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
    private mutating func considerRush() {
        let count = assignments.awaitingProof.count
        conflictDetection.waitingCount = count
        let isBacklogged = sparesRemembered ? count > Self.patientLimit : count > 0
        guard isBacklogged == sparesRemembered else { return }
        sparesRemembered = !isBacklogged
        for key in assignments.awaitingProof.sorted() { assignments.queue.append(key) }
    }

    /// Queues all Services. Those with an address come first, so that a duplicate is repaired before anything new is
    /// assigned. Those that request a specific address are next, so that no other gets it by chance.
    mutating func queueAll(_ cluster: Cluster) {
        var rest: [ObjectKey] = []
        for key in cluster.services.keys.sorted() {
            if book.entries[key] != nil { assignments.queue.append(key) } else { rest.append(key) }
        }
        for key in rest where cluster.services[key]?.namesAddress == true { assignments.queue.append(key) }
        for key in rest { assignments.queue.append(key) }
        resumeSwaps(of: cluster)
    }

    /// Decides which addresses `service` should have. A change of its status is staged in `assignments.pending`.
    mutating func decide(_ service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        assignments.reconsider(key)
        guard !service.isBeingDeleted else { return }
        guard settings.serves(service) || takesOver(service, at: turn.now) else {
            assignments.forget(key)
            if let due = takeoverDue(of: service, at: turn.now) { assignments.revisit(key, at: due) }
            if !service.isLoadBalancer, service.ingressAddresses.contains(where: pools.isOurs) {
                write([], to: service)
            }
            return
        }
        let state = standing(of: service)
        let isEmptied = state == .vacant && assignments.emptied.contains(key)
        if state != .foreign, !isEmptied { assignments.disputes.end(key) }
        switch state {
        case .vacant where isEmptied: replaceForeign(service, in: &turn)
        case .vacant: give(service, in: &turn)
        case .holds(let holdings): keep(holdings, of: service, in: &turn)
        case .foreign: replaceForeign(service, in: &turn)
        }
    }

    /// How long another load balancer has to serve a Service of its class.
    private static let othersTime = Duration.seconds(30)
    /// How often a Service is checked to which another load balancer has assigned an address of lbd's pools.
    private static let othersPeriod = Duration.seconds(300)

    /// Whether `service` is of another load balancer's class and that one does not serve it. People who have replaced
    /// it by lbd cannot change the class. Once it has lbd's pool annotation, all nodes treat it like any other Service.
    private mutating func takesOver(_ service: Service, at now: Instant) -> Bool {
        let key = service.metadata.key
        let addresses = service.ingressAddresses
        // lbd cannot assign an address that is in no pool. One that cannot be probed counts as free, as it does for any
        // other Service, unless the reason is that this node has no link.
        let isOffline = settings.probes && conflictDetection.networks.isEmpty
        let isOurs = addresses.allSatisfy { pools.isOurs($0) && !isOffline }
        guard settings.mayTakeOver(service), isOurs, service.ingress.isEmpty == addresses.isEmpty else {
            forsaken[key] = nil
            return false
        }
        guard let since = forsaken[key] else {
            forsaken[key] = now
            for address in addresses where conflictDetection.canProbe(address) { conflictDetection.doubt(address) }
            return false
        }
        guard since.advanced(by: Self.othersTime) <= now else { return false }
        guard addresses.allSatisfy(conflictDetection.isFree) else {
            if since.advanced(by: Self.othersPeriod) <= now { forsaken[key] = nil }
            return false
        }
        return true
    }

    /// When to check again whether another load balancer serves `service`; nil if lbd may not take it over.
    private func takeoverDue(of service: Service, at now: Instant) -> Instant? {
        guard settings.mayTakeOver(service) else { return nil }
        guard let since = forsaken[service.metadata.key] else { return now.advanced(by: Self.othersPeriod) }
        let first = since.advanced(by: Self.othersTime)
        return first > now ? first : max(since.advanced(by: Self.othersPeriod), now.advanced(by: Self.othersTime))
    }

    /// Stages a write of `addresses` to the status of `service`. `news` are those to report; nil for all.
    mutating func write(_ addresses: [IPAddress], news: [IPAddress]? = nil, to service: Service) {
        let isForeign =
            settings.serves(service)
            && (standing(of: service) == .foreign || assignments.emptied.contains(service.metadata.key))
        assignments.pending[service.metadata.key] = Assignments.Pending(
            base: service.metadata, addresses: addresses, news: news ?? addresses, replacesForeign: isForeign)
    }

    /// Chooses and assigns the addresses of `service`. It keeps what it has until it can get what it requests.
    mutating func give(_ service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        guard case .success(let request) = service.wish(in: pools) else { return fail(service, in: &turn) }
        do throws(AllocationFailure) {
            let addresses = try choose(for: request, preferringThoseOf: service)
            assignments.waiting.succeeded(WaitingList.Group(request))
            give(addresses, to: service, for: request, in: &turn)
        } catch {
            assignments.waiting.insert(key, waitingFor: WaitingList.Group(request))
            assignments.swaps.noteFailure(of: key, isBlocked: error.isForOthers && !service.ingress.isEmpty)
            guard needsTimeOnly(error) else { return report(error, of: service, in: &turn) }
            assignments.awaitProof(error, for: key, asking: request)
        }
    }

    /// Returns whether `failure` only means a wait for a DHCP lease or for probes. Such probes get priority.
    private mutating func needsTimeOnly(_ failure: AllocationFailure) -> Bool {
        if case .unleased(_, on: _, let isUnanswered) = failure { return !isUnanswered }
        guard case .unproven(let addresses) = failure else { return false }
        for address in addresses { conflictDetection.want(address) }
        return true
    }

    private mutating func give(
        _ addresses: [IPAddress], to service: Service, for request: Request, in turn: inout Turn
    ) {
        giveUp(book.reserve(addresses, for: service.metadata.key, sharing: request.sharing), in: &turn)
        // The other Services that share a lease may be deleted before this write takes effect.
        for address in addresses where dhcpLeases.holder(of: address) != nil { keepLease(of: address, for: service) }
        let holdings = standing(of: service).holdings
        let remnants = remnants(of: holdings, beside: addresses, for: request, at: turn.now)
        // A Service that moves to another network keeps its address of the other family, which is not reported.
        let isMove = !holdings.former.isEmpty || !holdings.gone.isEmpty
        let news = isMove ? addresses.filter { !holdings.current.contains($0) } : addresses
        write(addresses + remnants, news: news, to: service)
    }

    /// Chooses the addresses, in this order of preference: those reserved by a write whose outcome is unknown; those in
    /// the status; the successor of an address in a former network; those of a Service with the same sharing key;
    /// those that the Service had before; the first free ones.
    mutating func choose(for request: Request, preferringThoseOf service: Service) throws(AllocationFailure)
        -> [IPAddress]
    {
        let key = service.metadata.key
        let holdings = standing(of: service).holdings
        let old = (book.entries[key]?.reserved ?? []) + holdings.current + service.ingressAddresses
        let mayKeep = { [forwardedPorts] (address: IPAddress) -> Bool in
            let port = forwardedPorts.exposing(request.uid, request.sharing.ports, at: address)
            return port.map { !$0.evicts && holdings.current.contains(address) } ?? true
        }
        var kept: [IPAddress] = []
        for family in request.families {
            var address = old.first { address in
                address.family == family && request.allows(address, in: pools)
                    && book.obstacles[address]?.isFinal != true
                    && book.rival(of: key, at: address, sharing: request.sharing) == nil
                    && mayKeep(address)
                    && kept.allSatisfy { pools.pool(holding: $0)?.contains(address) ?? false }
            }
            if address == nil, family == .ipv6 { address = try heir(for: request, of: service, beside: kept) }
            if let address { kept.append(address) }
        }
        var preferred = try shared(for: request, of: key, beside: kept)
        preferred += try former(for: request, of: key, beside: kept + preferred)
        if !preferred.isEmpty {
            do throws(AllocationFailure) {
                return try choose(for: request, keeping: kept + preferred, of: key)
            } catch {
                // That address's pool may lack the other family. What the Service asks for matters more.
                if error.isBrief { throw error }
            }
        }
        guard !kept.isEmpty, request.families.count > 1 else { return try choose(for: request, keeping: kept, of: key) }
        return try chooseBoth(for: request, preferring: kept, of: key)
    }

    /// Chooses addresses of two families: `kept`, which the Service has, and the missing one from the same pool. If
    /// that pool has none of the other family and another pool has both, the Service moves there.
    private mutating func chooseBoth(
        for request: Request, preferring kept: [IPAddress], of key: ObjectKey
    ) throws(AllocationFailure) -> [IPAddress] {
        let beside = attempt(request, keeping: kept, of: key)
        switch beside {
        case .success(let addresses) where addresses.count == request.families.count: return addresses
        case .failure(let error) where error.isBrief: throw error
        case .success, .failure: break
        }
        let anew = attempt(request, keeping: [], of: key)
        switch anew {
        case .success(let addresses) where addresses.count == request.families.count: return addresses
        case .failure(let error) where error.isBrief: throw error
        case .success, .failure: return try beside.get()
        }
    }

    private mutating func attempt(
        _ request: Request, keeping kept: [IPAddress], of key: ObjectKey
    ) -> Result<[IPAddress], AllocationFailure> {
        do throws(AllocationFailure) {
            return .success(try choose(for: request, keeping: kept, of: key))
        } catch {
            return .failure(error)
        }
    }

    private mutating func keep(_ holdings: Holdings, of service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        keepLeases(holdings, of: service, in: &turn)
        let addresses = holdings.current
        for address in addresses {
            // A Service that shares an address adds ports without lbd's consent.
            let forward = forwardedPorts.exposing(service.metadata.uid, service.ports, at: address)
            if let forward, forward.evicts {
                return repair(service, address, of: addresses, because: .forwarded(forward), in: &turn)
            }
            guard let firstAssignee = book.elder(of: key, at: address) else { continue }
            if forward == nil, let end = book.graceEnd(of: key, beside: firstAssignee, at: turn.now) {
                assignments.revisit(key, at: end)
                continue
            }
            return repair(service, address, of: addresses, because: .duplicate(address, of: firstAssignee), in: &turn)
        }
        guard case .success(let request) = service.wish(in: pools) else { return fail(service, in: &turn) }
        review(holdings.gone, at: turn.now)
        let isWaiting = isWaiting(holdings, for: request, at: turn.now)
        let isSettled = isWaiting || request.isMet(by: addresses, in: pools)
        let remnants = remnants(of: holdings, beside: addresses, for: request, at: turn.now)
        let hasLeftovers = remnants.count < holdings.former.count + holdings.gone.count
        // A Service that asks for an address in a network that is gone has nowhere to move.
        guard isSettled || hasLeftovers && request.addresses.contains(where: holdings.gone.contains) else {
            return give(service, in: &turn)
        }
        if isSettled { assignments.failures[key] = nil }
        let isIncomplete = isSettled && !isWaiting && addresses.count < request.families.count
        if isIncomplete, complete(addresses, of: service, for: request, in: &turn) { return }
        let needsAnnotations =
            !settings.serves(service) || isSettled && isOriginDue(of: service, with: addresses, at: turn.now)
        if hasLeftovers || needsAnnotations { write(addresses + remnants, news: [], to: service) }
    }

    /// Tries to add the optional second family to the `addresses` of `service`. Returns whether it gets such an address
    /// now, or may get one after a probe.
    private mutating func complete(
        _ addresses: [IPAddress], of service: Service, for request: Request, in turn: inout Turn
    ) -> Bool {
        var isOpen = false
        do throws(AllocationFailure) {
            let hasIPv6 = addresses.contains { $0.family == .ipv6 }
            let successor = hasIPv6 ? nil : try heir(for: request, of: service, beside: addresses)
            let kept = addresses + [successor].compactMap { $0 }
            let both = try choose(for: request, keeping: kept, of: service.metadata.key)
            if both.count > addresses.count {
                assignments.waiting.succeeded(WaitingList.Group(request))
                give(both, to: service, for: request, in: &turn)
                return true
            }
        } catch {
            isOpen = needsTimeOnly(error)
        }
        assignments.waiting.insert(service.metadata.key, waitingFor: WaitingList.Group(request))
        return isOpen
    }

    /// Assigns `service` another address, or none if no other is free, because another Service had `address` or one of
    /// its ports first.
    private mutating func repair(
        _ service: Service, _ address: IPAddress, of held: [IPAddress], because reason: AllocationFailure,
        in turn: inout Turn
    ) {
        let key = service.metadata.key
        assignments.reasons[key] = reason
        let message = "\(reason.cause): \"\(key)\" gets another address"
        if assignments.failures.updateValue(message, forKey: key) != message {
            turn.record(.warning, .duplicateRepaired, message, service: key, address: address)
            turn.tell(service, .warning, "DuplicateAddress", message)
        }
        guard case .success(let request) = service.wish(in: pools) else { return write([], to: service) }
        let kept = held.filter { $0 != address && request.allows($0, in: pools) }
        guard
            let others = (try? choose(for: request, keeping: kept, of: key))
                ?? (try? choose(for: request, of: key))
        else { return write([], to: service) }
        give(others, to: service, for: request, in: &turn)
    }

    // MARK: Reporting

    /// Reports that the request of `service` is not valid.
    private mutating func fail(_ service: Service, in turn: inout Turn) {
        guard case .failure(let error) = service.wish(in: pools) else { return }
        report(.invalid(error), of: service, in: &turn)
    }

    private mutating func report(_ failure: AllocationFailure, of service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        assignments.reasons[key] = failure
        let message = "Failed to allocate IP for \"\(key)\": \(failure)"
        guard assignments.failures.updateValue(message, forKey: key) != message else { return }
        turn.record(.warning, .allocationFailed, message, service: key)
        let reason = if case .forwarded = failure { "WaitingForRouter" } else { "AllocationFailed" }
        turn.tell(service, .warning, reason, message)
    }

    /// Reports that `service` has got `addresses`, and which parts of its request were ignored.
    mutating func tellAllocated(_ addresses: [IPAddress], to service: Service, in turn: inout Turn) {
        guard !addresses.isEmpty else { return }
        let key = service.metadata.key
        for address in addresses {
            turn.record(
                .info, .addressAllocated, "\"\(key)\" has the address \(address)", service: key, address: address)
        }
        let words = addresses.map { "\"\($0)\"" }.joined(separator: ", ")
        turn.tell(service, .normal, "IPAllocated", "Assigned IP \(words)")
        tellUnshared(service, in: &turn)
        tellUnheeded(of: service, in: &turn)
    }

    /// Reports the ignored settings of `service`, except those that its `old` version had too.
    func tellUnheeded(of service: Service, since old: Service? = nil, in turn: inout Turn) {
        let reported = old.map { $0.remarks(on: try? Request($0, in: pools)) } ?? []
        for remark in service.remarks(on: try? Request(service, in: pools)) where !reported.contains(remark) {
            turn.tell(service, .warning, "NotHeeded", remark)
        }
    }
}
