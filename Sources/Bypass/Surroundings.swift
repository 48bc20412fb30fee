import Model
import Wire

/// The part of the `ClusterView` that is cheap to read and that concerns nodes.
struct Surroundings: Hashable {
    var nodeName: String
    /// The internal addresses of all nodes, this one included.
    var nodes: [String: [IPAddress]] = [:]
    /// For each node on one of this node's links, its address there.
    var neighbours: [String: ScopedAddress] = [:]
    var signals: [String: NodeSignal] = [:]
    /// The process of each node's daemon.
    var daemons: [String: UInt64] = [:]
    /// The nodes, this one too, that have lost the link with their address and are still on that network by another.
    var unplugged: Set<String> = []
    var gossipPort: UInt16 = 7946
    /// The interfaces that lbd uses. What comes in there is not from a local pod.
    var uplinks: Set<UInt32> = []
    /// Whether the API server is reachable.
    var isUpToDate = true
    /// Whether it refuses lbd's requests. Then kube-proxy may know endpoints that lbd does not.
    var isRefused = false
    /// Without kube-proxy, Services are resolved before netfilter sees a packet.
    var hasKubeProxy = true
    /// The same holds if another program replies to its health check.
    var hasKubeProxyRules = true
    /// Whether this daemon has started before kube-proxy.
    var mayHaveBooted = false
    /// Whether this node reaches nobody.
    var isCutOff = false
}

extension Surroundings {
    /// `inherited` stands in for the cluster's nodes until they are listed.
    init(_ view: any ClusterView, inherited: [String: [IPAddress]]? = nil) {
        let nodes = inherited ?? view.nodes
        let neighbours = nodes.compactMapValues { addresses in
            addresses.lazy.compactMap { address in view.interface(near: address).map { ScopedAddress(address, on: $0) }
            }
            .first
        }
        let (daemons, own) = (view.daemons, view.networks)
        let unplugged = neighbours.filter { name, neighbour in
            let networks = name == view.nodeName ? own : daemons[name]?.networks ?? []
            return networks.contains { $0.contains(neighbour.address) }
                && !networks.contains { $0.address == neighbour.address }
        }
        self.init(
            nodeName: view.nodeName, nodes: nodes, neighbours: neighbours, signals: view.signals,
            daemons: daemons.compactMapValues(\.instance), unplugged: Set(unplugged.keys),
            gossipPort: view.gossipPort, uplinks: Set(view.interfaces.keys), isUpToDate: view.isUpToDate,
            isRefused: view.isRefused,
            hasKubeProxy: inherited != nil || view.hasKubeProxy, isCutOff: view.isCutOff)
    }
}
