import BGP
import KubeWatch
import Wire

/// The routes that this node announces to its peers. Addresses that are announced as one prefix share a route, which
/// goes when the last of them does. A change costs the same however many routes there are.
struct RouteTable {
    /// What one address contributes to the routes.
    struct Share: Hashable {
        /// The Services that have the address, ascending.
        var services: [ObjectKey]
        /// One for each advertisement of the pool.
        var routes: [Route]
    }

    /// A prefix and its attributes.
    struct Route: Hashable {
        var prefix: Prefix
        var path: Path
        /// The names of the BGPPeers that it is for; all routers where empty.
        var peers: Set<String> = []
    }

    private(set) var shares: [IPAddress: Share] = [:]
    /// Since when each address has been announced.
    private(set) var since: [IPAddress: Instant] = [:]
    private var tally = ServiceTally()
    /// The number of Services that are announced.
    var serviceCount: Int { tally.count }
    private(set) var routes: [Prefix: PeerPaths] = [:]
    /// A route, and how many addresses contribute it.
    private struct Demand: Hashable {
        var route: Route
        var count = 1
    }

    /// The distinct routes of each prefix of several addresses. Those of a single address are in `routesByAddress`.
    private var demands: [Prefix: [Demand]] = [:]
    /// The previous paths of the prefixes that were touched since the last `drainChanges`.
    private var before: [Prefix: PeerPaths?] = [:]

    /// Sets the routes of `address`; nil for none. Returns the old ones.
    @discardableResult
    mutating func set(_ share: Share?, for address: IPAddress, at now: Instant) -> Share? {
        let old = shares[address]
        guard old != share else { return old }
        shares[address] = share
        since[address] = share == nil ? nil : since[address] ?? now
        tally.replace(old?.services ?? [], by: share?.services ?? [])
        guard old?.routes != share?.routes else { return old }
        for route in share?.routes ?? [] { ask(for: route) }
        for route in old?.routes ?? [] { stopAsking(for: route) }
        for prefix in Set(((share?.routes ?? []) + (old?.routes ?? [])).map(\.prefix)) { update(prefix) }
        return old
    }

    private mutating func ask(for route: Route) {
        guard route.prefix.range.count > 1 else { return }
        if let index = demands[route.prefix]?.firstIndex(where: { $0.route == route }) {
            demands[route.prefix]?[index].count += 1
        } else {
            demands[route.prefix, default: []].append(Demand(route: route))
        }
    }

    private mutating func stopAsking(for route: Route) {
        guard let index = demands[route.prefix]?.firstIndex(where: { $0.route == route }) else { return }
        demands[route.prefix]?[index].count -= 1
        if demands[route.prefix]?[index].count == 0 { demands[route.prefix]?.remove(at: index) }
        if demands[route.prefix]?.isEmpty == true { demands[route.prefix] = nil }
    }

    private mutating func update(_ prefix: Prefix) {
        if before[prefix] == nil { before.updateValue(routes[prefix], forKey: prefix) }
        routes[prefix] = PeerPaths(merging: asked(for: prefix))
    }

    private func asked(for prefix: Prefix) -> [Route] {
        let range = prefix.range
        guard range.count > 1 else { return shares[range.first]?.routes.filter { $0.prefix == prefix } ?? [] }
        return demands[prefix]?.map(\.route) ?? []
    }

    /// The routes that differ from what they were at the last call; nil for those that are gone.
    mutating func takeChanges() -> [Prefix: PeerPaths?] {
        defer { before = [:] }
        var changes: [Prefix: PeerPaths?] = [:]
        for (prefix, old) in before where routes[prefix] != old { changes.updateValue(routes[prefix], forKey: prefix) }
        return changes
    }
}

extension Path {
    /// The attributes of a prefix that several addresses share: the highest preference, and all communities.
    init(merging paths: some Collection<Path>) {
        self.init(
            localPreference: paths.map(\.localPreference).max() ?? 0, communities: paths.flatMap(\.communities),
            largeCommunities: paths.flatMap(\.largeCommunities))
    }
}

extension Advertisement {
    /// The route by which `address` is announced.
    func route(for address: IPAddress) -> RouteTable.Route? {
        let length = address.family == .ipv4 ? aggregationLength : aggregationLengthIPv6
        guard let around = Prefix(address, length: length),
            let prefix = Prefix(around.range.first, length: length)
        else { return nil }
        return RouteTable.Route(
            prefix: prefix,
            path: Path(
                localPreference: localPreference, communities: communities, largeCommunities: largeCommunities),
            peers: peers)
    }
}

extension RouteTable {
    /// The incrementally kept values that differ from a fresh computation. Always empty.
    var violations: [String] {
        var fresh = RouteTable()
        for (address, share) in shares { fresh.set(share, for: address, at: .zero) }
        var violations: [String] = []
        if routes != fresh.routes { violations.append("the routes are not those that the addresses ask for") }
        if demands.mapValues(Set.init) != fresh.demands.mapValues(Set.init) {
            violations.append("a route outlives its addresses")
        }
        if Set(shares.keys) != Set(since.keys) { violations.append("an address is announced since an unknown time") }
        return violations
    }
}

extension PeerPaths {
    /// How a prefix is announced for which these `routes` ask; nil if there are none.
    init?(merging routes: some Collection<RouteTable.Route>) {
        guard !routes.isEmpty else { return nil }
        let common = routes.filter(\.peers.isEmpty)
        let names = Set(routes.flatMap(\.peers))
        self.init(
            common.isEmpty ? nil : Path(merging: common.map(\.path)),
            named: Dictionary(
                uniqueKeysWithValues: names.map { name in
                    let asked = routes.filter { $0.peers.isEmpty || $0.peers.contains(name) }
                    return (name, Path(merging: asked.map(\.path)))
                }))
    }
}
