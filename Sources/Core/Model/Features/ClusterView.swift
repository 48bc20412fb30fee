import ARP
import KubeWatch
import Wire

/// A read-only view of what the Balancer knows of the cluster, for features.
///
/// Do not store a view. It shares the Balancer's tables, so the Balancer's next write would copy them.
package protocol ClusterView: AnyObject, Sendable {
    /// This node's name.
    var nodeName: String { get }
    /// Where the daemon is in its life cycle.
    var phase: DaemonPhase { get }
    /// Whether the API server is reachable, so that Services and endpoints are up to date. Part of `phase`.
    var isUpToDate: Bool { get }
    /// Whether they are out of date because the API server refuses lbd's requests, or is unreachable from this node
    /// alone. Part of `phase`.
    var isRefused: Bool { get }
    /// Whether other nodes have kept up with the cluster while this one has not. Part of `phase`.
    var isOutdated: Bool { get }
    /// When the watches last proved to be alive, which they do every few seconds; nil while one is broken. No part
    /// reports its changes.
    var confirmedAt: Instant? { get }
    /// The same, also while one is broken.
    var lastWatchEventAt: Instant? { get }
    /// Why a watch is broken; nil if none is. No part reports its changes.
    var serverError: String? { get }
    /// The problems in the status that are about reaching the API server or the network. No part reports their changes.
    var connectionProblems: [String] { get }
    /// When the last successful list for `FeatureReport.listServices` was sent. Part of `services`.
    var servicesListedAt: Instant? { get }
    /// The Leases in which features share text between the nodes, by name. Each is a part of its own.
    var leases: [String: Lease] { get }
    /// Whether pools are loaded. Until then no Service has `addresses`. No part reports its changes.
    var hasPools: Bool { get }
    /// Whether this node assigns the addresses.
    var isLeader: Bool { get }
    /// The node that holds the leader's Lease, alive or not. No part reports its changes.
    var leader: String? { get }
    /// The Services that lbd serves, at no cost. Another thread may read them.
    var services: ServedServices { get }
    /// The parts `services`, `endpoints` and `routes` at once, at no cost.
    var routing: Routing { get }
    /// The routes; nil until a feature has asked for them and each of those requests has succeeded or failed.
    var routes: WebRoutes? { get }
    /// The kinds of routes that the server has, and that RBAC does not let lbd read.
    var forbiddenRoutes: [Kind] { get }
    /// The addresses that any node announces, by ARP, NDP or BGP, at no cost. A failover does not change them. Of
    /// `hostAddresses`, and until the lists are complete, it has only those that this node serves.
    var announced: Set<IPAddress> { get }
    /// The internal addresses of each Node object, by its name.
    var nodes: [String: [IPAddress]] { get }
    /// The Node objects, by name, at no cost. Their taints and reachability are part of `nodes`.
    var nodeObjects: [String: Node] { get }
    /// The nodes on which lbd is alive. A dead one leaves this set with the event that starts the failover.
    var liveNodes: Set<String> { get }
    /// The verdict about each other node's host.
    var hosts: [String: HostState] { get }
    /// What each live daemon says is wrong with its node, this one included. No part reports its changes.
    var defects: [String: Defect] { get }
    /// The live nodes that say that they have lost the API server. No part reports its changes.
    var staleNodes: Set<String> { get }
    /// Whether this node has lost the link with its address, and is still on that network by another. Part of `hosts`.
    var isUnplugged: Bool { get }
    /// The other nodes that can give and take open connections now. Part of `hosts`.
    var participants: Set<String> { get }
    /// Whether this node reaches the rest of the network. Part of `hosts`.
    var connectivity: Connectivity { get }
    /// The port on which each daemon listens. Part of `hosts`.
    var gossipPort: UInt16 { get }
    /// Whether a kube-proxy has been seen, on this node or another. Part of `hosts`.
    var hasKubeProxy: Bool { get }
    /// Whether this node's kube-proxy has passed its last health check. Part of `kubeProxy`.
    var isKubeProxyHealthy: Bool { get }
    /// The interfaces that lbd uses, by index. Part of `networks`.
    var interfaces: [UInt32: Resolver.LocalInterface] { get }
    /// This node's addresses on the interfaces that lbd uses, with their prefix lengths.
    var networks: [Prefix] { get }
    /// The default gateways of those interfaces, by interface index.
    var gateways: [UInt32: Set<IPAddress>] { get }

    /// Those of `services` that have one of these annotations.
    func services(annotatedWith keys: [String]) -> [Service]
    /// The addresses that `service` has from the pools, at most one of each family.
    func addresses(of service: Service) -> [IPAddress]
    /// Since when no other Service has had one of the ports of `service` at one of its addresses, if that was within
    /// the last minute; otherwise zero. nil while one has. Known only after a `FeatureReport.forwarded`.
    func exclusiveSince(_ service: Service) -> Instant?
    /// Whether the pool of `address` is announced by ARP or NDP.
    func isLayer2(_ address: IPAddress) -> Bool
    /// Whether this node announces `address` by ARP or NDP. Part of `owned`.
    func owns(_ address: IPAddress) -> Bool
    /// Whether `lbd.io/share` is in effect for `address`. No part reports its changes.
    func isShared(_ address: IPAddress) -> Bool
    /// Whether a Service has `address`, or is remembered to have had it.
    func isServiceAddress(_ address: IPAddress) -> Bool
    /// The index of this node's interface in the subnet of `address`.
    func interface(near address: IPAddress) -> UInt32?
}

/// The parts of a `ClusterView` that an event can change. One may be reported although it is the same as before.
package enum ViewPart: Hashable, Sendable {
    case phase, leadership, services, endpoints, routes, nodes, liveNodes, hosts, networks, announced
    case owned, kubeProxy
    case lease(String)
}

/// A stage of the daemon's life cycle.
package enum DaemonPhase {
    /// The lists from the API server have not been complete yet, or there is no cluster.
    case starting
    /// The lists have been complete. This lasts while the API server is unreachable.
    case current
    /// Another host has this node's name, so this one takes no part.
    case duplicateName
    /// The daemon is stopping or restarting.
    case leaving
}
