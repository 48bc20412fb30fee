import KubeWatch
import Model
import Reporting
import Wire

/// What the account is made from, besides the status of the daemon's other parts.
struct Situation: Sendable {
    /// How long the API server may send nothing. Each node renews its Lease every 10 s.
    private static let watchTimeoutSeconds: Int = 15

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
    /// Whether other nodes reach the API server while this one does not.
    var isOutdated: Bool = false
    /// How long ago the API server last sent something.
    var staleSeconds: Int = 0
    /// Why the last request to the API server failed.
    var serverError: String?
    /// The status's problems with reaching the API server and the network.
    var connectionProblems: [String] = []
    var routing = Routing()
    var nodes: [String: Node] = [:]
    var hosts: [String: HostState] = [:]
    /// What the daemons say is wrong with their own nodes.
    var defects: [String: Defect] = [:]
    /// The nodes that have lost the API server.
    var staleNodes: Set<String> = []
    /// The nodes that have booted, and whose pods do not reply yet although Kubernetes lists them as ready.
    var booting: Set<String> = []
    /// The reports of other nodes that have come since the last review.
    var newReports: [IncidentReport] = []
    /// The apps that are down according to other nodes, by `IncidentReport.key(app:)`.
    var downElsewhere: Set<UInt32> = []

    /// Whether this node can tell the state of any app.
    var knowsApps: Bool { connectivity == .connected && (isListed && !isOutdated || !hasCluster) }

    /// Whether this node hears others but gets no reply from any, as if it could receive and not send.
    var isMute: Bool {
        hosts.values.allSatisfy { $0.reachability == .unreachable } && hosts.values.contains { $0.daemon == .suspected }
    }

    /// Whether the API server is unavailable; nil if the fault may be this node's.
    var lacksControlPlane: Bool? {
        !hasCluster || isCurrent || isOutdated ? false : connectivity == .connected ? true : nil
    }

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

    /// The same with this node among the `booting` ones, if its `status` says so.
    func withOwnBoot(from status: NodeStatus) -> Situation {
        var situation: Situation = self
        if status.awaitsOwnPods { situation.booting.insert(nodeName) }
        return situation
    }

    /// The condition of each node. `members` have a Lease of lbd. The `remembered` nodes count while there is no list.
    func conditions(members: [Overview.Member], remembered: [String]) -> [String: NodeCondition] {
        let others: [String] = hasCluster && isListed ? Array(nodes.keys) : Array(hosts.keys) + remembered
        let leases = Set<String>(members.map(\.name))
        let names = Set<String>(others + members.filter(\.isAlive).map(\.name) + [nodeName])
        return Dictionary(
            uniqueKeysWithValues: names.map { ($0, NodeCondition(of: $0, in: self, hasLease: leases.contains($0))) })
    }
}

extension Situation {
    init(_ view: any ClusterView, hasCluster: Bool, at now: Instant) {
        self.init(
            nodeName: view.nodeName, hasCluster: hasCluster, isListed: view.phase == .current && view.routes != nil,
            isCurrent: view.isUpToDate, connectivity: view.connectivity, isUnplugged: view.isUnplugged,
            isOutdated: view.isOutdated,
            staleSeconds: view.lastWatchEventAt.map { Int($0.duration(to: now).components.seconds) } ?? 0,
            serverError: view.serverError, connectionProblems: view.connectionProblems, routing: view.routing,
            nodes: view.nodeObjects, hosts: view.hosts, defects: view.defects, staleNodes: view.staleNodes)
        // A watch may be dead for long before its connection breaks.
        if staleSeconds > Self.watchTimeoutSeconds { isCurrent = false }
        if isMute, connectivity == .connected { connectivity = .doubtful }
    }
}

extension Service {
    var isClusterDNS: Bool {
        metadata.key.namespace == "kube-system" && (metadata.key.name == "kube-dns" || labels["k8s-app"] == "kube-dns")
    }
}
