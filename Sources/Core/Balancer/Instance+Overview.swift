import KubeWatch
public import Wire

/// The overview that `lbd status` shows.
extension Instance {
    /// The state at `now`. Goes through all Services, so it is made only on request. `loads` say how many hosts each
    /// carrier of a share has.
    public func overview(at now: Instant, loads: [IPAddress: [MACAddress: Int]] = [:]) -> Overview {
        Overview(
            leader: allocator.leadership.holder, hostAddresses: hostAddressOverviews(at: now),
            services: knowledge.isOffline ? rememberedOverviews(at: now) : serviceOverviews(loads, at: now),
            others: otherOverviews(at: now),
            pools: poolOverviews, members: nodes.overview(of: cluster), gossip: nodes.gossip.overview(at: now),
            problems: problems, isCurrent: isViewCurrent)
    }

    /// The address at which clients reach this node: in a network of the pools, and of IPv4, if there is one.
    public var ownAddress: IPAddress? {
        let networks = localNetworks.all.map(\.prefix).filter { !$0.isLinkLocalIPv6 }
        let all = (networks.filter { pools.filter.ranges?.contains(where: $0.touches) ?? false } + networks).map(
            \.address)
        return all.first { $0.family == .ipv4 } ?? all.first
    }

    /// Whether there are pools in force.
    public var hasPools: Bool { allocator.hasPools }

    /// Whether newer pools, or a part of them, were refused, so that older ones stay in force.
    public var hasRefusedPools: Bool { pools.problem != nil || pools.mistakes.summary != nil }

    /// The networks of the pods, as far as the Node objects name them.
    public var podNetworks: [Prefix] { cluster.nodes.values.flatMap(\.podNetworks) }

    /// A Service, what it has, and what it asks for; nil if that is not valid.
    private struct Case {
        var service: Service
        var standing: Standing
        var request: Request?
    }

    private func serviceOverviews(_ loads: [IPAddress: [MACAddress: Int]], at now: Instant) -> [Overview.Service] {
        let cases = cluster.services.keys.sorted().compactMap { key -> Case? in
            guard let service = cluster.services[key], settings.serves(service) else { return nil }
            return Case(
                service: service, standing: allocator.standing(of: service),
                request: try? service.wish(in: allocator.pools).get())
        }
        // Most Services have what they ask for, and there may be thousands: the leader's decision is looked for where
        // it could be another one.
        let open = knowledge.isCurrent || allocator.isLeader ? cases.filter { !isSettled($0) }.map(\.service) : []
        let reasons = allocator.reasons(for: open, at: now)
        let down = downNodes
        return cases.map { one in
            let addresses = one.service.ingressAddresses.map { overview(of: $0, loads: loads[$0] ?? [:], at: now) }
            let reason = self.reason(reasons[one.service.metadata.key], for: one.service, one.standing, at: now)
            return overview(of: one, reason, at: addresses, down: down, now: now)
        }
    }

    /// Whether the Service has what it asks for, and has it alone.
    private func isSettled(_ one: Case) -> Bool {
        guard case .holds(let holdings) = one.standing, holdings.former.isEmpty, holdings.gone.isEmpty,
            one.request?.isMet(by: holdings.current, in: allocator.pools) == true
        else { return false }
        return holdings.current.allSatisfy {
            allocator.book.occupants(of: $0).count == 1 && allocator.book.obstacles[$0] == nil
        }
    }

    private func overview(
        of one: Case, _ reason: AllocationFailure?, at addresses: [Overview.Address], down: Set<String>, now: Instant
    ) -> Overview.Service {
        let service = one.service
        let key = service.metadata.key
        let held = service.ingressAddresses
        let endpoints = cluster.readyEndpointCount(of: key)
        let host = held.first.map { $0.family == .ipv6 ? "[\($0)]" : "\($0)" }
        let links = host.flatMap { service.webPort?.url(at: $0) }.map { [Overview.Link(title: key.name, url: $0)] }
        let unmet = bearerProblem(of: held) ?? allocationProblem(of: one, reason)
        let unannounced = announcementOutage(of: one, at: addresses, down: down)
        var outage = unannounced ?? defectOutage(at: addresses)
        if one.standing.addresses.isEmpty, let unmet {
            outage = allocationOutage(of: service, reason, problem: unmet, at: now)
        }
        return Overview.Service(
            namespace: key.namespace, name: key.name, addresses: addresses, readyEndpoints: endpoints,
            problem: unmet ?? unannounced?.cause ?? announcementProblem(of: one, at: addresses)
                ?? service.remarks(on: one.request).first,
            links: links, outage: knowledge.isCurrent && !service.isBeingDeleted ? outage : nil)
    }

