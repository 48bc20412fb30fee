import KubeWatch
import Membership
import Wire

/// What `lbd status` says about the assignment of one Service.
package struct AssignmentStatus: Sendable {
    /// The Service.
    package let service: Service
    /// The addresses that lbd has given it.
    package let assigned: AssignedAddresses
    /// Why it has no address, or not what it asks for.
    package let problem: String?
    /// The same for a Service without any address of lbd's.
    package let outage: Overview.Outage?
    /// The first of its settings that lbd ignores.
    package let warning: String?
}

/// Why Services have no address, for `lbd status` and `lbd doctor`. It only reads.
extension AddressController {
    /// How long a new Service may wait for its address: a DHCP lease and an ARP probe take some seconds each.
    private static let assignmentTime = Duration.seconds(20)
    /// The same for a Service that lbd takes over once the load balancer of its class has ignored it.
    private static let takeoverTime = Duration.seconds(60)

    /// A Service, what it has, and what it asks for; nil if that is not valid.
    private typealias Case = (service: Service, assignment: AssignmentState, request: Request?)

    /// What `transform` makes of the status of each Service that lbd serves, ascending, without the nils. `waitTime`
    /// says how long one has been without an address.
    package func compactMapAssignmentStatuses<Result>(
        waitTime: (ObjectKey) -> Duration?, _ state: ObservedState, _ nodes: ClusterMembership, at now: Instant,
        _ transform: (AssignmentStatus) -> Result?
    ) -> [Result] {
        // Only positions are collected: copies of thousands of Services would take megabytes.
        let services = state.cluster.services
        let keys = services.keys
        let positions = keys.indices.filter { serves(services.values[$0]) }.sorted { keys[$0] < keys[$1] }
        // Most Services have what they ask for. Only the others get a trial decision.
        var open: [Service] = []
        for position in state.lifecycle.isCurrent && !isLeader ? positions : [] {
            let service = services.values[position]
            if !holdsRequestedAddressesAlone(makeCase(service)) { open.append(service) }
        }
        let failures = allocator.allocationFailures(for: open, at: now)
        let isMetalLBAnnouncing = isMetalLBAnnouncingOutsideGossip(state, nodes)
        func status(at position: [ObjectKey: Service].Index) -> AssignmentStatus {
            let one = makeCase(services.values[position])
            let isNew = waitTime(one.service.metadata.key) ?? Self.assignmentTime < Self.assignmentTime
            var failure = failures[one.service.metadata.key]
            // Only the leader knows that it leaves a status to another controller. On the other nodes the trial ends
            // with a wait for a lease or a probe.
            switch failure {
            case .awaitingProbe, .unleased(_, on: _, isUnanswered: false):
                if one.assignment == .foreign, !isNew { failure = nil }
            default: break
            }
            let problem = reservedAddressProblem(of: one.service) ?? assignmentProblem(of: one, failure)
            let outage = (one.assignment.addresses.isEmpty ? problem : nil).flatMap {
                unassignedOutage(
                    of: one.service, failure, problem: $0, isNew: isNew, isMetalLBAnnouncing: isMetalLBAnnouncing)
            }
            return AssignmentStatus(
                service: one.service, assigned: one.assignment.assigned, problem: problem, outage: outage,
                warning: one.service.ignoredSettingWarnings(for: one.request).first)
        }
        // An array that grows would take up to three times its size.
        var results: [Result] = []
        results.reserveCapacity(positions.count)
        for position in positions { if let result = transform(status(at: position)) { results.append(result) } }
        return results
    }

    private func makeCase(_ service: Service) -> Case {
        (service, allocator.assignmentState(of: service), try? service.parsedRequest(in: pools).get())
    }

    private func serves(_ service: Service) -> Bool {
        allocator.settings.serves(service) && !allocator.isLeftToServiceLB(service)
    }

    /// Whether the Service has what it asks for, and has it alone.
    private func holdsRequestedAddressesAlone(_ one: Case) -> Bool {
        guard case .holds(let holdings) = one.assignment, holdings.former.isEmpty, holdings.gone.isEmpty,
            one.request?.isSatisfied(by: holdings.current, in: allocator.pools) == true
        else { return false }
        return holdings.current.allSatisfy {
            allocator.book.assignees(of: $0).count == 1 && allocator.book.reservedAddresses[$0] == nil
        }
    }

