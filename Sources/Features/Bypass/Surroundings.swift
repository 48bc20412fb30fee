import Model
import Wire

/// The part of the `ClusterView` that is cheap to read and that concerns nodes.
struct Surroundings: Hashable {
    var nodeName: String
    /// The internal addresses of all nodes, this one included.
    var nodes: [String: [IPAddress]] = [:]
    var hosts: [String: HostState] = [:]
    /// Whether this node has lost the link with its address, and is still on that network by another.
    var isUnplugged = false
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
}

extension Surroundings {
    /// `inherited` stands in for the cluster's nodes until they are listed.
    init(_ view: any ClusterView, inherited: [String: [IPAddress]]? = nil) {
        self.init(
            nodeName: view.nodeName, nodes: inherited ?? view.nodes, hosts: view.hosts, isUnplugged: view.isUnplugged,
            uplinks: Set(view.interfaces.keys), isUpToDate: view.isUpToDate, isRefused: view.isRefused,
            hasKubeProxy: inherited != nil || view.hasKubeProxy)
    }
}
