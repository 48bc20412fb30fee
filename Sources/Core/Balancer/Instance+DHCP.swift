import DHCP
import KubeWatch
import Wire

/// Where leases are asked for, and what follows if other hosts use their addresses: see `DHCPLeases`.
extension Instance {
    /// The Service that every cluster has from its first hour. Its uid tells one cluster from another.
    private static let first = ObjectKey(namespace: "default", name: "kubernetes")

    /// Whether the API server, which this daemon knew, is away or refuses it: then nobody leads for long.
    private var isDeserted: Bool { knowledge.isCurrent && cluster.allowsNoLeader }

    /// Tells the DHCP client where to ask, if it is this node that asks, and gives back what nobody needs.
    mutating func keepLeases(in turn: inout Turn) {
        guard pools.leasingPool != nil || !allocator.dhcpLeases.isEmpty, !knowledge.isLeaving else { return }
        defer { if allocator.dhcpLeases.takeAbandoned() { followLeases(in: &turn) } }
        guard !knowledge.isOffline else { return keepSavedLeases(in: &turn) }
        guard knowledge.isCurrent else { return allocator.dhcpLeases.abandon(in: &turn) }
        let clusterID = cluster.services[Self.first]?.metadata.uid ?? ""
        allocator.dhcpLeases.clusterID = clusterID
        if allocator.dhcpLeases.follow(allocator.pools, and: cluster, in: turn) {
            if allocator.dhcpLeases.moveToPresentPools() { followLeases(in: &turn) }
            let holders = allocator.dhcpLeases.history.holders
            announcer.remember(Saved.Leases(clusterID: holders.isEmpty ? "" : clusterID, holders: holders), in: &turn)
        }
        settleDisputes(in: &turn)
        guard allocator.isLeader || isDeserted || !allocator.dhcpLeases.disputes.isEmpty else {
            return allocator.dhcpLeases.abandon(in: &turn)
        }
        choosePlaceForLeases(in: &turn)
        if !allocator.isLeader { keepOwnLeases(in: &turn) }
        watchRouter(in: &turn)
        if allocator.releaseLeases(for: cluster, in: &turn) { followLeases(in: &turn) }
    }

    private mutating func choosePlaceForLeases(in turn: inout Turn) {
        let own = cluster.nodes[settings.nodeName]?.internalAddresses ?? []
        let place = localNetworks.place(of: own, gateways: Set(survey.found.keys))
        allocator.dhcpLeases.use(place, name: place.flatMap { localNetworks.name(of: $0.interfaceIndex) }, in: &turn)
    }

    /// Holds the leases of the addresses that this node answers for from its saved state.
    private mutating func keepSavedLeases(in turn: inout Turn) {
        let saved = announcer.saved
        allocator.dhcpLeases.clusterID = saved.leases.clusterID
        choosePlaceForLeases(in: &turn)
        var keys: Set<ObjectKey> = []
        for (address, holder) in saved.leases.holders.sorted(by: { $0.key < $1.key })
        where announcer.current[address] != nil {
            guard let pool = leasingPool(of: address), let key = saved.remembered[address]?.first else { continue }
            keys.insert(key)
            allocator.dhcpLeases.ask(for: key, as: holder, pool: pool.name, of: address)
        }
        allocator.dhcpLeases.abandon(allBut: keys, in: &turn)
        watchRouter(in: &turn)
    }

    /// Holds the leases of addresses that this node answers for: of all while nobody can lead, else of the disputed.
    private mutating func keepOwnLeases(in turn: inout Turn) {
        let addresses = isDeserted ? Array(announcer.current.keys) : allocator.dhcpLeases.disputes.addresses
        var keys: Set<ObjectKey> = []
        for address in addresses.sorted() where leasingPool(of: address) != nil {
            for key in announcer.current[address]?.services ?? [] {
                keys.insert(key)
                guard let service = cluster.services[key] else { continue }
                let former = allocator.standing(of: service).holdings.former
                if !former.contains(address) { allocator.keepLease(of: address, for: service) }
                for old in former {
                    if let pool = leasingPool(of: old) {
                        allocator.dhcpLeases.noteFormer(old, of: pool.name, at: turn.now)
                    }
                }
            }
        }
        allocator.dhcpLeases.abandon(allBut: keys, in: &turn)
    }

    /// The pool of `address`, if that is leased.
    private func leasingPool(of address: IPAddress) -> Pool? {
        address.family == .ipv4 ? allocator.pools.pool(holding: address).flatMap { $0.isLeased ? $0 : nil } : nil
    }

