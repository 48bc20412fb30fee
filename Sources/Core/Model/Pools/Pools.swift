public import BGP
public import Wire

/// What `pools.yaml` or the ConfigMap says: MetalLB's configuration of the ConfigMap era (v0.9.3), validated. Ranges do
/// not overlap, names are unique, numbers are within their bounds: its reader has seen to that.
public struct Pools: Hashable, Sendable {
    /// A range of addresses, and the pool that has it.
    private struct RangeEntry: Hashable {
        var range: AddressRange
        var pool: Int
    }

    /// `address-pools`, in the order of the configuration.
    public var pools: [Pool] { didSet { rangeIndex = Self.makeRangeIndex(of: pools) } }
    /// All ranges, ascending: hundreds of pools cost no more than one.
    private var rangeIndex: [RangeEntry]
    /// `peers`, in the order of the configuration.
    public var peers: [Peer]
    /// `bgp-communities`: names for communities.
    public var communities: [String: Community]

    /// A configuration with these parts.
    public init(pools: [Pool] = [], peers: [Peer] = [], communities: [String: Community] = [:]) {
        self.pools = pools
        rangeIndex = Self.makeRangeIndex(of: pools)
        self.peers = peers
        self.communities = communities
    }

    /// Adds `pool` before the one at `index`, or at the end. Returns whether it could: another pool may have one of its
    /// addresses.
    public mutating func insert(_ pool: Pool, at index: Int) -> Bool {
        let taken = pools.flatMap(\.allRanges)
        guard !pool.allRanges.contains(where: { range in taken.contains { $0.overlaps(range) } }) else { return false }
        pools.insert(pool, at: min(index, pools.count))
        return true
    }

    private static func makeRangeIndex(of pools: [Pool]) -> [RangeEntry] {
        pools.enumerated().flatMap { index, pool in pool.allRanges.map { RangeEntry(range: $0, pool: index) } }
            .sorted { $0.range < $1.range }
    }

    /// The index of the pool that holds `address`.
    package func poolIndex(containing address: IPAddress) -> Int? {
        var (low, high) = (0, rangeIndex.count)
        while low < high {
            let middle = (low + high) / 2
            if rangeIndex[middle].range.first <= address { low = middle + 1 } else { high = middle }
        }
        guard low > 0, rangeIndex[low - 1].range.contains(address) else { return nil }
        let index = rangeIndex[low - 1].pool
        return pools[index].contains(address) ? index : nil
    }

    /// The pool that holds `address`.
    public func pool(holding address: IPAddress) -> Pool? { poolIndex(containing: address).map { pools[$0] } }

    /// The pool that gives the host part of `address`, in whatever network.
    package func pool(withHostPartOf address: IPAddress) -> Pool? {
        pools.first { pool in pool.hosts.contains { $0.containsHostPart(of: address) } }
    }

    /// Whether `address` is a pool's, in a network that is or was there.
    package func containsAddressOrHostPart(_ address: IPAddress) -> Bool {
        pool(holding: address) != nil || pool(withHostPartOf: address) != nil
    }

    /// The entry that gives the host part of `address`, if Services may not, or no longer, have addresses in the
    /// network of `address`.
    package func hostRange(forOutdatedAddress address: IPAddress) -> HostRange? {
        if let pool = pool(holding: address), !pool.isDeprecatedAddress(address) { return nil }
        return pools.lazy.flatMap(\.hosts).first { $0.containsHostPart(of: address) }
    }

    /// The address that `address` is to move to, with the same host part.
    package func renumberedAddress(for address: IPAddress) -> IPAddress? {
        pools.lazy.flatMap(\.hosts).compactMap { $0.renumberedAddress(for: address) }.first
    }

    /// The pools with their host ranges turned into ranges in this node's networks.
    package func resolvingHostRanges(with prefixes: [GlobalPrefix]) -> Pools {
        guard pools.contains(where: { !$0.hosts.isEmpty }) else { return self }
        var resolved = self
        let written = pools.flatMap(\.ranges).sorted()
        resolved.pools = pools.map { $0.resolvingHostRanges(with: prefixes, avoiding: written) }
        return resolved
    }

    /// The pools with the namespace selectors of their allocations resolved. `labels` are those of all Namespaces, by
    /// name; nil while they are not known.
    package func resolvingNamespaces(with labels: [String: [String: String]]?) -> Pools {
        guard let labels, pools.contains(where: { $0.allocation != nil }) else { return self }
        var resolved = self
        resolved.pools = pools.map { pool in
            var pool = pool
            pool.allocation?.resolveNamespaceSelectors(labels)
            return pool
        }
        return resolved
    }
}
