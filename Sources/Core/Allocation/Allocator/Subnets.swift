import Wire

/// The networks that the nodes are in. Addresses that are announced by ARP or NDP are assigned only from these: in any
/// other network no node could announce them.
struct Subnets: Hashable {
    /// Ascending; no two overlap or touch.
    private var ranges: [AddressRange] = []
    /// A node announces outside its networks too, or no node's networks are known.
    private var isEverywhere = true

    /// The networks of nodes about which nothing is known.
    init() {}

    /// The networks of the nodes with these attributes; nil if none has a network, like a node without a link.
    init?(_ attributes: some Collection<NodeAttributes>) {
        isEverywhere = attributes.contains { $0.hasNamedInterface || $0.hasUnknownNetworks }
        guard isEverywhere || !attributes.allSatisfy(\.prefixes.isEmpty) else { return nil }
        for range in Set(attributes.flatMap(\.prefixes).map(\.range)).sorted() {
            guard let last = ranges.last, last.family == range.family, range.first <= last.last,
                let both = AddressRange(last.first, max(last.last, range.last))
            else {
                ranges.append(range)
                continue
            }
            ranges[ranges.count - 1] = both
        }
    }

    /// The parts of `range` that a node can announce, ascending.
    func announceableParts(of range: AddressRange) -> [AddressRange] {
        guard !isEverywhere else { return [range] }
        return ranges.filter { $0.family == range.family && $0.overlaps(range) }.compactMap {
            AddressRange(max($0.first, range.first), min($0.last, range.last))
        }
    }

    /// Whether a node can announce `address`.
    func contains(_ address: IPAddress) -> Bool { isEverywhere || ranges.contains { $0.contains(address) } }
}