    private func isFormer(_ address: IPAddress, of service: Service) -> Bool {
        allocator.standing(of: service).holdings.former.contains(address)
    }

    /// Looks for signs that the router has lost its leases, while this node holds some.
    private mutating func watchRouter(in turn: inout Turn) {
        guard !allocator.dhcpLeases.entries.isEmpty, allocator.dhcpLeases.gateway.isDue(at: turn.now) else { return }
        if let index = allocator.dhcpLeases.place?.interfaceIndex, let address = survey.found[index]?.min() {
            allocator.dhcpLeases.gateway.ask(ScopedAddress(address, on: index), in: &turn)
        }
        // The node that answered for such an address has met a host that this one may never hear.
        for address in allocator.dhcpLeases.entries.values.compactMap(\.address).filter(ownership.isWithdrawn).sorted()
        {
            allocator.dhcpLeases.dispute(address, claimedBy: nil, at: turn.now)
        }
        for address in allocator.dhcpLeases.former.keys.filter(ownership.isWithdrawn).sorted() {
            allocator.dhcpLeases.disputes.lookForHost(at: address, now: turn.now)
        }
    }

    // MARK: Other hosts

    /// Another host uses `address`. If that is leased to a Service, the router decides whose it is. Returns whether it
    /// may be defended now.
    mutating func mayDefendLease(of address: IPAddress, against station: MACAddress, in turn: inout Turn) -> Bool {
        let services = allocator.book.occupants(of: address).compactMap { cluster.services[$0] }
        guard knowledge.isCurrent, !services.isEmpty, let pool = leasingPool(of: address) else { return true }
        guard allocator.dhcpLeases.isLost(address) || services.contains(where: { isFormer(address, of: $0) }) else {
            allocator.dhcpLeases.dispute(address, claimedBy: station, at: turn.now)
            return !allocator.dhcpLeases.disputes.isOpen(address)
        }
        allocator.dhcpLeases.disputes.end(address)
        let isToWithdraw = !ownership.isWithdrawn(address) && candidates(for: address)?.haveRegisters == true
        let isToSurrender = allocator.isLeader && !allocator.dhcpLeases.isOver(address, at: turn.now)
        guard isToWithdraw || isToSurrender else { return false }
        let subject = "\(address)\(Move.whose(services.map(\.metadata.key).sorted()))"
        warn(
            "the DHCP server no longer leases \(subject) to the cluster, and another host uses it, "
                + "\(conflicts.stations.describe(station)): no node announces it any more",
            at: address, in: &turn)
        // The other nodes hear of this at once, even without the API server.
        if isToWithdraw { ownership.withdraw(address) }
        conflicts.forget(address)
        turn.mark(address)
        guard isToSurrender else { return false }
        // Should the server offer the address again, it is probed first.
        _ = allocator.note(.used(by: station), about: address, at: turn.now)
        allocator.dhcpLeases.surrender(address, of: pool.name, at: turn.now)
        followLeases(in: &turn)
        return false
    }

    /// Looks for hosts at lost addresses. Defends the addresses that the router has confirmed, or kept silent about:
    /// clients know them, and the other host will be refused once it asks the router.
    private mutating func settleDisputes(in turn: inout Turn) {
        for address in allocator.dhcpLeases.disputes.takeSearches(at: turn.now) where settings.probes {
            if let question = localNetworks.scoped(address) { turn.emit(.network(.ask(question))) }
        }
        for (address, station, isConfirmed) in allocator.dhcpLeases.disputes.takeSettled(at: turn.now) {
            guard !allocator.dhcpLeases.isLost(address) else { continue }
            guard ownership.isWithdrawn(address) else {
                if let station { defend(address, against: station, in: &turn) }
                continue
            }
            guard isConfirmed, allocator.isLeader, let pool = leasingPool(of: address) else { continue }
            if settings.withdraws {
                // The settings forbid to keep the address, and the router has others.
                _ = allocator.dhcpLeases.decline(address, in: &turn)
                allocator.dhcpLeases.surrender(address, of: pool.name, at: turn.now)
                followLeases(in: &turn)
            } else {
                turn.record(
                    .notice, .contested, "the DHCP server confirms the lease of \(address): it is announced again",
                    address: address)
                ownership.restore(address)
                turn.mark(address)
            }
        }
    }
}
