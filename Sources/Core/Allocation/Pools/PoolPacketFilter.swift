import Wire

/// The addresses for which the kernel's packet filters pass requests to lbd.
struct PoolPacketFilter {
    /// The addresses of all pools, ascending. nil before there are pools.
    private(set) var ranges: [AddressRange]?
    /// Further addresses that the kernel's filters let through: those of the hosts themselves.
    private var hostRanges: [AddressRange] = []

    /// Lets the addresses of the pools through the kernel's filters, if they have changed.
    mutating func allowPoolRanges(from current: Pools, in turn: inout Turn) {
        let new = current.pools.flatMap(\.allRanges).sorted()
        guard new != ranges else { return }
        ranges = new
        turn.emit(.network(.listen(for: allowedRanges)))
    }

    /// Lets these host addresses through the filters too, from now on.
    mutating func allowHostAddresses(_ addresses: [IPAddress], in turn: inout Turn) {
        hostRanges = addresses.compactMap { AddressRange($0, $0) }
        if !hostRanges.isEmpty { turn.emit(.network(.listen(for: allowedRanges))) }
    }

    /// The ranges for the filters, ascending: none lies in another.
    var allowedRanges: [AddressRange] {
        let pools = ranges ?? []
        return (pools + hostRanges.filter { single in !pools.contains { $0.contains(single.first) } }).sorted()
    }
}
