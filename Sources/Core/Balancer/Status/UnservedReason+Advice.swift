import KubeWatch

extension UnservedReason {
    /// What to do so that a node announces `service`.
    func advice(for service: Service) -> Advice {
        let key = service.metadata.key
        let anyNode = key.kubectlServiceCommand("patch") + #" -p '{"spec":{"externalTrafficPolicy":"Cluster"}}'"#
        let selector = service.selector.map { "\($0.key)=\($0.value)" }.sorted().joined(separator: ",")
        return switch self {
        case .clusterNotLoaded: Advice("Check the connection to the API server.")
        case .addressConflict:
            Advice("Give the other host another address. The history has its MAC address:", "sudo lbd status --history")
        case .noEndpoint where selector.isEmpty:
            Advice(
                "The Service has no selector. Create its EndpointSlice, or add a selector:",
                key.kubectlServiceCommand("edit"))
        case .noEndpoint:
            Advice("Check that its pods exist and are ready:", "kubectl -n \(key.namespace) get pods -l \(selector)")
        case .noEndpointNode:
            Advice("Set nodeName in its EndpointSlice, or let any node announce the Service:", anyNode)
        case .noDaemon(let nodes):
            Advice(
                "Start \(nodes.nodeListText) or lbd there, move the pod, or let any node announce the Service:",
                anyNode)
        case .noPeers: Advice("Add a BGP peer, or announce the pool in layer 2 mode: see man lbd-pools.yaml.")
        case .noSession:
            Advice("Check the router's BGP configuration. lbd status shows the last error of each session.")
        case .noAdvertisement:
            Advice("Create an L2Advertisement or a BGPAdvertisement for the pool: see man lbd-pools.yaml.")
        case .notAdvertised:
            Advice("Correct the advertisement. To list them:", "kubectl get l2advertisements -A -o yaml")
        case .noNodeInSubnet(among: .everywhere):
            Advice("Use a pool in the nodes' subnet, or name an interface under interfaces.include in lbd.yaml.")
        case .noNodeWithBGPPeer(among: .everywhere):
            Advice("Check the selectors of the BGP peers and advertisements: see man lbd-pools.yaml.")
        case .noNodeInSubnet, .noNodeWithBGPPeer, .ownerWithoutEndpoint:
            Advice("Run a pod on a node that can announce the address, or let any node announce the Service:", anyNode)
        case .allIneligible(let nodes):
            nodes.first.map { $0.reason.advice(for: $0.node) } ?? Advice("Check the nodes:", "kubectl get nodes")
        }
    }
}

extension IneligibleReason {
    /// What to do so that `node` may announce addresses.
    fileprivate func advice(for node: String) -> Advice {
        switch self {
        case .unknown: Advice("Set `node` in lbd.yaml on \(node) to its name in Kubernetes:", "kubectl get nodes")
        case .networkUnavailable:
            Advice("Check the network plugin (CNI) on that node:", "kubectl describe node \(node)")
        case .excluded:
            Advice(
                "Move the pod to another node, or remove the label:",
                "kubectl label node \(node) node.kubernetes.io/exclude-from-external-load-balancers-")
        }
    }
}
