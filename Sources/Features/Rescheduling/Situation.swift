import KubeWatch
import Model
import Wire

/// The part of the `ClusterView` that rescheduling needs. It is read for each event, and never stored.
struct Situation {
    /// The parts whose change is an event.
    static let parts: Set<ViewPart> = [.phase, .nodes, .hosts, .leadership, .lease(Replacements.leaseName)]

    var nodeName: String
    var nodes: [String: Node]
    var hosts: [String: HostState]
    var leader: String?
    /// Whether this node reaches the network and the API server.
    var isConnected = true
    var routing = Routing()
    /// The texts in the features' Leases, by name.
    var stored: [String: String] = [:]

    var ledger: Ledger { Ledger(stored[Ledger.leaseName]) }
    var replacements: Replacements { Replacements(stored[Replacements.leaseName]) }

    /// The Lease in which a node lists its DNS servers, if all of them are Services.
    static func resolverLease(of node: String) -> String { "lbd-resolvers-\(node)" }

    func nameServers(of node: String) -> NameServers {
        NameServers(stored[Self.resolverLease(of: node)]?.split(separator: ",").compactMap { IPAddress($0) } ?? [])
    }

    func isUnreachable(_ node: Node) -> Bool { node.isUnreachable || hosts[node.name]?.reachability == .unreachable }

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

    /// Whether the Service has no endpoint that serves outside the `lost` nodes.
    func isDown(_ service: ObjectKey, lost: Set<String>) -> Bool {
        routing.services[service] != nil
            && !routing.slices[service].lazy.flatMap(\.endpoints).contains {
                $0.isServing && !lost.contains($0.nodeName ?? "")
            }
    }
}

extension Situation {
    init(_ view: any ClusterView) {
        self.init(
            nodeName: view.nodeName, nodes: view.nodeObjects, hosts: view.hosts, leader: view.leader,
            isConnected: view.phase == .current && view.isUpToDate && view.connectivity == .connected,
            routing: view.routing,
            stored: view.leases.compactMapValues(\.addresses))
    }
}
