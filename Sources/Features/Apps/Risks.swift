import KubeWatch
import Model
import Reporting

/// What the loss of each node would take down.
enum Risks {
    /// One for each node that is not among the `failed`, besides what those have taken down.
    static func all(in situation: Situation, failed: Set<String>) -> [NodeStatus.Risk] {
        let routing: Routing = situation.routing
        var lone: [String: [Service]] = [:]
        for (key, slices) in routing.slices.byService {
            guard let node = onlyNode(in: slices, besides: failed), let service = routing.services[key] else {
                continue
            }
            lone[node, default: []].append(service)
        }
        let routes = routing.controlledRoutes
        let (backends, controllers) = (Set(routing.routes.backends.map(\.service)), Set(routes.map(\.controller)))
        let controlPlane: Set<String> = situation.controlPlane
        return Set(situation.nodes.keys).subtracting(failed).sorted().map { node in
            var risk = NodeStatus.Risk(node: node)
            var behind: Set<String> = []
            var apps: [ObjectKey] = []
            for service in lone[node] ?? [] {
                let key = service.metadata.key
                if service.isClusterDNS {
                    risk.onlyDNS = true
                } else if controllers.contains(key) {
                    risk.controllers.append(key.description)
                    let served = routes.filter { $0.controller == key }.flatMap(\.route.backends)
                    behind.formUnion(served.filter { routing.backendFault(of: $0) == nil }.map(\.service.description))
                } else if service.isLoadBalancer || backends.contains(key) {
                    risk.apps.append(key.description)
                    apps.append(key)
                } else if key.namespace != "kube-system" {
                    risk.internalServices.append(key.description)
                }
            }
            risk.behindControllers = behind.subtracting(risk.apps).sorted()
            for list in [\NodeStatus.Risk.apps, \.controllers, \.internalServices] { risk[keyPath: list].sort() }
            risk.onlyControlPlane = controlPlane == [node]
            let hasPlainApp: Bool = apps.contains { !routing.slices.endpoints(of: $0).contains(where: \.hasIdentity) }
            risk.advice = advice(on: risk, hasPlainApp: hasPlainApp)
            return risk
        }
    }

    /// The node of all ready pods, if they are on one.
    private static func onlyNode(in slices: [EndpointSlice], besides failed: Set<String>) -> String? {
        var found: String?
        for slice in slices {
            for endpoint in slice.endpoints where endpoint.isServing {
                let node: String = endpoint.nodeName ?? ""
                guard node != found, failed.isEmpty || !failed.contains(node) else { continue }
                guard found == nil else { return nil }
                found = node
            }
        }
        return found
    }

    /// lbd does not see volumes, and a second replica can corrupt a database. A plain app is not a StatefulSet.
    private static func advice(on risk: NodeStatus.Risk, hasPlainApp: Bool) -> String? {
        guard !risk.isEmpty else { return nil }
        let sentences: [String] = [
            risk.onlyDNS ? "Run a second replica of cluster DNS on another node." : nil,
            hasPlainApp || !risk.controllers.isEmpty
                ? "A second replica on another node helps only an app that keeps no data on a volume." : nil,
            risk.onlyControlPlane ? "A control plane needs three nodes to survive the loss of one." : nil,
        ].compactMap { $0 }
        return sentences.isEmpty
            ? "An app that keeps its data on this node returns only with it." : sentences.joined(separator: " ")
    }
}
