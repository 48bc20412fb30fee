import Wire

/// What the failure of its node means for an endpoint.
struct AvoidedEndpoint {
    enum Kind {
        /// It was serving before its node failed, and nothing shows that it still does.
        case suspect
        /// The kubelet has reported it since, but the pod network may not lead to the node yet.
        case unrouted
        /// Kubernetes has dropped it, and kube-proxy may not know that yet.
        case dropped
    }

    var endpoint: ServicePort.Endpoint
    var kind: Kind
    var node: String
    var cause: Failure.Cause
    /// Whether some pod has its address now. Connections to that address are meant for that pod.
    var isReused = false
}

/// Evaluates the endpoints on failed nodes.
struct EndpointEvaluator {
    /// The nodes with a dropped endpoint of which kube-proxy may not have heard.
    let lagging: Set<String>
    private let failures: [String: Failure]
    private let history: History
    /// The addresses that pods have got since their node returned.
    private var reused: Set<IPAddress> = []
    /// The addresses at which some port accepts connections again.
    private let restored: Set<IPAddress>

    init(_ ports: [ServicePort], _ failures: [String: Failure], _ history: History) {
        (self.failures, self.history) = (failures, history)
        lagging = history.nodesWithDrops.filter { failures[$0].map { $0.isLagging && !$0.isPresumed } ?? false }
        restored = Set(failures.values.flatMap(\.restored).map(\.address))
        for port in ports {
            for endpoint in port.endpoints
            where !endpoint.isOnHostNetwork && endpoint.node.flatMap({ failures[$0] })?.cause == .recovering {
                let age = history.age(of: endpoint, in: port)
                if age == .new || age == .renewed && endpoint.condition != .notReady {
                    reused.insert(endpoint.address.address)
                }
            }
        }
    }

    /// The endpoints of `port`, present or former, that are to be avoided.
    func avoided(in port: ServicePort) -> [AvoidedEndpoint] {
        port.endpoints.compactMap { $0.condition == .notReady ? nil : evaluate(serving: $0, in: port) }
            + history.dropped(from: port).compactMap(evaluate(dropped:))
    }

    /// Whether kube-proxy may be behind for `port`. Even if a pod is listed again, it may then have no endpoint at all.
    func isLagging(_ port: ServicePort) -> Bool {
        history.nodesWithDrops(from: port.id).contains(where: lagging.contains)
    }

    private func evaluate(serving endpoint: ServicePort.Endpoint, in port: ServicePort) -> AvoidedEndpoint? {
        guard let node = endpoint.node, let failure = failures[node], !failure.isIntact else { return nil }
        var result = AvoidedEndpoint(endpoint: endpoint, kind: .suspect, node: node, cause: failure.cause)
        guard failure.cause == .recovering else { return result }
        guard history.age(of: endpoint, in: port) == .old else {
            result.kind = .unrouted
            return failure.isRouted || endpoint.isOnHostNetwork ? nil : result
        }
        // A probe would reach the other pod.
        result.isReused = reused.contains(endpoint.address.address)
        let isRestored =
            port.transport == .tcp || endpoint.isOnHostNetwork
            ? failure.restored.contains(endpoint.address) : restored.contains(endpoint.address.address)
        return isRestored && !result.isReused ? nil : result
    }

    private func evaluate(dropped endpoint: ServicePort.Endpoint) -> AvoidedEndpoint? {
        guard let node = endpoint.node, let failure = failures[node], failure.isLagging else { return nil }
        return AvoidedEndpoint(
            endpoint: endpoint, kind: .dropped, node: node, cause: failure.cause,
            isReused: reused.contains(endpoint.address.address) || failure.restored.contains(endpoint.address))
    }
}
