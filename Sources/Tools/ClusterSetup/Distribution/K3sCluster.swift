import KubeWatch

/// What the Nodes and Services of a cluster show of k3s's ServiceLB.
package struct K3sCluster: Hashable {
    /// ServiceLB puts this on each Service that it serves, and leaves it there when it is disabled.
    package static let finalizer = "service.kubernetes.io/load-balancer-cleanup"

    /// Whether any node runs k3s.
    private(set) var isK3s = false
    /// The servers that run ServiceLB, by name.
    package private(set) var enabledServers: [String] = []
    /// The servers that were last started with it disabled.
    package private(set) var disabledServers: [String] = []
    /// The cloud provider that manages a node, unless it is k3s's own. Its controller uses the same finalizer.
    package private(set) var otherProvider: String?
    /// The Services with the finalizer. ServiceLB never serves one that has a class, so those are left out.
    package private(set) var finalized: [ObjectKey] = []

    /// `nodeList` is the API server's list of the Nodes.
    package init(nodeList: [UInt8], services: [JSONValue]) {
        for node in JSONValue(parsing: nodeList)?["items"]?.elements ?? [] {
            if let provider = node["spec"]?["providerID"]?.string?.split(separator: ":").first, provider != "k3s" {
                otherProvider = String(provider)
            }
        }
        let parsed: [Node] = Node.list(in: nodeList)
        isK3s = parsed.contains { $0.k3sRole != nil }
        enabledServers = parsed.serviceLBServers
        disabledServers = parsed.filter { $0.k3sRole == .serverWithoutServiceLB }.map(\.metadata.key.name)
        for service in services where service["spec"]?["loadBalancerClass"] == nil {
            guard let metadata = service["metadata"], let namespace = metadata["namespace"]?.string,
                let name = metadata["name"]?.string,
                metadata["finalizers"]?.elements.contains(where: { $0.string == Self.finalizer }) == true
            else { continue }
            finalized.append(ObjectKey(namespace: namespace, name: name))
        }
    }

    /// Whether ServiceLB is known to run on no server. A server without a kubelet has no Node: only its own `role`
    /// tells.
    package func isServiceLBGone(role: K3s.Role) -> Bool {
        guard isK3s, enabledServers.isEmpty else { return false }
        return switch role {
        case .server(.disabled): true
        case .server(.enabled), .server(.overridden): false
        case .server(.unknown), .agent, .none: !disabledServers.isEmpty
        }
    }

    /// The first of `leases` that belongs to a cloud controller other than k3s's, as `NAMESPACE/NAME`. Some, such as
    /// kube-vip's, manage no nodes. Leases that were last renewed before `limit`, a time in RFC 3339, do not count.
    static func otherController(in leases: [JSONValue], renewedAfter limit: String) -> String? {
        for lease in leases where (lease["spec"]?["renewTime"]?.string ?? "") > limit {
            guard let name = lease["metadata"]?["name"]?.string, name != "k3s-cloud-controller-manager",
                name.contains("cloud-controller") || name.contains("cloud-provider")
            else { continue }
            return "\(lease["metadata"]?["namespace"]?.string ?? "")/\(name)"
        }
        return nil
    }
}
