import KubeWatch
import Wire

/// Which addresses are leased from a DHCP server. The annotations of a Service tell that, but tools overwrite them and
/// people rename pools. So either annotation will do, and an address that this node knows as leased stays so.
extension AddressController {
    /// The names of the active pools whose addresses a DHCP server gives.
    var dhcpPoolNames: Set<String> { Set(pools.pools.lazy.filter(\.isLeased).map(\.name)) }

    func isInStaticPool(_ address: IPAddress) -> Bool { pools.pool(holding: address)?.isLeased == false }

    /// Makes the DHCP pools hold the addresses that are leased now.
    package mutating func rebuildDHCPPoolsFromLeases(_ state: ObservedState, in turn: inout Turn) {
        guard config.firstDHCPPool != nil else { return }
        config.leased = leasedAddresses(inPools: dhcpPoolNames, state)
        guard let new = config.resolvedPools(ifDifferentFrom: pools) else { return }
        allocator.applyDHCPPoolChanges(new)
        updateFilterAndRequestReconcile(in: &turn)
    }

    /// The leased addresses by pool: those that Services have, and those that this node as the leader has just got for
    /// them. `names` are those of the DHCP pools.
    func leasedAddresses(inPools names: Set<String>, _ state: ObservedState) -> [String: LeasedAddresses] {
        // The leader knows its own leases better than a status does.
        let own = allocator.isLeader ? allocator.dhcpLeases.entries.values.filter { $0.address != nil } : []
        let requesters = Set(own.flatMap(\.services))
        var held: [String: Set<IPAddress>] = [:]
        for service in state.cluster.services.values where state.settings.serves(service) || !service.isLoadBalancer {
            guard !requesters.contains(service.metadata.key) else { continue }
            // ServiceLB leaves lbd's annotations on a Service that it takes over.
            if allocator.serviceLB.isEnabled, allocator.hasNodeAddressInStatus(service) { continue }
            for address in service.ingressAddresses where address.family == .ipv4 {
                if let pool = dhcpPoolName(of: address, leasedTo: service, among: names) {
                    held[pool, default: []].insert(address)
                }
            }
        }
        // The saved addresses have no pool. What another pool holds is not taken from it.
        if !state.lifecycle.isCurrent {
            let saved = state.lastKnown.remembered.keys.filter { $0.family == .ipv4 && !isInStaticPool($0) }
            held["", default: []].formUnion(saved)
        }
        return allocator.dhcpLeases.leasedAddressesByPool(merging: held)
    }

    /// The pool that `address` of `service` was leased for, or "" if that is not known; nil if it is not leased.
    private func dhcpPoolName(of address: IPAddress, leasedTo service: Service, among names: Set<String>) -> String? {
        let annotated = service.text(ofAnnotation: Service.poolAnnotation).flatMap { names.contains($0) ? $0 : nil }
        guard let pool = pools.pool(holding: address) else {
            return annotated ?? (service.annotations[Service.leaseAnnotation] == nil ? nil : "")
        }
        // A pool whose range is replaced by "dhcp" asks the server for the addresses in use.
        return pool.isLeased ? annotated ?? pool.name : config.firstDHCPPool == nil ? annotated : nil
    }
}

extension Pools {
    /// The pool of `address`, if that is leased.
    func dhcpPool(of address: IPAddress) -> Pool? {
        address.family == .ipv4 ? pool(holding: address).flatMap { $0.isLeased ? $0 : nil } : nil
    }
}
