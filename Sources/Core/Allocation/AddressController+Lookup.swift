import KubeWatch
import Membership
import Wire

/// What the later parts read: the pools, and which Service has which address.
extension AddressController {
    /// The active pools; none before there are any.
    package var pools: Pools { allocator.pools }

    /// Whether any configuration has become active.
    package var hasPools: Bool { allocator.hasPools }

    /// The addresses of all pools, ascending.
    package var poolRanges: [AddressRange] { config.filter.ranges ?? [] }

    /// The same with the `hostAddresses`.
    package var servedRanges: [AddressRange] { config.filter.allowedRanges }

    /// The names of the interfaces that L2Advertisements select.
    package var selectedInterfaces: Set<String> { config.chosenInterfaces }

    /// The number of Services that lbd serves.
    package var serviceCount: Int { allocator.serviceCount - servicesLeftToServiceLB.count }

    /// The Services whose type and class lbd would serve, if k3s's ServiceLB did not.
    package var servicesLeftToServiceLB: Set<ObjectKey> { allocator.serviceLB.services }

    /// All addresses that Services have or are about to get.
    package var assignedAddresses: [IPAddress] { Array(allocator.book.addresses) }

    /// The Services that have `address`, or are about to get it.
    package func assignees(of address: IPAddress) -> [ObjectKey] { allocator.book.assignees(of: address) }

    /// Whether a Service has `address`, or is about to get it.
    package func isAssigned(_ address: IPAddress) -> Bool { !assignees(of: address).isEmpty }

    /// Whether a Service that had `address` before may get it back.
    package func isInAddressHistory(_ address: IPAddress) -> Bool { allocator.book.history.contains(address) }

    /// The addresses that lbd has given `service`.
    package func addressesAssigned(to service: Service) -> AssignedAddresses {
        allocator.assignmentState(of: service).assigned
    }

    /// Why no Service should have `address`, such as a gateway having it; nil if any may.
    package func reservedReason(for address: IPAddress) -> ReservedAddress? {
        allocator.book.reservedAddresses[address]
    }

    /// The L2Advertisements of the pool that holds `address`.
    package func l2Advertisements(for address: IPAddress) -> [L2Advertisement] {
        allocator.pools.pool(holding: address)?.l2Advertisements ?? []
    }

    /// Whether `address` is to be announced by ARP or NDP.
    package func usesLayer2(_ address: IPAddress) -> Bool { !l2Advertisements(for: address).isEmpty }

    /// The pool that holds `address`, if it is advertised by BGP.
    package func bgpPool(of address: IPAddress) -> Pool? {
        allocator.pools.pool(holding: address).flatMap { $0.advertisements.isEmpty ? nil : $0 }
    }

    /// The Services that have `address` and endpoints to serve it, in no order.
    package func readyServices(at address: IPAddress, _ state: ObservedState) -> [AddressUser] {
        if let keys = state.offlineServices(at: address) { return keys.map { AddressUser(key: $0) } }
        var services: [AddressUser] = []
        for key in assignees(of: address) {
            guard let service = state.cluster.services[key], state.settings.serves(service),
                addressesAssigned(to: service).addresses.contains(address)
            else { continue }
            let backends = state.cluster.backends(of: key)
            guard let nodes = try? backends.trafficNodes(for: service) else { continue }
            services.append(
                AddressUser(
                    key: key, nodes: nodes, readyNodes: backends.readyNodes, hasAffinity: service.proxying.hasAffinity))
        }
        return services
    }

    /// The address at which clients reach this node: in a network of the pools, and of IPv4, if there is one.
    package func clientFacingNodeAddress(among networks: LocalNetworks) -> IPAddress? {
        let (prefixes, ranges) = (networks.all.map(\.prefix).filter { !$0.isLinkLocalIPv6 }, poolRanges)
        let all = (prefixes.filter { ranges.contains(where: $0.overlapsRange) } + prefixes).map(\.address)
        return all.first { $0.family == .ipv4 } ?? all.first
    }

    // MARK: MetalLB

    /// Whether MetalLB's speakers run, or did until lately. Asking also records that they run.
    package mutating func checkAndRecordMetalLBSpeakers(at now: Instant) -> Bool {
        allocator.metalLB.hasRecentSpeakers(at: now)
    }

    /// The first node with a MetalLB speaker that was never in the gossip group, and so announces addresses on its own.
    /// The pod on a node that has died goes on "running".
    func metalLBNodeOutsideGossip(_ state: ObservedState, _ nodes: ClusterMembership) -> String? {
        allocator.metalLB.firstSpeakerOutsideGossip { name in
            name != state.nodeName && nodes.table.peers[name]?.isKnownToGossip == true
                || state.cluster.nodes[name]?.isUnreachable == true
        }
    }

    /// Whether the addresses that this node does not announce yet are left to such a speaker. Where lbd has a class of
    /// Services for itself, the two may serve one cluster for good.
    package func leavesAddressesToMetalLB(_ state: ObservedState, _ nodes: ClusterMembership) -> Bool {
        state.settings.allocation == .auto && state.settings.loadBalancerClass == nil
            && metalLBNodeOutsideGossip(state, nodes) != nil
    }

    /// Whether MetalLB announces addresses without lbd knowing from which node.
    package func isMetalLBAnnouncingOutsideGossip(_ state: ObservedState, _ nodes: ClusterMembership) -> Bool {
        config.defersToMetalLB || leavesAddressesToMetalLB(state, nodes)
    }

    /// Whether MetalLB serves its custom resources without lbd, as far as this daemon can tell.
    func isMetalLBServingResources(_ state: ObservedState, _ nodes: ClusterMembership) -> Bool {
        state.settings.allocation == .auto
            && (!allocator.metalLB.isKnown || metalLBNodeOutsideGossip(state, nodes) != nil)
    }
}
