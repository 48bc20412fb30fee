import KubeWatch
import Wire

/// Why clients cannot reach a Service: for `lbd status`, `lbd doctor` and the Event `NotAnnounced`.
extension Instance {
    /// How long a new Service may wait for its address: a DHCP lease and an ARP probe take some seconds each.
    private static let assignmentTime = Duration.seconds(20)
    /// The same for a Service that lbd takes over once the load balancer of its class has ignored it.
    private static let takeoverTime = Duration.seconds(60)
    /// How many Events one review writes: as many as the `EventQueue` sends until the next.
    private static let eventLimit = 50

    /// Whether this node's view of the Services and the other nodes is up to date.
    var isViewCurrent: Bool {
        knowledge.isCurrent && cluster.isLive(.service) && cluster.isLive(.endpointSlice) && !nodes.isolation.isCutOff
    }

    /// Whether MetalLB announces addresses without lbd knowing which node does.
    private var isMetalLBAnnouncing: Bool { pools.isHolding || leavesToSpeakers }

    /// The other nodes whose pods get no traffic.
    var downNodes: Set<String> {
        let states = nodes.hosts.states
        return Set(cluster.nodes.keys).union(states.keys).subtracting([settings.nodeName]).filter {
            NodeCondition(states[$0], cluster.nodes[$0], isCurrent: isViewCurrent).isDown
        }
    }

    // MARK: The Event

    /// Has the leader write a Warning Event about each Service that has been unannounced for the grace period.
    mutating func warnOfOutages(in turn: inout Turn) {
        guard let due = announcer.unserved.reviewDue, due <= turn.now else { return }
        guard isViewCurrent, !knowledge.isLeaving, allocator.leadership.holder != nil else {
            return announcer.unserved.postpone(at: turn.now)
        }
        let isReporter = allocator.leadership.holdsLease
        let entries = announcer.unserved.takeDue(limit: isReporter ? Self.eventLimit : .max, at: turn.now)
        guard isReporter else { return }
        let down = downNodes
        var reported: Set<ObjectKey> = []
        for entry in entries {
            guard let service = cluster.services[entry.service], !service.isBeingDeleted,
                allocator.standing(of: service).holdings.current.contains(entry.address),
                let hindrance = hindrance(of: service, at: overview(of: entry.address, at: turn.now), down: down),
                reported.insert(entry.service).inserted
            else { continue }
            let text = "\(entry.address) is unreachable: \(hindrance). \(hindrance.advice(for: service))"
            turn.tell(service, .warning, "NotAnnounced", text)
        }
    }

    // MARK: No address

    /// Why `service` has no address, given the reason of the last decision. Only the leader knows that it leaves a
    /// status to another controller. On the other nodes the decision is a trial, which ends with a wait for a lease
    /// or a probe.
    func reason(
        _ decided: AllocationFailure?, for service: Service, _ standing: Standing, at now: Instant
    ) -> AllocationFailure? {
        guard standing == .foreign, !isWaiting(service.metadata.key, forLessThan: Self.assignmentTime, at: now) else {
            return decided
        }
        return switch decided {
        case .unproven, .unleased(_, on: _, isUnanswered: false): nil
        default: decided
        }
    }

    /// The outage of a Service that has no address of lbd's. `reason` is that of the last decision about it, and
    /// `problem` what the status says.
    func allocationOutage(
        of service: Service, _ reason: AllocationFailure?, problem: String, at now: Instant
    ) -> Overview.Outage? {
        let key = service.metadata.key
        // The advice has the cure.
        let cause = reason.flatMap { $0.description == problem ? $0.cause : nil } ?? problem
        if !service.ingress.isEmpty {
            guard !allocator.isYielding, !isMetalLBAnnouncing else { return nil }
            if allocator.hasPools, reason == nil || reason == .foreignStatus {
                let advice = AllocationFailure.foreignStatus.remedy(for: key)
                let held = "its status has node addresses, so k3s's ServiceLB probably holds it"
                return .init(.foreignStatus, cause: allocator.hasNodeAddress(service) ? held : cause, advice: advice)
            }
        }
        let isNew = isWaiting(key, forLessThan: Self.assignmentTime, at: now)
        let state: Overview.Outage.State = isNew ? .pending : .down
        switch reason {
        case let failure?:
            let advice = failure.remedy(for: key)
            let outage: Overview.Outage =
                switch failure {
                // Only the leader knows whether its requests go unanswered, or another controller clears the status.
                case .unleased(let pool, on: _, isUnanswered: false) where !isNew:
                    .init(
                        .noLease,
                        cause: "no DHCP server has given it an address for the pool \"\(pool)\", or another "
                            + "controller clears its status",
                        advice: "lbd doctor on the leader says which. \(advice)")
                case .unleased(_, on: _, let isUnanswered):
                    .init(.noLease, isUnanswered ? .down : .pending, cause: cause, advice: advice)
                case _ where failure.isBrief: .init(.noAddress, state, cause: cause, advice: advice)
                default: .init(.noAddress, cause: cause, advice: advice)
                }
            return outage
        case nil where allocator.isYielding:
            let advice = Advice("See MetalLB's Events:", key.kubectl("describe"))
            return .init(.noAddress, state, cause: problem, advice: advice)
        case nil where allocator.pools.pools.isEmpty:
            let advice = Advice("Create an IPAddressPool and an L2Advertisement, or run:", "sudo lbd enroll --dhcp")
            return .init(.noAddress, cause: problem, advice: advice)
        case nil where allocator.leadership.holder == nil:
            let advice = "Check that a node with lbd reaches the API server, and has no `allocate: never` in lbd.yaml."
            return .init(.noAddress, state, cause: problem, advice: advice)
        case nil:
            let advice = Advice("Run lbd doctor on the leader, or see the Service's Events:", key.kubectl("describe"))
            return .init(.noAddress, state, cause: problem, advice: advice)
        }
    }

