import Allocation
public import KubeWatch
import Layer2
import Membership
public import Wire

/// What the daemon reads from the load balancer.
extension LoadBalancer {
    var reporter: StatusReporter {
        StatusReporter(state: state, nodes: nodes, allocation: allocation, layer2: layer2, bgp: bgp)
    }

    /// The state at `now`. Goes through all Services, so it is made only on request. `loads` say how many clients each
    /// node of a share has.
    public func overview(at now: Instant, loads: [IPAddress: [MACAddress: Int]] = [:]) -> Overview {
        overview(at: now, loads: loads) { _ in true }
    }

    /// The same with only the Services that `isIncluded` accepts. It is asked in their order.
    package func overview(
        at now: Instant, loads: [IPAddress: [MACAddress: Int]], including isIncluded: (Overview.Service) -> Bool
    ) -> Overview {
        reporter.overview(
            api, waitingSince: coverage.unserved.waitingSince, loads: loads, at: now, including: isIncluded)
    }

    /// The cluster as the features see it now.
    package var view: any ClusterView {
        ClusterSnapshot(reporter, api, announced: coverage.announced)
    }

    /// What it was made with.
    package var settings: Settings { state.settings }

    /// What `Directive.save` would keep now.
    package var saved: Saved { store.saved }

    /// The address at which clients reach this node: in a network of the pools, and of IPv4, if there is one.
    public var ownAddress: IPAddress? { allocation.clientFacingNodeAddress(among: state.networks) }

    /// Whether any pools are active.
    public var hasPools: Bool { allocation.hasPools }

    /// Whether newer pools, or a part of them, were refused, so that older ones stay active.
    public var hasRefusedPools: Bool { allocation.hasRefusedPools }

    /// How full the pools are, in the order of the configuration. Empty unless this node is the leader.
    public var poolStatuses: [(name: String, status: PoolStatus)] { allocation.poolStatuses }

    /// Says how many Services wait for a free address; nil if none does.
    public var shortage: String? { allocation.exhaustionProblem }

    /// The networks of the pods, as far as the Node objects name them.
    public var podNetworks: [Prefix] { state.cluster.nodes.values.flatMap(\.podNetworks) }

    /// What contradicts itself in the parts. The simulation checks after each event that it is empty.
    func invariantViolations(at now: Instant) -> [String] {
        allocation.invariantViolations(at: now) + api.outbox.violations + layer2.invariantViolations
            + bgp.table.violations
    }

    // MARK: What other daemons publish

    /// Whether these gossip metadata say that the node takes part in the elections.
    public static func takesPart(by metadata: [UInt8]) -> Bool { GossipMetadata(metadata)?.isParticipating ?? false }

    /// The random number of the daemon that has these metadata in the gossip; nil for another program.
    public static func daemon(inMetadata bytes: [UInt8]) -> UInt64? { GossipMetadata(bytes)?.instance }

    /// The node whose daemon renews the Lease `key`; nil for another kind of Lease.
    public static func node(ofLease key: ObjectKey) -> String? {
        key.name.hasPrefix(Lease.nodePrefix) ? String(key.name.dropFirst(Lease.nodePrefix.count)) : nil
    }

    /// The random number of the daemon that has written a node's Lease, and its addresses; nil if that is not told.
    public static func daemon(inLease lease: Lease) -> (number: UInt64, addresses: Set<IPAddress>)? {
        ClusterMembership.daemonIDAndAddresses(inLease: lease)
    }
}
