import KubeWatch

/// Where a Service's endpoints are.
package struct Backends: Hashable, Sendable {
    /// There is a serving endpoint.
    var isServing = false
    /// The nodes with a serving endpoint.
    var nodes: Set<String> = []
    /// The nodes with one that is not terminating.
    package internal(set) var readyNodes: Set<String> = []
    /// One of them is the placeholder that Cilium lists for its Ingress and Gateway proxy, which is on every node.
    var hasPlaceholder = false

    /// That endpoint's address.
    static let placeholder = "192.192.192.192"

    /// The nodes that may forward traffic for `service`; or why none may.
    package func trafficNodes(for service: Service) throws(UnservedReason) -> TrafficNodes {
        guard isServing || service.hasProxyInKernel else { throw .noEndpoint }
        guard service.isTrafficLocal else { return .everywhere }
        guard nodes.isEmpty else { return .only(nodes) }
        guard hasPlaceholder || service.hasProxyInKernel else { throw .noEndpointNode }
        return .everywhere
    }
}

extension Service {
    /// Whether it belongs to a Gateway without pods of its own: Cilium's proxy is on every node.
    fileprivate var hasProxyInKernel: Bool {
        let gateways = ["io.cilium.gateway/owning-gateway", "gateway.networking.k8s.io/gateway-name"]
        return selector.isEmpty && gateways.contains { labels[$0] != nil }
    }
}
