public import KubeWatch
public import Wire

/// The state that the Balancer keeps over a restart of the daemon. If it is lost, at most one Kubernetes Event a
/// Service is repeated; and if all daemons start without an API server, no node announces some addresses.
public struct Saved: Hashable, Sendable {
    /// What it takes to renew the Services' DHCP leases.
    public struct Leases: Hashable, Sendable {
        /// What tells this cluster from others in the requests.
        public var clusterID: String
        /// The client identity of each address's lease.
        public var holders: [IPAddress: String]

        /// The leases of these `holders`.
        public init(clusterID: String = "", holders: [IPAddress: String] = [:]) {
            (self.clusterID, self.holders) = (clusterID, holders)
        }
    }

    /// The Services that this node announced last: uid to addresses, ascending as text.
    public var announced: [String: [String]]
    /// The addresses that this node could announce when it was last up to date, and their Services, ascending.
    public var remembered: [IPAddress: [ObjectKey]]
    /// The leases of all Services when this node was last up to date.
    public var leases = Leases()

    /// The state to keep. Addresses beyond `OfflineStart.addressLimit` are dropped.
    public init(announced: [String: [String]] = [:], remembered: [IPAddress: [ObjectKey]] = [:]) {
        self.announced = announced
        let kept = remembered.keys.sorted().prefix(OfflineStart.addressLimit)
        self.remembered = Dictionary(uniqueKeysWithValues: kept.map { ($0, remembered[$0] ?? []) })
    }
}
