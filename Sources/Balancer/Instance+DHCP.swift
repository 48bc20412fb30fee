import DHCP
import KubeWatch
import Wire

/// Which addresses are leased, and where the leader asks for them: see `DHCPLeases`.
extension Instance {
    /// The Service that every cluster has from its first hour. Its uid tells one cluster from another.
    private static let first = ObjectKey(namespace: "default", name: "kubernetes")

    /// The leased addresses by pool: those that Services have, and those that this node as the leader has just got for
    /// them. `pool` is the one that gives them.
    private func leasedAddresses(of pool: String) -> [String: LeasedAddresses] {
        var held: [String: Set<IPAddress>] = [:]
        for service in cluster.services.values where settings.serves(service) || !service.isLoadBalancer {
            guard let pool = service.text(ofAnnotation: Service.poolAnnotation) else { continue }
            let addresses = service.ingressAddresses.filter { $0.family == .ipv4 }
            if !addresses.isEmpty { held[pool, default: []].formUnion(addresses) }
        }
        // What this node remembers has no pool. What another pool holds is not taken from it.
        if !knowledge.isCurrent {
            let remembered = announcer.saved.remembered.keys.filter { $0.family == .ipv4 }
            held[pool, default: []].formUnion(remembered)
        }
        return allocator.dhcpLeases.completing(held)
    }

    /// Has pools hold the addresses that are leased now.
    mutating func followLeases(in turn: inout Turn) {
        guard let pool = pools.leasingPool else { return }
        pools.leased = leasedAddresses(of: pool)
        guard let new = pools.changed(from: allocator.pools) else { return }
        allocator.followLeases(new)
        announcePools(in: &turn)
    }

    /// Notes the leased addresses for pools that are about to come into force.
    mutating func noteLeases() {
        if let pool = pools.nextLeasingPool { pools.leased = leasedAddresses(of: pool) }
    }

    /// Whether the API server, which this daemon knew, is away: then nobody leads for long.
    private var isDeserted: Bool { knowledge.isCurrent && cluster.isSilent }

    /// Tells the DHCP client where to ask, if it is this node that asks, and gives back what nobody needs.
    mutating func keepLeases(in turn: inout Turn) {
        guard pools.leasingPool != nil, !knowledge.isLeaving else { return }
        guard allocator.isLeader || isDeserted else { return allocator.dhcpLeases.abandon(in: &turn) }
        allocator.dhcpLeases.clusterID = cluster.services[Self.first]?.metadata.uid ?? ""
        let own = cluster.nodes[settings.nodeName]?.internalAddresses ?? []
        let place = localNetworks.place(of: own, gateways: Set(survey.found.keys))
        allocator.dhcpLeases.use(place, name: place.flatMap { localNetworks.name(of: $0.interfaceIndex) }, in: &turn)
        if !allocator.isLeader { keepOwnLeases() }
        if allocator.releaseLeases(for: cluster, in: &turn) { followLeases(in: &turn) }
    }

    /// Renews the leases of the addresses that this node answers for.
    private mutating func keepOwnLeases() {
        guard let pool = allocator.pools.pools.first(where: \.isLeased) else { return }
        let own = announcer.current.filter { $0.key.family == .ipv4 && pool.contains($0.key) }
        for (address, announcement) in own.sorted(by: { $0.key < $1.key }) {
            for service in announcement.services.compactMap({ cluster.services[$0] }) {
                allocator.keepLease(of: address, for: service)
            }
        }
    }
}