    /// Says that a node or a gateway has an address of `service` too.
    private func reservedAddressProblem(of service: Service) -> String? {
        for address in service.ingressAddresses {
            if let reserved = allocator.book.reservedAddresses[address], reserved.isMisconfiguration {
                return "\(address) is \(reserved)"
            }
        }
        return nil
    }

    /// Why the Service has no address, or not what it asks for; `reason` is that of the last decision about it.
    private func assignmentProblem(of one: Case, _ reason: AllocationFailure?) -> String? {
        guard allocator.hasPools else { return "there are no pools yet" }
        let (service, assignment) = (one.service, one.assignment)
        // Another node is in the address's network, though this one is not.
        for address in assignment.assigned.gone where allocator.hasLiveNodeInNetwork(of: address) { return nil }
        if assignment == .vacant, service.isBeingDeleted { return "it is being deleted" }
        if let reason { return reason.description }
        if assignment == .foreign {
            return "lbd did not assign its address: another controller did, or its pool was removed"
        }
        if let request = one.request, request.isSatisfied(by: assignment.assigned.current, in: allocator.pools) {
            return nil
        }
        if allocator.isYielding, let controller = allocator.metalLB.controller {
            return "MetalLB's controller (pod \(controller)) assigns the addresses, and has not assigned it one"
        }
        guard let leader = allocator.leadership.holder else { return "there is no leader yet to assign it an address" }
        guard leader != allocator.settings.nodeName else { return "it is about to get an address" }
        return "the leader, node \"\(leader)\", has not assigned it an address yet: `lbd status` there may show why"
    }

    /// The outage of a Service that has no address of lbd's. `reason` is that of the last decision about it, and
    /// `problem` what the status says.
    private func unassignedOutage(
        of service: Service, _ reason: AllocationFailure?, problem: String, isNew: Bool, isMetalLBAnnouncing: Bool
    ) -> Overview.Outage? {
        let key = service.metadata.key
        // The advice has the remedy.
        let cause = reason.flatMap { $0.description == problem ? $0.cause : nil } ?? problem
        if !service.ingress.isEmpty {
            guard !allocator.isYielding, !isMetalLBAnnouncing else { return nil }
            if allocator.hasPools, reason == nil || reason == .foreignStatus {
                let advice = AllocationFailure.foreignStatus.doctorAdvice(for: key)
                let held = "its status has node addresses, so k3s's ServiceLB probably holds it"
                return .init(
                    .foreignStatus, cause: allocator.hasNodeAddressInStatus(service) ? held : cause, advice: advice)
            }
        }
        let state: Overview.Outage.State = isNew ? .pending : .down
        switch reason {
        case let failure?:
            let advice = failure.doctorAdvice(for: key)
            return switch failure {
            // Only the leader knows whether its requests go unanswered, or another controller clears the status.
            case .unleased(let pool, on: _, isUnanswered: false) where !isNew:
                .init(
                    .noLease,
                    cause: "no DHCP server has given it an address for the pool \"\(pool)\", or another "
                        + "controller clears its status", advice: "lbd doctor on the leader says which. \(advice)")
            case .unleased(_, on: _, let isUnanswered):
                .init(.noLease, isUnanswered ? .down : .pending, cause: cause, advice: advice)
            case _ where failure.isTransient: .init(.noAddress, state, cause: cause, advice: advice)
            default: .init(.noAddress, cause: cause, advice: advice)
            }
        case nil where allocator.isYielding:
            let advice = Advice("See MetalLB's Events:", key.kubectlServiceCommand("describe"))
            return .init(.noAddress, state, cause: problem, advice: advice)
        case nil where allocator.pools.pools.isEmpty:
            let advice = Advice("Create an IPAddressPool and an L2Advertisement, or run:", "sudo lbd enroll --dhcp")
            return .init(.noAddress, cause: problem, advice: advice)
        case nil where allocator.leadership.holder == nil:
            let advice = "Check that a node with lbd reaches the API server, and has no `allocate: never` in lbd.yaml."
            return .init(.noAddress, state, cause: problem, advice: advice)
        case nil:
            let advice = Advice(
                "Run lbd doctor on the leader, or see the Service's Events:", key.kubectlServiceCommand("describe"))
            return .init(.noAddress, state, cause: problem, advice: advice)
        }
    }

