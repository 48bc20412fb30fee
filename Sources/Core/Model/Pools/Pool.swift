public import Wire

/// One of `address-pools`: addresses for Services, and how they are announced.
public struct Pool: Hashable, Sendable {
    /// How the addresses of a pool are announced.
    public enum AnnouncementProtocol: String, Hashable, Sendable {
        case layer2 = "layer2"
        case bgp = "bgp"
    }

    /// `name`.
    public var name: String
    /// `protocol`.
    public var announcementProtocol: AnnouncementProtocol
    /// `addresses`, in the order of the configuration; once resolved, followed by the ranges that `hosts` make. New
    /// addresses are given from these.
    public var ranges: [AddressRange]
    /// Those of `addresses` that follow the network, in the order of the configuration.
    public var hosts: [HostRange]
    /// The ranges that `hosts` make with other networks of the interface. A Service that has one of these addresses
    /// keeps it: its network is preferred too, or there is no better one.
    package private(set) var keptRanges: [AddressRange] = []
    /// The ranges that `hosts` make with deprecated networks. A Service that has one of these addresses moves to
    /// another.
    package private(set) var deprecatedRanges: [AddressRange] = []
    /// `dhcp` among `addresses`: a DHCP server gives the IPv4 addresses. `ranges` has those that Services have.
    public var isLeased: Bool
    /// Whether it is a ConfigMap's pool that IPAddressPools do not replace: see `Pools.keptBesideResources`.
    package var isKeptBesideResources = false
    /// `auto-assign`: whether a Service that does not ask for this pool may get an address of it.
    public var isAutoAssigned: Bool
    /// `avoid-buggy-ips`: leave out IPv4 addresses that end in .0 or .255.
    public var avoidsBuggyIPs: Bool
    /// `serviceAllocation` of an IPAddressPool; nil if the pool is for all Services, and tried after those that have
    /// one.
    public var allocation: ServiceAllocation?
    /// How nodes announce the addresses by ARP and NDP; empty if they do not. A layer2 pool of a ConfigMap has one, for
    /// all nodes.
    public var l2Advertisements: [L2Advertisement]
    /// `bgp-advertisements`; one with the defaults where a bgp pool has none, empty for layer2.
    public var advertisements: [Advertisement]
    /// Whether nodes announce the addresses, by layer 2 or to routers. If no advertisement is for an IPAddressPool,
    /// Services get its addresses all the same, as under MetalLB.
    public var isAnnounced: Bool { !l2Advertisements.isEmpty || !advertisements.isEmpty }

    /// A pool with these settings.
    public init(
        name: String, announcementProtocol: AnnouncementProtocol = .layer2, ranges: [AddressRange],
        hosts: [HostRange] = [], isLeased: Bool = false, isAutoAssigned: Bool = true, avoidsBuggyIPs: Bool = false,
        advertisements: [Advertisement] = []
    ) {
        self.name = name
        self.announcementProtocol = announcementProtocol
        self.ranges = ranges
        self.hosts = hosts
        self.isLeased = isLeased
        self.isAutoAssigned = isAutoAssigned
        self.avoidsBuggyIPs = avoidsBuggyIPs
        l2Advertisements = announcementProtocol == .layer2 ? [L2Advertisement()] : []
        self.advertisements =
            announcementProtocol == .bgp && advertisements.isEmpty ? [Advertisement()] : advertisements
    }

    /// Whether a Service may have `address`, for now at least: it lies in one of the ranges and is not left out as
    /// buggy.
    public func contains(_ address: IPAddress) -> Bool {
        canAssign(address) || keptRanges.contains { $0.contains(address) } || isDeprecatedAddress(address)
    }

    /// Whether `address` may be newly assigned to a Service.
    package func canAssign(_ address: IPAddress) -> Bool {
        ranges.contains { $0.contains(address) } && !(avoidsBuggyIPs && Self.endsInZeroOr255(address))
    }

    /// Whether `address` is in one of the `deprecatedRanges`, so that its Service must move.
    package func isDeprecatedAddress(_ address: IPAddress) -> Bool {
        deprecatedRanges.contains { $0.contains(address) }
    }

    /// All ranges that Services have addresses of.
    package var allRanges: [AddressRange] { ranges + keptRanges + deprecatedRanges }

    /// The pool with its `hosts` turned into ranges in this node's networks. A network is ignored if its range would
    /// overlap `others`, the ranges that the configuration spells out, ascending.
    package func resolvingHostRanges(with prefixes: [GlobalPrefix], avoiding others: [AddressRange]) -> Pool {
        var pool = self
        for index in hosts.indices {
            let host = hosts[index]
            let usable = GlobalPrefix.mergedByNetwork(prefixes.filter { host.matchesInterface($0.interface) }).filter {
                prefix in host.range(in: prefix.network).map { others.overlapping($0).isEmpty } ?? false
            }
            let preferred = usable.filter { !$0.state.isDeprecated }
            // The newest: a router that forgot a network at its last restart does not say that it is gone.
            let current = preferred.max { ($0.state.createdAt, $1.network) < ($1.state.createdAt, $0.network) }
            pool.hosts[index].network = current?.network
            for prefix in usable {
                guard let range = host.range(in: prefix.network) else { continue }
                if prefix == current {
                    pool.ranges.append(range)
                } else if prefix.state.isDeprecated, current != nil {
                    pool.deprecatedRanges.append(range)
                } else {
                    pool.keptRanges.append(range)
                }
            }
        }
        return pool
    }

    /// Adds the addresses leased by DHCP: current ones to `ranges`, former ones to `deprecatedRanges`.
    package mutating func addDHCPAddresses(_ leased: LeasedAddresses) {
        func singles(_ addresses: Set<IPAddress>) -> [AddressRange] {
            addresses.sorted().compactMap { AddressRange($0, $0) }
        }
        ranges += singles(leased.current)
        deprecatedRanges += singles(leased.former)
    }

    /// Whether it can have addresses of `family`.
    package func supportsFamily(_ family: AddressFamily) -> Bool {
        isLeased && family == .ipv4 || ranges.contains { $0.family == family }
    }

    /// Whether its addresses are probed on the network before they are given. Addresses that are announced to routers
    /// are not: no host of the network has them.
    package var isProbed: Bool { announcementProtocol == .layer2 }

    /// Whether some consumer devices drop packets to `address`, taking it for a class C network's or broadcast address.
    static func endsInZeroOr255(_ address: IPAddress) -> Bool {
        guard case .v4(let address) = address else { return false }
        let lastOctet = address.rawValue & 255
        return lastOctet == 0 || lastOctet == 255
    }
}
