import Balancer
import KubeWatch
import Wire

/// The hosts that have the gossip's secret and a node's name, but are not that node: those of a second cluster that was
/// restored from a backup, for example. Nothing is exchanged with them.
///
/// The cluster's Nodes and Leases give each node's addresses. Another host with its name is blocked while the node's
/// Lease is fresh. That host may be the node itself at a new address, so the block ends when the renewals do. If both
/// were seen alive at the same time, it lasts until the cluster lists the address.
struct ForeignHosts {
    /// How long a version of a Lease counts as a sign of life: a little longer than until the next renewal.
    private static let leaseTime = Duration.seconds(15)
    /// How late the last renewal of a daemon that has ended may arrive.
    private static let renewalDelay = Duration.seconds(3)
    /// The most hosts that are remembered, and the most further addresses of one node.
    private static let limit = 64

    /// A node, as its Lease shows it.
    private struct LeaseHolder {
        var daemon: UInt64
        var addresses: Set<IPAddress>
        /// Further addresses that its daemon has sent from.
        var sources: Set<IPAddress> = []
        var version: Lease
        var seenAt: Instant
        /// When it was last seen to change; what a list shows may be old.
        var renewedAt: Instant?
    }

    /// A host that uses a node's name.
    private struct Host {
        var name: String
        var firstSeenAt: Instant
        /// Whether it was alive at the same time as the node.
        var isCertain = false
    }

    private var nodes: [String: [IPAddress]] = [:]
    private var holders: [String: LeaseHolder] = [:]
    /// The addresses of `nodes` and `holders`.
    private(set) var clusterAddresses: Set<IPAddress> = []
    private var hosts: [IPAddress: Host]

    /// Starts with the hosts that were `kept` from before a boot, and their names.
    init(kept: [IPAddress: String]) {
        hosts = kept.mapValues { Host(name: $0, firstSeenAt: .zero, isCertain: true) }
    }

    /// The hosts to keep over a boot, after which the API server may be down, and their names.
    var kept: [IPAddress: String] { hosts.compactMapValues { $0.isCertain ? $0.name : nil } }

    /// Applies a change of a Node or a Lease. Returns the blocked hosts that the cluster now lists, and their names.
    mutating func recordChangeAndUnblockHosts(_ change: Change, at now: Instant) -> [IPAddress: String] {
        switch change {
        case .upserted(.node(let node)): nodes[node.metadata.key.name] = node.internalAddresses
        case .deleted(.node, let key): nodes[key.name] = nil
        case .upserted(.lease(let lease)):
            guard let name = Balancer.LoadBalancer.node(ofLease: lease.metadata.key) else { return [:] }
            guard !recordIfRenewal(of: name, lease, at: now) else { return [:] }
            updateNodeLease(name, lease, at: now)
        case .deleted(.lease, let key):
            guard let name = Balancer.LoadBalancer.node(ofLease: key) else { return [:] }
            holders[name] = nil
        default: return [:]
        }
        clusterAddresses = Set(nodes.values.joined()).union(holders.values.flatMap { $0.addresses.union($0.sources) })
        let admitted = hosts.filter { clusterAddresses.contains($0.key) }
        for address in admitted.keys { hosts[address] = nil }
        return admitted.mapValues(\.name)
    }

    /// Records a version of a Lease that lists the same daemon and addresses, and returns whether `lease` is one.
    private mutating func recordIfRenewal(of name: String, _ lease: Lease, at now: Instant) -> Bool {
        guard var holder = holders[name], lease.addresses == holder.version.addresses else { return false }
        if lease != holder.version { (holder.version, holder.seenAt, holder.renewedAt) = (lease, now, now) }
        holders[name] = holder
        return true
    }

    private mutating func updateNodeLease(_ name: String, _ lease: Lease, at now: Instant) {
        let old = holders[name]
        holders[name] = Balancer.LoadBalancer.daemon(inLease: lease).map { daemon, addresses in
            LeaseHolder(
                daemon: daemon, addresses: addresses, sources: old?.addresses == addresses ? old?.sources ?? [] : [],
                version: lease, seenAt: now, renewedAt: old == nil ? nil : now)
        }
    }

    /// Records that the host at `address` claims to be the node `name`. `daemon` is its random number; nil for a
    /// program other than lbd.
    mutating func recordNodeNameClaim(_ name: String, daemon: UInt64?, at address: IPAddress, now: Instant) {
        guard !clusterAddresses.contains(address) else { return }
        if hosts[address]?.name != name { hosts[address] = nil }
        guard let holder = holders[name] else { return }
        guard holder.daemon != daemon else {
            hosts[address] = nil
            guard holder.sources.count < Self.limit else { return }
            holders[name]?.sources.insert(address)
            clusterAddresses.insert(address)
            return
        }
        guard let host = hosts[address] else {
            guard isLeaseFresh(of: name, at: now) else { return }
            if hosts.count >= Self.limit {
                let oldest = hosts.min { ($0.value.firstSeenAt, $0.key) < ($1.value.firstSeenAt, $1.key) }
                if let oldest { hosts[oldest.key] = nil }
            }
            hosts[address] = Host(name: name, firstSeenAt: now)
            return
        }
        if let renewedAt = holder.renewedAt, host.firstSeenAt.advanced(by: Self.renewalDelay) <= renewedAt {
            hosts[address]?.isCertain = true
        }
    }

    /// Whether nothing is exchanged with the host at `address`.
    func isBlocked(_ address: IPAddress, at now: Instant) -> Bool {
        hosts[address].map { $0.isCertain || isLeaseFresh(of: $0.name, at: now) } ?? false
    }

    private func isLeaseFresh(of name: String, at now: Instant) -> Bool {
        holders[name].map { $0.seenAt.duration(to: now) < Self.leaseTime } ?? false
    }
}
