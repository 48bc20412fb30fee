import ClusterState
import Wire

/// The addresses for which the kernel's packet filters pass requests to lbd.
struct PoolsFilter {
    /// The addresses of all pools, ascending. nil before there are pools.
    private(set) var ranges: [AddressRange]?
    /// Further addresses that the kernel's filters let through: those of the hosts themselves.
    private var reserved: [AddressRange] = []

    /// Lets the addresses of the pools through the kernel's filters, if they have changed.
    mutating func listen(for current: Pools, in turn: inout Turn) {
        let new = current.pools.flatMap(\.allRanges).sorted()
        guard new != ranges else { return }
        ranges = new
        turn.emit(.network(.listen(for: listened)))
    }

    /// Lets these host addresses through the filters too, from now on.
    mutating func reserve(_ addresses: [IPAddress], in turn: inout Turn) {
        reserved = addresses.compactMap { AddressRange($0, $0) }
        if !reserved.isEmpty { turn.emit(.network(.listen(for: listened))) }
    }

    /// The ranges for the filters, ascending: none lies in another.
    var listened: [AddressRange] {
        let pools = ranges ?? []
        return (pools + reserved.filter { single in !pools.contains { $0.contains(single.first) } }).sorted()
    }
}
