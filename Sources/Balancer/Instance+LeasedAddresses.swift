import KubeWatch
import Wire

/// Which addresses are leased from a DHCP server.
extension Instance {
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
}
