import KubeWatch
import Wire

@testable import Allocation
@testable import Balancer
@testable import Layer2

/// The invariants, checked from outside against the server's objects and the daemons.
struct Checker {
    /// The first rule that was broken, and how.
    private(set) var violation: String?
    private var duplicateSince: Instant?
    /// The addresses that more than one node announces, ascending; and the longest time that two nodes in contact did
    /// so.
    var contested: [IPAddress] = []
    var longestContest = Duration.zero
    /// How long two such nodes may both announce an address.
    var contestLimit = Duration.milliseconds(500)

    mutating func require(_ condition: Bool, _ message: @autoclosure () -> String, at now: Instant) {
        guard !condition, violation == nil else { return }
        violation = "\(message()), at \(Double(now.nanoseconds) / 1e9) s"
    }

    // MARK: Rule 1

    /// Checks a status write that is about to be applied: it must not assign another Service's address, nor take one
    /// from a Service that still wants it.
    mutating func checkWrite(_ write: Write, before server: APIServer, isMetalLBAtWork: Bool = false) {
        guard case .serviceStatus(let base, let ingress, _, _) = write, violation == nil,
            let service = server.services[base.key],
            service.metadata.resourceVersion == base.resourceVersion
        else { return }
        if isMetalLBAtWork { violation = "\(base.key) is written while MetalLB's controller allocates" }
        let given = ingress.compactMap { IPAddress($0) }
        givenTwice =
            given.compactMap { address in
                conflictingService(of: service, at: address, in: server).map { other in
                    "\(address) is given to \(base.key) although \(other) has it"
                }
            }.first
        guard let pools = server.possiblePools, service.isLoadBalancer else { return }
        let old = AssignmentState(of: service, in: pools).addresses
        guard case .success(let request) = service.parsedRequest(in: pools), !request.isSatisfied(by: old, in: pools)
        else {
            for lost in old where !given.contains(lost) && conflictingService(of: service, at: lost, in: server) == nil
            {
                violation = "\(lost) is taken from \(base.key), which has not given it up"
            }
            return
        }
    }

    /// Set where a write gave an address twice; whether that is a violation depends on the scenario.
    private(set) var givenTwice: String? {
        didSet { if let givenTwice, firstDuplicate == nil { firstDuplicate = givenTwice } }
    }
    private(set) var firstDuplicate: String?

    private func conflictingService(of service: Service, at address: IPAddress, in server: APIServer) -> ObjectKey? {
        server.services.filter { key, other in
            key != service.metadata.key && other.ingressAddresses.contains(address)
                && !Sharing(other).isCompatible(with: Sharing(service))
        }.keys.min()
    }

    /// With late writes: no duplicate lasts more than five seconds once the faults have ended and there is a leader.
    mutating func checkRepair(of server: APIServer, hasLeader: Bool, at now: Instant) {
        guard hasLeader, let duplicate = duplicate(in: server) else {
            duplicateSince = nil
            return
        }
        let since = duplicateSince ?? now
        duplicateSince = since
        require(since.duration(to: now) <= .seconds(5), "\(duplicate) is not repaired", at: now)
    }

    private func duplicate(in server: APIServer) -> String? {
        for key in server.services.keys.sorted() {
            guard let service = server.services[key] else { continue }
            for address in service.ingressAddresses {
                if let other = conflictingService(of: service, at: address, in: server) {
                    return "\(address) of \(key) and \(other)"
                }
            }
        }
        return nil
    }

    // MARK: Rule 2

    /// Checks the addresses that a daemon announces against the Services that it knows.
    mutating func checkClaims(of daemon: Daemon, at now: Instant) {
        guard let balancer = daemon.balancer, !daemon.claims.isEmpty, !daemon.isLeaving else { return }
        let services = balancer.state.cluster.services
        let allocated = Set(services.values.flatMap(\.ingressAddresses))
        for claim in daemon.claims.keys.sorted()
        where !balancer.layer2.announcer.backlog.waiting.contains(claim.address) {
            require(
                daemon.knowsLinkIsUp ?? true, "\(daemon.name) answers for \(claim.address) on a link that is down",
                at: now)
            // Until it has the lists, it announces what the previous process had or knew.
            let isKept = daemon.hasInherited || balancer.saved.remembered[claim.address] != nil
            guard claim.address != World.hostAddress else { continue }
            require(
                allocated.contains(claim.address) || !balancer.state.lifecycle.isCurrent && isKept,
                "\(daemon.name) answers for \(claim.address), which no Service has", at: now)
        }
    }

    /// Checks the invariants of a daemon's parts.
    mutating func checkState(of daemon: Daemon, at now: Instant) {
        guard violation == nil, let first = daemon.balancer?.invariantViolations(at: now).first else { return }
        require(false, "\(daemon.name): \(first)", at: now)
    }

    // MARK: Rule 3

    /// Long after the last fault: each Service has the address that it can have, and each address with a ready endpoint
    /// is announced by one node, unless it `isRouted` and so announced by none.
    mutating func checkConvergence(of daemons: [Daemon], _ server: APIServer, isRouted: Bool, at now: Instant) {
        guard let pools = server.possiblePools else { return }
        for (key, service) in server.services.sorted(by: { $0.key < $1.key }) {
            let state = AssignmentState(of: service, in: pools)
            guard service.isLoadBalancer else {
                // After a restart, only an annotation shows that a leased address is lbd's to remove.
                let isUnproven =
                    state.addresses.contains { pools.pool(holding: $0)?.isLeased == true }
                    && [Service.poolAnnotation, Service.leaseAnnotation].allSatisfy { service.annotations[$0] == nil }
                require(state == .vacant || isUnproven, "\(key) is no load balancer and has an address", at: now)
                continue
            }
            guard case .holds(let holdings) = state else {
                let isTaken = service.loadBalancerIP.flatMap { IPAddress($0) }.map { wish in
                    pools.pool(holding: wish) == nil || conflictingService(of: service, at: wish, in: server) != nil
                        || daemons.contains { $0.interfaceAddresses.map(\.address).contains(wish) }
                }
                require(isTaken ?? false, "\(key) has no address", at: now)
                continue
            }
            guard !isRouted else { continue }
            for address in holdings.addresses { checkOwner(of: address, among: daemons, server, at: now) }
        }
        let leaders = daemons.filter { $0.isLeader }
        require(leaders.count == 1, "there are \(leaders.count) leaders", at: now)
    }

    private mutating func checkOwner(
        of address: IPAddress, among daemons: [Daemon], _ server: APIServer, at now: Instant
    ) {
        let holders = server.services.values.filter {
            $0.isLoadBalancer && $0.ingressAddresses.contains(address)
        }
        let healthy = Set(daemons.map(\.name))
        let canBeServed = holders.contains { service in
            let endpoints = server.slices[service.metadata.key]?.endpoints ?? []
            return endpoints.contains { $0.isServing && $0.nodeName.map(healthy.contains) ?? false }
        }
        let owners = daemons.filter { $0.claims.keys.contains { $0.address == address } }.map(\.name)
        require(
            owners.count == (canBeServed ? 1 : 0),
            "\(address) is answered for by \(owners), and there is \(canBeServed ? "an" : "no") endpoint", at: now)
    }
}
