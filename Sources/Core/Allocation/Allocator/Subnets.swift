import ClusterState
import Wire

/// The networks that the nodes are in. Addresses that are answered for by ARP or NDP are given only from these: in any
/// other network nobody could answer.
struct Subnets: Hashable {
    /// Ascending; no two overlap or touch.
    private var ranges: [AddressRange] = []
    /// A node answers outside its networks too, or nothing is known of any.
    private var isEverywhere = true

    /// The networks of nodes about which nothing is known.
    init() {}

    /// The networks of the nodes with these presences; nil if none tells of a network, like a node without a link.
    init?(_ presences: some Collection<Presence>) {
        isEverywhere = presences.contains { $0.hasNamedInterface || $0.isAnywhere }
        guard isEverywhere || !presences.allSatisfy(\.prefixes.isEmpty) else { return nil }
        for range in Set(presences.flatMap(\.prefixes).map(\.range)).sorted() {
            guard let last = ranges.last, last.family == range.family, range.first <= last.last,
                let both = AddressRange(last.first, max(last.last, range.last))
            else {
                ranges.append(range)
                continue
            }
            ranges[ranges.count - 1] = both
        }
    }

    /// The parts of `range` that a node can answer for, ascending.
    func parts(of range: AddressRange) -> [AddressRange] {
        guard !isEverywhere else { return [range] }
        return ranges.filter { $0.family == range.family && $0.overlaps(range) }.compactMap {
            AddressRange(max($0.first, range.first), min($0.last, range.last))
        }
    }

    /// Whether a node can answer for `address`.
    func contains(_ address: IPAddress) -> Bool { isEverywhere || ranges.contains { $0.contains(address) } }
}
