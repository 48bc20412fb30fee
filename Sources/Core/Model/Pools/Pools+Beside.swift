import Wire

/// The pools of a ConfigMap that stay active beside IPAddressPools. MetalLB cannot read a ConfigMap with a DHCP pool,
/// so that ConfigMap is not left over from a migration, and IPAddressPools add to it.
extension Pools {
    /// What is appended to the name of a DHCP pool if an IPAddressPool has that name.
    package static let leasedSuffix = "-dhcp"

    /// The pools that stay beside IPAddressPools.
    package var keptBesideResources: [Pool] { pools.filter(\.isKeptBesideResources) }

    /// These pools of a ConfigMap or file, with those marked that stay: the layer 2 pools, if one of them is leased.
    package var markingKeptPools: Pools {
        guard pools.contains(where: \.isLeased) else { return self }
        var marked = self
        marked.pools = pools.map { pool in
            var pool = pool
            pool.isKeptBesideResources = pool.announcementProtocol == .layer2
            return pool
        }
        return marked
    }

    /// These IPAddressPools, followed by the `staying` pools without the addresses that an IPAddressPool has. An
    /// IPAddressPool replaces a pool of its name, unless only that one is leased: it is renamed.
    package func addingConfigMapPools(_ staying: [Pool]) -> Pools {
        guard !staying.isEmpty else { return self }
        let (ranges, hosts) = (pools.flatMap(\.ranges).sorted(), pools.flatMap(\.hosts))
        let isLeased = Dictionary(pools.map { ($0.name, $0.isLeased) }) { first, _ in first }
        var names = Set(isLeased.keys).union(staying.map(\.name))
        var all = self
        all.pools += staying.compactMap { pool in
            var pool = pool
            if let isSameNameLeased = isLeased[pool.name] {
                guard pool.isLeased, !isSameNameLeased else { return nil }
                while !names.insert(pool.name).inserted { pool.name += Self.leasedSuffix }
            }
            pool.ranges = pool.ranges.flatMap { $0.subtracting(ranges) }
            pool.hosts.removeAll { own in hosts.contains { $0.first <= own.last && own.first <= $0.last } }
            return pool.isLeased || !pool.ranges.isEmpty || !pool.hosts.isEmpty ? pool : nil
        }
        return all
    }
}

extension AddressRange {
    /// The parts that are in none of the `others`, which are ascending.
    fileprivate func subtracting(_ others: [AddressRange]) -> [AddressRange] {
        var parts: [AddressRange?] = []
        var start = first
        for other in others.overlapping(self) {
            if start < other.first {
                parts.append(AddressRange(start, IPAddress(family, rawValue: other.first.rawValue - 1)))
            }
            guard other.last < last else { return parts.compactMap { $0 } }
            start = IPAddress(family, rawValue: other.last.rawValue + 1)
        }
        return (parts + [AddressRange(start, last)]).compactMap { $0 }
    }
}
