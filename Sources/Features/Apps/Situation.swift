import KubeWatch
import Model
import Reporting

/// What the account is made from, besides the status of the daemon's other parts.
struct Situation: Sendable {
    var nodeName: String
    var hasCluster: Bool = true
    /// Whether the Services and routes have been listed. That lasts while the API server is unreachable.
    var isListed: Bool = true
    /// Whether the API server is reachable.
    var isCurrent: Bool = true
    /// Unless this node is connected, its verdicts say nothing about the others.
    var connectivity = Connectivity.connected
    /// Whether this node has lost its cable, and is still on the network by another link.
    var isUnplugged: Bool = false
    /// Whether this host has booted so recently that pods may still be starting.
    var hasJustBooted: Bool = false
    var routing = Routing()
    var nodes: [String: Node] = [:]
    var hosts: [String: HostState] = [:]
    /// When an address of each node last failed over, in seconds since 1970 began.
    var failovers: [String: Int] = [:]

    /// Whether this node can tell the state of the apps.
    var knowsApps: Bool { connectivity == .connected && (isListed || !hasCluster) }

    /// The nodes with an API server: by their role, or else by the endpoints of the Service `kubernetes`.
    var controlPlane: Set<String> {
        let labelled = nodes.filter { $0.value.labels["node-role.kubernetes.io/control-plane"] != nil }
        guard labelled.isEmpty else { return Set(labelled.keys) }
        let servers = routing.slices.endpoints(of: ObjectKey(namespace: "default", name: "kubernetes"))
        return Set(
            servers.compactMap(\.address).map { address in
                nodes.first { $0.value.internalAddresses.contains { $0.description == address } }?.key ?? address
            })
    }

    /// The condition of each node. `members` have a Lease of lbd, and `open` are the incidents until now.
    func conditions(members: [Overview.Member], open: [Incident]) -> [String: NodeCondition] {
        let kinds = Dictionary<String, String>(open.compactMap { each in each.node.map { ($0, each.kind) } }) { $1 }
        let others: [String] = hasCluster && isListed ? Array(nodes.keys) : Array(hosts.keys) + kinds.keys
        var conditions: [String: NodeCondition] = [:]
        for name in others + members.filter(\.isAlive).map(\.name) {
            let host: HostState? = hosts[name]
            var condition = NodeCondition(host, nodes[name], isCurrent: isCurrent)
            // Its lbd is heard by Wi-Fi, but its pods need the cable.
            if host?.reachability == .unreachable, host?.daemon == .alive, !isUnplugged { condition = .unreachable }
            // The gossip forgets a dead member, and a new daemon has never heard of it. That is no recovery.
            if condition == .up, let kind = kinds[name], [.absent, .joining].contains(host?.daemon ?? .absent) {
                let replies: Bool = host?.reachability == .reachable
                if kind == NodeCondition.silent.rawValue { condition = replies ? .silent : .unknown }
                if !replies, host != nil || nodes[name] == nil { condition = .unknown }
            }
            // A daemon that is stopped deletes its Lease, also if its last gossip is lost.
            if condition == .silent, hasCluster, isCurrent, !members.contains(where: { $0.name == name }) {
                condition = .stopped
            }
            conditions[name] = connectivity == .connected ? condition : .unknown
        }
        conditions[nodeName] = isCurrent && nodes[nodeName]?.isUnreachable == true ? .notReady : .up
        return conditions
    }
}

extension Situation {
    init(_ view: any ClusterView, hasCluster: Bool) {
        self.init(
            nodeName: view.nodeName, hasCluster: hasCluster, isListed: view.phase == .current && view.routes != nil,
            isCurrent: view.isUpToDate, connectivity: view.connectivity, isUnplugged: view.isUnplugged,
            routing: view.routing, nodes: view.nodeObjects, hosts: view.hosts)
    }
}

extension Service {
    var isClusterDNS: Bool {
        metadata.key.namespace == "kube-system" && (metadata.key.name == "kube-dns" || labels["k8s-app"] == "kube-dns")
    }
}