    /// The outage of a Service that lbd leaves to others; nil if another load balancer has given it an address.
    func outage(ofOther service: Service, at now: Instant) -> Overview.Outage? {
        guard service.ingress.isEmpty, !service.isBeingDeleted else { return nil }
        let key = service.metadata.key
        let what = service.loadBalancerClass.map { "its loadBalancerClass is \($0)" } ?? "it has no loadBalancerClass"
        guard !settings.mayTakeOver(service) else {
            return .init(
                .otherClass, isWaiting(key, forLessThan: Self.takeoverTime, at: now) ? .pending : .down,
                cause: "\(what), and neither that load balancer nor lbd has given it an address yet",
                advice: Advice("lbd takes it over after 30 s. If it does not, see the Events:", key.kubectl("describe"))
            )
        }
        let own = settings.loadBalancerClass.map { "with loadBalancerClass \($0)" } ?? "without a loadBalancerClass"
        let setting = service.loadBalancerClass.map { "set kubernetes.loadBalancerClass to \($0) in" }
        return .init(
            .otherClass, cause: "\(what), so lbd ignores it, and no other load balancer has given it an address",
            advice: "Start the load balancer that it is meant for, or recreate the Service \(own). To switch lbd over "
                + "to such Services instead, \(setting ?? "remove kubernetes.loadBalancerClass from") lbd.yaml.")
    }

    private func isWaiting(_ key: ObjectKey, forLessThan limit: Duration, at now: Instant) -> Bool {
        announcer.unserved.waitingSince[key].map { $0.duration(to: now) < limit } ?? false
    }

    // MARK: Not announced

    /// The outage of `service` because of `hindrance`. `cause` is its description, perhaps with the address.
    func outage(of service: Service, _ hindrance: Hindrance, cause: String) -> Overview.Outage {
        let advice = hindrance.advice(for: service)
        guard case .nodesDown(let nodes) = hindrance else {
            return .init(hindrance == .noEndpoint ? .noEndpoints : .notAnnounced, cause: cause, advice: advice)
        }
        var outage = Overview.Outage(.nodeDown, cause: cause, advice: advice)
        outage.nodes = nodes.sorted()
        return outage
    }

    /// Why traffic to `shown`, an address of `service`, does not reach its endpoints; nil if it does, as far as this
    /// node knows. `down` are the `downNodes`.
    func hindrance(of service: Service, at shown: Overview.Address, down: Set<String>) -> Hindrance? {
        let isAnnounced = shown.owner != nil || !shown.advertisers.isEmpty
        guard knowledge.isCurrent else { return isAnnounced ? nil : .unheard }
        guard let address = IPAddress(shown.address) else { return nil }
        guard !ownership.isWithdrawn(address) else { return .contested }
        let key = service.metadata.key
        let own: TrafficNodes
        do throws(Hindrance) {
            // Also if the address is announced: that may be for another Service that shares it.
            own = try cluster.backends(of: key).trafficNodes(for: service)
        } catch {
            let idle = down.isEmpty ? [] : cluster.endpointNodes(of: key)
            return !idle.isEmpty && idle.isSubset(of: down) ? .nodesDown(idle) : error
        }
        guard !isMetalLBAnnouncing else { return nil }
        if case .only(let names) = own, names.isDisjoint(with: nodes.live.byName.keys) {
            return names.isDisjoint(with: down) ? .noDaemon(names) : .nodesDown(names.intersection(down))
        }
        guard isAnnounced else { return electionHindrance(of: key, at: address, servedBy: own) }
        if let owner = shown.owner {
            let isAstray = !own.includes(owner) && allocator.book.occupants(of: address).count > 1
            return isAstray ? .ownerWithoutEndpoint(owner) : nil
        }
        // The sessions of other nodes are not known here.
        return shown.advertisers == [settings.nodeName] && speaker.upCount == 0 ? .noSession(settings.nodeName) : nil
    }

    /// Why no node announces `address` of the Service `key`, by the rules of the election; nil if one could.
    private func electionHindrance(of key: ObjectKey, at address: IPAddress, servedBy own: TrafficNodes) -> Hindrance? {
        if let pool = allocator.pools.pool(holding: address), !pool.isAnnounced {
            return .noAdvertisement(pool: pool.name)
        }
        guard isAdvertised(address) else { return candidates(for: address)?.hindrance }
        let holders = holders(of: address)
        do throws(Hindrance) {
            _ = try speakers(
                for: address, of: holders.map(\.key) + [key],
                among: TrafficNodes.shared(by: holders.map(\.nodes)) ?? own)
            return nil
        } catch {
            return error
        }
    }
}
