import BGP
import KubeWatch
import Wire

/// The routes that this node announces to its peers. Addresses that are announced as one prefix share a route, which
/// goes when the last of them does. A change costs the same however many routes there are.
struct RouteTable {
    /// What one address contributes to the routes.
    struct AddressRoutes: Hashable {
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

    private(set) var routesByAddress: [IPAddress: AddressRoutes] = [:]
    /// Since when each address has been announced.
    private(set) var announcedSince: [IPAddress: Instant] = [:]
    private var tally = ServiceTally()
    /// The number of Services that are announced.
    var serviceCount: Int { tally.count }
    private(set) var routes: [Prefix: PeerPaths] = [:]
    /// A route, and how many addresses contribute it.
    private struct CountedRoute: Hashable {
        var route: Route
        var count = 1
    }

    /// The distinct routes of each prefix of several addresses. Those of a single address are in `routesByAddress`.
    private var aggregates: [Prefix: [CountedRoute]] = [:]
    /// The previous paths of the prefixes that were touched since the last `drainChanges`.
    private var routesBeforeChanges: [Prefix: PeerPaths?] = [:]

    /// Sets the routes of `address`; nil for none. Returns the old ones.
    @discardableResult
    mutating func setRoutes(_ share: AddressRoutes?, for address: IPAddress, at now: Instant) -> AddressRoutes? {
        let old = routesByAddress[address]
        guard old != share else { return old }
        routesByAddress[address] = share
        announcedSince[address] = share == nil ? nil : announcedSince[address] ?? now
        tally.replace(old?.services ?? [], by: share?.services ?? [])
        guard old?.routes != share?.routes else { return old }
        for route in share?.routes ?? [] { retainAggregate(route) }
        for route in old?.routes ?? [] { releaseAggregate(route) }
        for prefix in Set(((share?.routes ?? []) + (old?.routes ?? [])).map(\.prefix)) { recomputePaths(for: prefix) }
        return old
    }

    private mutating func retainAggregate(_ route: Route) {
        guard route.prefix.range.count > 1 else { return }
        if let index = aggregates[route.prefix]?.firstIndex(where: { $0.route == route }) {
            aggregates[route.prefix]?[index].count += 1
        } else {
            aggregates[route.prefix, default: []].append(CountedRoute(route: route))
        }
    }

    private mutating func releaseAggregate(_ route: Route) {
        guard let index = aggregates[route.prefix]?.firstIndex(where: { $0.route == route }) else { return }
        aggregates[route.prefix]?[index].count -= 1
        if aggregates[route.prefix]?[index].count == 0 { aggregates[route.prefix]?.remove(at: index) }
        if aggregates[route.prefix]?.isEmpty == true { aggregates[route.prefix] = nil }
    }

    private mutating func recomputePaths(for prefix: Prefix) {
        if routesBeforeChanges[prefix] == nil { routesBeforeChanges.updateValue(routes[prefix], forKey: prefix) }
        routes[prefix] = PeerPaths(merging: contributingRoutes(for: prefix))
    }

    private func contributingRoutes(for prefix: Prefix) -> [Route] {
        let range = prefix.range
        guard range.count > 1 else { return routesByAddress[range.first]?.routes.filter { $0.prefix == prefix } ?? [] }
        return aggregates[prefix]?.map(\.route) ?? []
    }

    /// The routes that differ from what they were at the last call; nil for those that are gone.
    mutating func drainChanges() -> [Prefix: PeerPaths?] {
        defer { routesBeforeChanges = [:] }
        var changes: [Prefix: PeerPaths?] = [:]
        for (prefix, old) in routesBeforeChanges where routes[prefix] != old {
            changes.updateValue(routes[prefix], forKey: prefix)
        }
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
        guard let around = Prefix(address, length: length), let prefix = Prefix(around.range.first, length: length)
        else { return nil }
        return RouteTable.Route(
            prefix: prefix,
            path: Path(localPreference: localPreference, communities: communities, largeCommunities: largeCommunities),
            peers: peers)
    }
}

extension RouteTable {
    /// The incrementally kept values that differ from a fresh computation. Always empty.
    var violations: [String] {
        var fresh = RouteTable()
        for (address, share) in routesByAddress { fresh.setRoutes(share, for: address, at: .zero) }
        var violations: [String] = []
        if routes != fresh.routes { violations.append("the routes are not those that the addresses ask for") }
        if aggregates.mapValues(Set.init) != fresh.aggregates.mapValues(Set.init) {
            violations.append("a route outlives its addresses")
        }
        if Set(routesByAddress.keys) != Set(announcedSince.keys) {
            violations.append("an address is announced since an unknown time")
        }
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
