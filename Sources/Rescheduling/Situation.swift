import KubeWatch
import Model

/// The part of the `ClusterView` that rescheduling needs. It is read for each event, and never stored.
struct Situation {
    /// The parts whose change is an event.
    static let parts: Set<ViewPart> = [.phase, .nodes, .hosts, .leadership]

    var nodeName: String
    var nodes: [String: Node]
    var hosts: [String: HostState]
    var leader: String?
    /// Whether this node reaches the network and the API server.
    var isConnected = true
    var routing = Routing()
    /// The text in the Lease `lbd-reschedule`.
    var stored: String?

    /// The other nodes whose hosts may be gone. Of a node without lbd, only Kubernetes can tell.
    var doubtful: [String] {
        nodes.filter { name, node in
            let daemon = hosts[name]?.daemon ?? .absent
            return name != nodeName && (daemon == .absent ? node.isUnreachable || node.isTainted : daemon != .alive)
        }.keys.sorted()
    }

    /// Whether this node writes. The election of a new leader takes 20 s, so the first living node stands in meanwhile.
    /// Each write is conditional, so it does no harm if two nodes try it.
    var isResponsible: Bool {
        let living = nodes.keys.filter { $0 == nodeName || hosts[$0]?.daemon == .alive }
        return isConnected && (living.first { $0 == leader } ?? living.min()) == nodeName
    }

    /// Whether the Service has an endpoint on `node`, and none that serves outside the `lost` nodes.
    func isStranded(_ service: ObjectKey, on node: String, lost: Set<String>) -> Bool {
        let endpoints = routing.slices[service].lazy.flatMap(\.endpoints)
        return endpoints.contains { $0.nodeName == node }
            && !endpoints.contains { $0.isServing && !lost.contains($0.nodeName ?? "") }
    }
}

extension Situation {
    init(_ view: any ClusterView) {
        self.init(
            nodeName: view.nodeName, nodes: view.nodeObjects, hosts: view.hosts, leader: view.leader,
            isConnected: view.phase == .current && view.isUpToDate && !view.isCutOff, routing: view.routing,
            stored: view.leases[Ledger.leaseName]?.addresses)
    }
}