    private func otherOverviews(at now: Instant) -> [Overview.Other] {
        cluster.services.values.filter { $0.isLoadBalancer && !settings.serves($0) }
            .sorted { $0.metadata.key < $1.metadata.key }.map { service in
                Overview.Other(
                    namespace: service.metadata.key.namespace, name: service.metadata.key.name,
                    addresses: service.ingressAddresses.map(\.description), reason: whyLeft(service),
                    outage: outage(ofOther: service, at: now))
            }
    }

    /// Why lbd leaves `service` to another load balancer, and what has lbd serve it.
    private func whyLeft(_ service: Service) -> String {
        guard let other = service.loadBalancerClass else {
            let served = settings.loadBalancerClass ?? ""
            return "it has no loadBalancerClass, and lbd.yaml limits lbd to the class \(served)"
        }
        guard settings.mayTakeOver(service) else {
            return
                "its loadBalancerClass is \(other): to have lbd serve it, set `kubernetes.loadBalancerClass` to "
                + "\(other) in lbd.yaml"
        }
        return service.ingressAddresses.allSatisfy(allocator.pools.isOurs)
            ? "its loadBalancerClass is \(other): lbd takes it over if that load balancer does not serve it"
            : "its loadBalancerClass is \(other), and its address is in no pool: lbd takes it over once a pool "
                + "contains the address"
    }

    func overview(of address: IPAddress, loads: [MACAddress: Int] = [:], at now: Instant) -> Overview.Address {
        let announcement = announcer.current[address]
        return Overview.Address(
            address: address.description,
            owner: announcement != nil ? settings.nodeName : owner(of: address), advertisers: advertisers(of: address),
            interfaces: (announcement?.interfaces ?? []).compactMap { localNetworks.name(of: $0) }.sorted(),
            announcedSeconds: (announcer.since[address] ?? speaker.table.since[address]).map {
                Int($0.duration(to: now).components.seconds)
            }, carriers: carriers(of: address, loads: loads))
    }

    // MARK: Why not

    /// The problem that a node or gateway has one of the `addresses` of a Service too.
    private func bearerProblem(of addresses: [IPAddress]) -> String? {
        for address in addresses {
            if let obstacle = allocator.book.obstacles[address], obstacle.isMistake {
                return "\(address) is \(obstacle)"
            }
        }
        return nil
    }

    /// Why the Service has no address, or not what it asks for; `reason` is that of the last decision about it.
    private func allocationProblem(of one: Case, _ reason: AllocationFailure?) -> String? {
        guard allocator.hasPools else { return "there are no pools yet" }
        let (service, standing) = (one.service, one.standing)
        // Another node is in the address's network, though this one is not.
        if standing.holdings.gone.contains(where: allocator.isReached) { return nil }
        if standing == .vacant, service.isBeingDeleted { return "it is being deleted" }
        if let reason { return reason.description }
        if standing == .foreign {
            return "lbd did not assign its address: another controller did, or its pool was removed"
        }
        if let request = one.request, request.isMet(by: standing.holdings.current, in: allocator.pools) { return nil }
        if allocator.isYielding, let controller = allocator.metalLB.controller {
            return "MetalLB's controller (pod \(controller)) assigns the addresses, and has not assigned it one"
        }
        guard let leader = allocator.leadership.holder else { return "there is no leader yet to assign it an address" }
        guard leader != settings.nodeName else { return "it is about to get an address" }
        return "the leader, node \"\(leader)\", has not assigned it an address yet: `lbd status` there may show why"
    }

