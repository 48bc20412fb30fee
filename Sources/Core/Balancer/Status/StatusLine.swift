import Wire

/// The line of `systemctl status`: what is missing and what to do about it, then what is there.
struct StatusLine: Hashable {
    /// How many pools are named: there may be hundreds, and the line is made for every event.
    static let poolLimit = 3

    /// One pool's share of the line.
    struct PoolUse: Hashable {
        var name: String
        var used: Int
        /// nil if a DHCP server gives the addresses.
        var total: UInt128?
    }

    /// An address of the hosts themselves, and the node that announces it.
    struct HostAddress: Hashable {
        var address: String
        var owner: String?
    }

    /// Sentences on what is wrong, the worst first.
    var problems: [String] = []
    var announcedCount = 0
    var serviceCount = 0
    /// How many Services other nodes announce, while this one announces none.
    var standbyCount = 0
    /// The interfaces that addresses are announced on, ascending: `eth0`, or `wlan0 (WiFi)`.
    var interfaces: [String] = []
    /// The first pools in the order of the configuration.
    var pools: [PoolUse] = []
    /// How many more pools there are.
    var otherPoolCount = 0
    var aliveCount = 0
    /// Without a cluster there are neither Services nor pools.
    var hasCluster = true
    /// The addresses of `hostAddresses` and their owners, ascending.
    var hostAddresses: [HostAddress] = []
    /// How many BGP sessions are configured for this node.
    var peeringCount = 0
    /// How many of them are up.
    var upCount = 0

    private var servicesSummary: String {
        let all = "\(serviceCount) service\(serviceCount == 1 ? "" : "s")"
        guard standbyCount > 0 else {
            return serviceCount + announcedCount == 0
                ? "announcing no services yet" : "announcing \(announcedCount) of \(all)"
        }
        let some = standbyCount < serviceCount ? "\(standbyCount) of " : ""
        return "standby for \(some)\(all) announced by \(standbyCount == 1 ? "another node" : "other nodes")"
    }

    /// `announcing 2 of 3 services on eth0; pool address-pool-1 3/128 used; 3 nodes alive`.
    var text: String {
        // Each part is shortened by itself, so that a long one does not push the others out of the line.
        var parts = problems.map { shortened($0) }
        let place = interfaces.isEmpty ? "" : " on \(interfaces.joined(separator: ", "))"
        if hasCluster { parts.append(servicesSummary + place) }
        parts += hostAddresses.map { "\($0.address) on \($0.owner ?? "no node")" }
        if hasCluster {
            let named = pools.map { pool in
                "pool \(shortened(pool.name, limit: TextLimit.name)) "
                    + (pool.total.map { "\(pool.used)/\($0) used" } ?? "\(pool.used) leased")
            }
            let others = otherPoolCount
            let rest = others > 0 ? " and \(others) more pool\(others == 1 ? "" : "s")" : ""
            if !named.isEmpty { parts.append(named.joined(separator: ", ") + rest) }
        }
        parts.append("\(aliveCount) node\(aliveCount == 1 ? "" : "s") alive")
        if peeringCount > 0 {
            parts.append("\(upCount) of \(peeringCount) BGP session\(peeringCount == 1 ? "" : "s") up")
        }
        return parts.joined(separator: "; ")
    }
}
