import KubeWatch
import Wire

/// Which addresses are leased from a DHCP server. The annotations of a Service tell that, but tools overwrite them and
/// people rename pools. So either annotation will do, and an address that this node knows as leased stays so.
extension Instance {
    /// The leased addresses by the pool that they were noted for: those that Services have, and those that this node as
    /// the leader has just got for them. `names` are those of the leased pools.
    private func leasedAddresses(of names: Set<String>) -> [String: LeasedAddresses] {
        // The leader knows its own leases better than a status does.
        let own = allocator.isLeader ? allocator.dhcpLeases.entries.values.filter { $0.address != nil } : []
        let asked = Set(own.flatMap(\.services))
        var held: [String: Set<IPAddress>] = [:]
        for service in cluster.services.values where settings.serves(service) || !service.isLoadBalancer {
            guard !asked.contains(service.metadata.key) else { continue }
            for address in service.ingressAddresses where address.family == .ipv4 {
                if let pool = pool(leasing: address, to: service, among: names) {
                    held[pool, default: []].insert(address)
                }
            }
        }
        // What this node remembers has no pool. What another pool holds is not taken from it.
        if !knowledge.isCurrent {
            let remembered = announcer.saved.remembered.keys.filter { $0.family == .ipv4 && !isFixed($0) }
            held["", default: []].formUnion(remembered)
        }
        return allocator.dhcpLeases.completing(held)
    }

    /// The pool that `address` of `service` was leased for, or "" if that is not known; nil if it is not leased.
    private func pool(leasing address: IPAddress, to service: Service, among names: Set<String>) -> String? {
        let noted = service.text(ofAnnotation: Service.poolAnnotation).flatMap { names.contains($0) ? $0 : nil }
        guard let holder = allocator.pools.pool(holding: address) else {
            return noted ?? (service.annotations[Service.leaseAnnotation] == nil ? nil : "")
        }
        // A pool whose range is replaced by "dhcp" asks the server for the addresses in use.
        return holder.isLeased ? noted ?? holder.name : pools.leasingPool == nil ? noted : nil
    }

    /// `service` with the note of its lease, if that was removed before this daemon has seen it.
    func restoringLease(of service: Service) -> Service {
        guard !knowledge.isCurrent, service.isLoadBalancer, service.annotations[Service.leaseAnnotation] == nil else {
            return service
        }
        var service = service
        service.annotations[Service.leaseAnnotation] =
            service.ingressAddresses.filter { !isFixed($0) }.compactMap { announcer.saved.leases.holders[$0] }.first
        return service
    }

    private func isFixed(_ address: IPAddress) -> Bool { allocator.pools.pool(holding: address)?.isLeased == false }

    private var leasingPools: Set<String> { Set(allocator.pools.pools.lazy.filter(\.isLeased).map(\.name)) }

    /// Has pools hold the addresses that are leased now.
    mutating func followLeases(in turn: inout Turn) {
        guard pools.leasingPool != nil else { return }
        pools.leased = leasedAddresses(of: leasingPools)
        guard let new = pools.changed(from: allocator.pools) else { return }
        allocator.followLeases(new)
        announcePools(in: &turn)
    }

    /// The same after the Service `old`, nil if it is new, has become `new`, nil if it was deleted.
    mutating func followLeases(from old: Service?, to new: Service?, in turn: inout Turn) {
        guard pools.leasingPool != nil, old?.ingress != new?.ingress || old?.origin != new?.origin else { return }
        let addresses = (old?.ingressAddresses ?? []) + (new?.ingressAddresses ?? [])
        if !addresses.allSatisfy(isFixed) { followLeases(in: &turn) }
    }

    /// Notes the leased addresses for pools that are about to come into force.
    mutating func noteLeases() {
        let names = leasingPools.union(pools.nextLeasingPools)
        if !names.isEmpty { pools.leased = leasedAddresses(of: names) }
    }
}
