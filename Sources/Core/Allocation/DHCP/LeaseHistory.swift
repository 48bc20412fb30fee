import DHCP
import KubeWatch
import Wire

/// The leases that Services have, or had until lately, as every node sees them. A leader may stop before it has
/// released a lease, and then no object tells the next one about it.
struct LeaseHistory {
    /// How long a lease that has ended is remembered: longer than a change of leader takes.
    private static let lifetime = Duration.seconds(300)

    private var current: [DHCPLeases.Holder: IPv4Address] = [:]
    private var ended: [DHCPLeases.Holder: (address: IPv4Address, at: Instant)] = [:]

    var isEmpty: Bool { current.isEmpty && ended.isEmpty }

    /// The lease holder of each address that a Service has.
    var holders: [IPAddress: DHCPLeases.Holder] { Dictionary(current.map { (.v4($1), $0) }, uniquingKeysWith: min) }

    /// Whether a lease has ended that may not have been released.
    var hasEnded: Bool { !ended.isEmpty }

    /// Records the leases that the Services have now, and those that have ended.
    mutating func recordCurrentAndEndedLeases(in cluster: Cluster, leasedFrom pools: Pools, at now: Instant) {
        var new: [DHCPLeases.Holder: IPv4Address] = [:]
        for service in cluster.services.values {
            guard let holder = service.text(ofAnnotation: Service.leaseAnnotation) else { continue }
            // The annotation stays on a Service that has moved to another pool.
            for case .ip(let text) in service.ingress {
                guard case .v4(let address)? = IPAddress(text) else { continue }
                if current[holder] == address || pools.pool(holding: .v4(address))?.isLeased == true {
                    new[holder] = max(address, new[holder] ?? address)
                }
                break
            }
        }
        ended = ended.filter { new[$0.key] == nil && $0.value.at.duration(to: now) < Self.lifetime }
        for (holder, address) in current.filter({ new[$0.key] == nil }).sorted(by: { $0.key < $1.key })
        where ended.count < DHCP.Client.leaseLimit {
            ended[holder] = (address, now)
        }
        current = new
    }

    /// Removes and returns the leases that have ended lately, in the order of their holders.
    mutating func drainEndedLeases(at now: Instant) -> [(holder: DHCPLeases.Holder, address: IPv4Address)] {
        defer { ended = [:] }
        return ended.filter { $0.value.at.duration(to: now) < Self.lifetime }.sorted { $0.key < $1.key }
            .map { ($0.key, $0.value.address) }
    }

    /// Forgets the lease of `holder`, which was released.
    mutating func forgetReleasedLease(of holder: DHCPLeases.Holder) { current[holder] = nil }
}
