import KubeWatch
import Model
import Reporting

/// Whether requests to a Service reach a pod.
struct Health {
    private let routing: Routing
    /// The Services whose only pods are on failed nodes, although Kubernetes may still list them as ready.
    private let stranded: Set<String>
    /// The nodes whose lbd has failed. Their pods may still run.
    private let silentNodes: Set<String>

    init(_ status: NodeStatus, _ routing: Routing) {
        self.routing = routing
        stranded = Set(
            status.bypasses?.filter { $0.state == NodeStatus.Bypass.State.down.rawValue }.map(\.service) ?? [])
        silentNodes = Set(status.gossip.filter { $0.status == "dead" }.map(\.name))
    }

    /// The state of a Service that lbd serves.
    func state(of service: Overview.Service) -> Tile.State {
        if stranded.contains("\(service.namespace)/\(service.name)") { return .down("its node is offline") }
        guard let outage = service.outage else { return service.addresses.isEmpty ? .down("no address") : .up }
        return switch (Overview.Outage.State(rawValue: outage.state), Overview.Outage.Kind(rawValue: outage.kind)) {
        case (.pending, _): .unsure("Starting")
        case (.suspected, _), (_, .foreignStatus): .unsure("May be down")
        case (_, .noEndpoints): .down("not running")
        case (_, .nodeDown): .down("its node is offline")
        default: .down(service.addresses.isEmpty ? "no address" : "unreachable")
        }
    }

    /// The state of an Ingress's backend, and for the admin what is wrong with its Service.
    func state(of backend: Ingress.Backend, in namespace: String) -> (state: Tile.State, fault: String?) {
        let key = ObjectKey(namespace: namespace, name: backend.service)
        guard let service = routing.services[key] else { return (.down("not installed"), "does not exist") }
        let endpoints = routing.slices.endpoints(of: key).filter(\.isServing)
        // The type ExternalName leads out of the cluster.
        if service.clusterIP.isEmpty, endpoints.isEmpty { return (.up, nil) }
        guard service.proxying.ports.contains(where: { [$0.name, "\($0.port.number)"].contains(backend.port) }) else {
            return (.down("misconfigured"), "has no port \(backend.port)")
        }
        if endpoints.isEmpty {
            return (.down("not running"), "has no ready pods; see `kubectl get pods -n \(namespace)`")
        }
        // The bypass reports the cause.
        if stranded.contains(key.description) { return (.down("its node is offline"), nil) }
        return (endpoints.allSatisfy { silentNodes.contains($0.nodeName ?? "") } ? .unsure("May be down") : .up, nil)
    }
}