    // MARK: Services of other load balancers

    /// The Services of type LoadBalancer that lbd does not serve, ascending.
    package func ignoredServiceOverviews(waitTime: (ObjectKey) -> Duration?, _ state: ObservedState) -> [Overview.Other]
    {
        state.cluster.services.values.filter { $0.isLoadBalancer && !serves($0) }
            .sorted { $0.metadata.key < $1.metadata.key }.map { service in
                let key = service.metadata.key
                return Overview.Other(
                    namespace: key.namespace, name: key.name, addresses: service.ingressAddresses.map(\.description),
                    reason: reasonForIgnoring(service, state.settings),
                    outage: outage(ofIgnored: service, waitTime: waitTime(key), state.settings))
            }
    }

    /// Why lbd leaves `service` to another load balancer, and how to change that.
    private func reasonForIgnoring(_ service: Service, _ settings: Settings) -> String {
        guard !allocator.isLeftToServiceLB(service) else {
            return "k3s's ServiceLB is enabled, so lbd serves only the loadBalancerClass \(Settings.ownClass)"
        }
        guard let other = service.loadBalancerClass else {
            let served = settings.loadBalancerClass ?? ""
            return "it has no loadBalancerClass, and lbd.yaml limits lbd to the class \(served)"
        }
        guard settings.mayServeForeignClass(of: service) else {
            return "its loadBalancerClass is \(other): to have lbd serve it, set `kubernetes.loadBalancerClass` to "
                + "\(other) in lbd.yaml"
        }
        return service.ingressAddresses.allSatisfy(allocator.pools.containsAddressOrHostPart)
            ? "its loadBalancerClass is \(other): lbd takes it over if that load balancer does not serve it"
            : "its loadBalancerClass is \(other), and its address is in no pool: lbd takes it over once a pool "
                + "contains the address"
    }

    /// The outage of a Service that lbd leaves to others; nil if another load balancer has given it an address.
    private func outage(ofIgnored service: Service, waitTime: Duration?, _ settings: Settings) -> Overview.Outage? {
        guard service.ingress.isEmpty, !service.isBeingDeleted else { return nil }
        let key = service.metadata.key
        let state: Overview.Outage.State = waitTime ?? Self.takeoverTime < Self.takeoverTime ? .pending : .down
        guard !allocator.isLeftToServiceLB(service) else {
            return .init(
                .otherClass, state, cause: "it is left to k3s's ServiceLB, which has not given it an address",
                advice: "Check that its pods are ready, and that its ports are free on a node. To have lbd serve it, "
                    + "recreate it with loadBalancerClass \(Settings.ownClass), or disable ServiceLB.")
        }
        let what = service.loadBalancerClass.map { "its loadBalancerClass is \($0)" } ?? "it has no loadBalancerClass"
        guard !settings.mayServeForeignClass(of: service) else {
            return .init(
                .otherClass, state,
                cause: "\(what), and neither that load balancer nor lbd has given it an address yet",
                advice: Advice(
                    "lbd takes it over after 30 s. If it does not, see the Events:",
                    key.kubectlServiceCommand("describe")))
        }
        let ownClass: String? = settings.loadBalancerClass ?? (allocator.serviceLB.isEnabled ? Settings.ownClass : nil)
        let own = ownClass.map { "with loadBalancerClass \($0)" } ?? "without a loadBalancerClass"
        let setting = service.loadBalancerClass.map { "set kubernetes.loadBalancerClass to \($0) in" }
        return .init(
            .otherClass, cause: "\(what), so lbd ignores it, and no other load balancer has given it an address",
            advice: "Start the load balancer that it is meant for, or recreate the Service \(own). To switch lbd over "
                + "to such Services instead, \(setting ?? "remove kubernetes.loadBalancerClass from") lbd.yaml.")
    }
}
