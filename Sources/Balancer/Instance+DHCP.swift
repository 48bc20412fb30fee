import DHCP
import KubeWatch
import Wire

/// Where the leader asks for leases: see `DHCPLeases`.
extension Instance {
    /// The Service that every cluster has from its first hour. Its uid tells one cluster from another.
    private static let first = ObjectKey(namespace: "default", name: "kubernetes")

    /// Whether the API server, which this daemon knew, is away: then nobody leads for long.
    private var isDeserted: Bool { knowledge.isCurrent && cluster.isSilent }

    /// Tells the DHCP client where to ask, if it is this node that asks, and gives back what nobody needs.
    mutating func keepLeases(in turn: inout Turn) {
        guard pools.leasingPool != nil, !knowledge.isLeaving else { return }
        guard allocator.isLeader || isDeserted else { return allocator.dhcpLeases.abandon(in: &turn) }
        allocator.dhcpLeases.clusterID = cluster.services[Self.first]?.metadata.uid ?? ""
        let own = cluster.nodes[settings.nodeName]?.internalAddresses ?? []
        let place = localNetworks.place(of: own, gateways: Set(survey.found.keys))
        allocator.dhcpLeases.use(place, name: place.flatMap { localNetworks.name(of: $0.interfaceIndex) }, in: &turn)
        if !allocator.isLeader { keepOwnLeases() }
        if allocator.releaseLeases(for: cluster, in: &turn) { followLeases(in: &turn) }
    }

    /// Renews the leases of the addresses that this node answers for.
    private mutating func keepOwnLeases() {
        guard let pool = allocator.pools.pools.first(where: \.isLeased) else { return }
        let own = announcer.current.filter { $0.key.family == .ipv4 && pool.contains($0.key) }
        for (address, announcement) in own.sorted(by: { $0.key < $1.key }) {
            for service in announcement.services.compactMap({ cluster.services[$0] }) {
                allocator.keepLease(of: address, for: service)
            }
        }
    }
}