    /// The first address of the Service that clients cannot reach, as an outage.
    private func announcementOutage(of one: Case, at addresses: [Overview.Address], down: Set<String>)
        -> Overview.Outage?
    {
        let holdings = one.standing.holdings
        let needed = (holdings.current.isEmpty ? holdings.former : holdings.current).map(\.description)
        for shown in addresses where needed.contains(shown.address) {
            guard let hindrance = hindrance(of: one.service, at: shown, down: down) else { continue }
            let prefix = holdings.addresses.count > 1 ? "\(shown.address): " : ""
            return outage(of: one.service, hindrance, cause: prefix + hindrance.description)
        }
        return nil
    }

    /// The outage of a Service whose owner may not pass its traffic on, and keeps the address for lack of another.
    private func defectOutage(at addresses: [Overview.Address]) -> Overview.Outage? {
        for case let owner? in addresses.lazy.map(\.owner) {
            guard let defect = nodes.live.byName[owner]?.defect, !defect.sparesOwnPods else { continue }
            return .init(
                .notAnnounced, .suspected, cause: "node \"\(owner)\" announces its address, but \(defect)",
                advice: "Run this on that node:", command: "sudo lbd doctor")
        }
        return nil
    }

    /// The first problem with the announcement of one of these addresses. A lazy search would copy this whole value for
    /// each Service.
    private func announcementProblem(of one: Case, at addresses: [Overview.Address]) -> String? {
        for address in addresses {
            if let problem = announcementProblem(of: one, at: address) { return problem }
        }
        return nil
    }

    /// What is wrong with the node that answers for `shown`, an address of the Service, or with its share.
    private func announcementProblem(of one: Case, at shown: Overview.Address) -> String? {
        let held = one.standing.addresses
        guard let address = held.first(where: { $0.description == shown.address }) else { return nil }
        var problem = announcer.shares.refusals[address]?.description
        // A node whose kube-proxy is silent is a candidate only if the others' are too, or if it has all the pods.
        if let owner = shown.owner, let defect = nodes.live.byName[owner]?.defect {
            problem = "\"\(owner)\" keeps the address, since no eligible node is better off: \(defect)"
        } else if let owner = shown.owner, nodes.hasKubeProxy, nodes.live.byName[owner]?.kubeProxy == .silent,
            candidates(for: address)?.voters.contains(where: { $0.name == owner }) == true
        {
            problem =
                "kube-proxy is unhealthy on \"\(owner)\", which keeps the address, since no eligible node is better "
                + "off: check that k3s or kube-proxy runs there"
        }
        return held.count > 1 ? problem.map { "\(address): \($0)" } : problem
    }

    // MARK: The rest

    private var poolOverviews: [Overview.Pool] {
        let book = allocator.book
        return book.pools.pools.enumerated().map { index, pool in
            let used = book.usedCounts[index].total
            let capacity = book.capacities[index]
            let conflicts = allocator.conflictDetection.used.filter { pool.contains($0.address) }
            let barred = book.obstacles.inside(pool).count { book.occupants(of: $0.address).isEmpty }
            return Overview.Pool(
                name: pool.name, protocol: pool.announcementProtocol.rawValue, autoAssign: pool.isAutoAssigned,
                addresses: (pool.isLeased ? ["dhcp"] : []) + pool.ranges.map(\.description)
                    + pool.hosts.filter { $0.network == nil }.map(\.description),
                used: used,
                free: Int(clamping: capacity - min(capacity, UInt128(used + conflicts.count + barred))),
                conflicts: conflicts.map { address, station in
                    Overview.Conflict(address: address.description, station: station.description)
                },
                reserved: reserved(in: pool))
        }
    }

    private func reserved(in pool: Pool) -> [Overview.Reserved]? {
        let obstacles = allocator.book.obstacles.inside(pool).map { address, obstacle in
            Overview.Reserved(address: address.description, reason: obstacle.description)
        }
        return obstacles.isEmpty ? nil : obstacles
    }
}
