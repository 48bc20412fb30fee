import Wire

/// The addresses of a pool that a DHCP server has given to Services.
package struct LeasedAddresses: Hashable, Sendable {
    /// In no order.
    package var current: Set<IPAddress> = []
    /// Those that the server has replaced by others: Services leave them.
    package var former: Set<IPAddress> = []

    /// A value with these fields.
    package init(current: Set<IPAddress> = [], former: Set<IPAddress> = []) {
        (self.current, self.former) = (current, former)
    }
}

extension Pools {
    /// The pools with the addresses that are leased, by the names of the pools. Those of a name that no leased pool has
    /// go to the first one: it may have been renamed. An address that another pool holds stays there.
    package func addingDHCPAddresses(_ leased: [String: LeasedAddresses]) -> Pools {
        let leasing = pools.indices.filter { pools[$0].isLeased }
        guard let first = leasing.first else { return self }
        var places: [IPAddress: Int] = [:]
        for (name, addresses) in leased.sorted(by: { $0.key < $1.key }) {
            let named = leasing.first { pools[$0].name == name }
            for address in addresses.current.union(addresses.former) {
                places[address] = named ?? places[address] ?? first
            }
        }
        let former = Set(leased.values.flatMap(\.former))
        let others = pools.flatMap(\.allRanges).sorted()
        var resolved = pools
        for (index, entries) in Dictionary(grouping: places, by: \.value) {
            let singles = entries.compactMap { AddressRange($0.key, $0.key) }
            let own = Set(singles.filter { others.overlapping($0).isEmpty }.map(\.first))
            resolved[index].addDHCPAddresses(
                LeasedAddresses(current: own.subtracting(former), former: own.intersection(former)))
        }
        return Pools(pools: resolved, peers: peers, communities: communities)
    }
}
