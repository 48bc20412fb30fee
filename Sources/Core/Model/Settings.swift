public import KubeWatch

/// `allocate`: whether this node may become the leader, which gives Services their addresses.
public enum AllocationPolicy: String, CaseIterable, Hashable, Sendable {
    /// Unless MetalLB's controller runs in the cluster.
    case auto = "auto"
    /// Whatever else runs there.
    case always = "always"
    /// Never: this node leaves it to others.
    case never = "never"
}

/// `election`: this node's influence on which node announces an address.
public struct ElectionPolicy: Hashable, Sendable {
    /// `failback`: addresses whose order puts this node first go back to it some time after its return.
    public var failsBack = false
    /// `preferred`: this node comes before others.
    public var isPreferred = false
    /// `wiredFirst`: if only wireless interfaces connect this node to the pools' networks, nodes with a cable come
    /// first.
    public var putsWiredFirst = true

    /// The policy of an empty file.
    public init() {}
}

/// The part of `lbd.yaml` that the Balancer uses.
public struct Settings: Hashable, Sendable {
    /// `node`: this node's name in Kubernetes.
    public var nodeName: String
    /// The random ID of this installation, kept in the state folder over restarts. Follows the node's name in the
    /// leader's Lease.
    public var installationID: String
    /// The random number of this process, drawn at each start, for the gossip and the heartbeats.
    public var instance: UInt64
    /// `kubernetes.leaseNamespace`.
    public var leaseNamespace: String
    /// `kubernetes.loadBalancerClass`: the spec.loadBalancerClass of the Services that lbd serves; nil for Services
    /// without one, and those of the class `lbd.io/lbd`.
    public var loadBalancerClass: String?
    /// `allocate`.
    public var allocation: AllocationPolicy
    /// `election`: this node's influence on which node announces an address.
    public var election: ElectionPolicy

    /// `hostAddresses`.
    public var hostAddresses: [HostAddress]
    /// `kubernetes.enabled`: whether there is a cluster.
    public var hasCluster: Bool

    /// `placement`: whether the addresses that a node announces are also put on its interface.
    public var bearsAddresses: Bool

    /// `addresses.probe`: whether addresses are probed on the network before Services get them.
    public var probes: Bool
    /// `addresses.conflicts`: whether no node announces an address while another host persists in using it.
    public var withdraws: Bool
    /// `addresses.strict`: whether a configuration is refused if its pools hold addresses that no Service can have in
    /// the nodes' networks.
    public var isStrict: Bool
    /// Whether this node sends heartbeats also without addresses, so that features notice its failure.
    public var beatsAlways = false
    /// `election.followPods`, in a cluster: whether nodes with a ready endpoint come first.
    public var followsPods = false
    /// `NAMESPACE/NAME` of the pools' ConfigMap; used only in messages.
    public var configMap: String
    /// The Secret with the gossip's key, which the leader creates if it is missing; nil if the gossip has another key.
    public var gossipSecret: ObjectKey?

    /// Settings for the node `nodeName`.
    public init(
        nodeName: String, installationID: String, instance: UInt64 = 0, leaseNamespace: String = "lbd-system",
        loadBalancerClass: String? = nil, allocation: AllocationPolicy = .auto,
        election: ElectionPolicy = ElectionPolicy(), hostAddresses: [HostAddress] = [], hasCluster: Bool = true,
        bearsAddresses: Bool = false, probes: Bool = true, withdraws: Bool = false, isStrict: Bool = false,
        configMap: String = "metallb-system/config", gossipSecret: ObjectKey? = nil
    ) {
        self.nodeName = nodeName
        self.installationID = installationID
        self.instance = instance
        self.leaseNamespace = leaseNamespace
        self.loadBalancerClass = loadBalancerClass
        self.allocation = allocation
        self.election = election
        self.hostAddresses = hostAddresses
        self.hasCluster = hasCluster
        self.bearsAddresses = bearsAddresses
        self.probes = probes
        self.withdraws = withdraws
        self.isStrict = isStrict
        self.configMap = configMap
        self.gossipSecret = gossipSecret
    }

    /// The class that selects lbd beside another load balancer, unless `loadBalancerClass` names one.
    package static let ownClass: String = "lbd.io/lbd"

    /// Whether lbd serves the Services of the class `name` if `loadBalancerClass` is `configured`.
    package static func servesClass(_ name: String?, configured: String?) -> Bool {
        name == configured || configured == nil && name == ownClass
    }

    /// Whether `service` is of a type and class that lbd serves.
    package func serves(_ service: Service) -> Bool {
        guard service.isLoadBalancer else { return false }
        if Self.servesClass(service.loadBalancerClass, configured: loadBalancerClass) { return true }
        // The leader has taken it over: see `Allocator.shouldTakeOverOtherClassService`.
        return mayServeForeignClass(of: service) && service.annotations[Service.poolAnnotation] != nil
    }

    /// Whether lbd may serve `service`, of another load balancer's class, if nobody else does.
    package func mayServeForeignClass(of service: Service) -> Bool {
        service.isLoadBalancer && loadBalancerClass == nil
            && service.loadBalancerClass.map(Self.othersClasses.contains) ?? false
    }

    /// The classes of kube-vip and Cilium. A Service keeps its class for good.
    private static let othersClasses: Set = [
        "kube-vip.io/kube-vip-class", "io.cilium/l2-announcer", "io.cilium/bgp-control-plane",
    ]
}
