public import Wire

/// The part of core/v1 Node that lbd uses.
public struct Node: Hashable, Sendable {
    /// Name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// status.conditions has NetworkUnavailable with status True.
    public var isNetworkUnavailable: Bool
    /// status.conditions has Ready with status Unknown: its kubelet has not been heard for a while. Its Pods keep their
    /// last phase for ever.
    public var isUnreachable: Bool
    /// status.conditions has Ready with status False: its kubelet reports that it cannot run pods.
    public var isNotReady = false
    /// spec.unschedulable: it was cordoned, as `kubectl drain` does first.
    public var isUnschedulable = false
    /// The label node.kubernetes.io/exclude-from-external-load-balancers is there, whatever its value.
    public var isExcluded: Bool
    /// status.addresses of the type InternalIP, in the server's order: the first is the node's own of its first family.
    public var internalAddresses: [IPAddress]
    /// metadata.labels.
    public var labels: [String: String]
    /// spec.podCIDRs: the networks of its pods, where Kubernetes itself gives them out.
    public var podNetworks: [Prefix]
    /// spec.taints.
    public var taints: [Taint] = []
    /// How k3s was last started here; nil on a node without k3s.
    package var k3sRole: K3sRole?

    /// What a node is in k3s.
    package enum K3sRole: Hashable, Sendable {
        case agent, serverWithServiceLB, serverWithoutServiceLB
    }

    /// A Node with these fields.
    public init(
        metadata: ObjectMeta, isNetworkUnavailable: Bool = false, isUnreachable: Bool = false,
        isExcluded: Bool = false, internalAddresses: [IPAddress] = [], labels: [String: String] = [:],
        podNetworks: [Prefix] = []
    ) {
        self.metadata = metadata
        self.isNetworkUnavailable = isNetworkUnavailable
        self.isUnreachable = isUnreachable
        self.isExcluded = isExcluded
        self.internalAddresses = internalAddresses
        self.labels = labels
        self.podNetworks = podNetworks
    }
}

extension Sequence<Node> {
    /// The k3s servers that run ServiceLB, ascending. A dead server's Node keeps its old options, so it counts only if
    /// no server is reachable.
    package var serviceLBServers: [String] {
        let servers: [Node] = filter { $0.k3sRole != nil && $0.k3sRole != .agent }
        let counted: [Node] = servers.allSatisfy(\.isUnreachable) ? servers : servers.filter { !$0.isUnreachable }
        return counted.filter { $0.k3sRole == .serverWithServiceLB }.map(\.metadata.key.name).sorted()
    }
}
