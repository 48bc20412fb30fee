/// The part of core/v1 Service that lbd uses.
public struct Service: Hashable, Sendable {
    /// The transport protocols of a Service's ports.
    public enum TransportProtocol: String, Hashable, Comparable, Sendable {
        case tcp = "TCP"
        case udp = "UDP"
        case sctp = "SCTP"

        /// Whether `left` comes before `right`.
        public static func < (left: TransportProtocol, right: TransportProtocol) -> Bool {
            left.rawValue < right.rawValue
        }
    }

    /// One of spec.ports: what clients connect to.
    public struct Port: Hashable, Comparable, Sendable {
        /// spec.ports[].protocol; TCP if unset.
        public var transportProtocol: TransportProtocol
        /// spec.ports[].port.
        public var number: UInt16

        /// The port `number` of `transportProtocol`.
        public init(_ transportProtocol: TransportProtocol, _ number: UInt16) {
            self.transportProtocol = transportProtocol
            self.number = number
        }

        /// Whether `left` comes before `right`.
        public static func < (left: Port, right: Port) -> Bool {
            (left.transportProtocol, left.number) < (right.transportProtocol, right.number)
        }
    }

    /// One of status.loadBalancer.ingress: an address, or a host name that some other controller wrote.
    public enum Ingress: Hashable, Sendable {
        /// status.loadBalancer.ingress[].ip, as text: it need not parse.
        case ip(String)
        /// The same with ipMode Proxy: nodes and pods send their traffic out to it, since a proxy of some other load
        /// balancer has it.
        case proxy(String)
        /// status.loadBalancer.ingress[].hostname.
        case hostname(String)
    }

    /// How many address families a Service wants.
    public enum FamilyPolicy: String, Hashable, Sendable {
        case single = "SingleStack"
        /// Both, if the cluster has both.
        case preferDual = "PreferDualStack"
        case requireDual = "RequireDualStack"
    }

    /// The annotation that says of which pool the addresses are, as MetalLB writes it.
    public static let poolAnnotation = "metallb.io/ip-allocated-from-pool"

    /// The annotation that says in whose name a DHCP server has given the address.
    public static let leaseAnnotation = "lbd.io/lease"

    /// The annotation by which a Service or an Ingress does without names: `"false"`.
    public static let namesAnnotation = "lbd.io/names"
    /// The annotation by which a Service has its clients shared out among the nodes: `clients`.
    public static let shareAnnotation = "lbd.io/share"
    /// The annotation with the title of a Service or an Ingress on the web page.
    public static let titleAnnotation = "lbd.io/title"
    /// The annotation that hides a Service's or an Ingress's tile on the web page: `"false"`.
    public static let tileAnnotation = "lbd.io/tile"
    /// The annotation that takes an app out of the headline and the notifications: `"false"`.
    public static let monitorAnnotation = "lbd.io/monitor"
    /// The annotation with the ports that the router is to forward to a Service: `443, 51820/udp, 8443:443`.
    public static let forwardAnnotation = "lbd.io/forward"
    /// The annotation by which a Service, a Deployment or a pod keeps lbd from evicting it: `"false"`.
    public static let rescheduleAnnotation = "lbd.io/reschedule"
    /// kube-vip's annotation that has all ports forwarded: `"true"`.
    public static let forwardAllAnnotation = "kube-vip.io/forwardUPNP"

    /// The annotations in which external-dns looks for names, separated by commas: since 0.22, and before.
    public static let hostNameAnnotations = [
        "external-dns.kubernetes.io/hostname", "external-dns.alpha.kubernetes.io/hostname",
    ]

    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// metadata.creationTimestamp.
    public var createdAt = CreationTime()
    /// metadata.labels.
    public var labels: [String: String]
    /// metadata.annotations, but only those that ask a load balancer for something.
    public var annotations: [String: String]
    /// metadata.deletionTimestamp is set: the Service waits for its finalizers.
    public var isBeingDeleted: Bool
    /// metadata.finalizers, while the Service is being deleted; else empty.
    public var finalizers: [String]
    /// spec.type is LoadBalancer.
    public var isLoadBalancer: Bool
    /// The one of spec.ports that a browser opens; nil if none speaks HTTP.
    public var webPort: WebPort?
    /// spec.loadBalancerIP as text; nil if unset or empty.
    public var loadBalancerIP: String?
    /// spec.loadBalancerClass; nil if unset.
    public var loadBalancerClass: String?
    /// spec.externalTrafficPolicy is Local (else Cluster).
    public var isTrafficLocal: Bool
    /// spec.externalIPs as text: they need not parse.
    public var externalIPs: [String]
    /// spec.ipFamilies, first one primary: "IPv4", "IPv6". Empty from servers before 1.20.
    public var ipFamilies: [String]
    /// spec.ipFamilyPolicy; nil from servers before 1.20.
    public var ipFamilyPolicy: FamilyPolicy?
    /// spec.clusterIP; "None" or empty for a Service without one.
    public var clusterIP: String
    /// spec.ports.
    public var ports: [Port]
    /// How kube-proxy forwards its traffic.
    public var proxying = Proxying()
    /// spec.selector.
    public var selector: [String: String]
    /// status.loadBalancer.ingress.
    public var ingress: [Ingress]

    /// A Service with these fields.
    public init(
        metadata: ObjectMeta, labels: [String: String] = [:], annotations: [String: String] = [:],
        isBeingDeleted: Bool = false, finalizers: [String] = [], isLoadBalancer: Bool = true,
        loadBalancerIP: String? = nil, loadBalancerClass: String? = nil,
        isTrafficLocal: Bool = false, ipFamilies: [String] = ["IPv4"], ipFamilyPolicy: FamilyPolicy? = nil,
        clusterIP: String = "", ports: [Port] = [], selector: [String: String] = [:], ingress: [Ingress] = [],
        externalIPs: [String] = []
    ) {
        self.metadata = metadata
        self.labels = labels
        self.annotations = annotations
        self.isBeingDeleted = isBeingDeleted
        self.finalizers = finalizers
        self.isLoadBalancer = isLoadBalancer
        self.loadBalancerIP = loadBalancerIP
        self.loadBalancerClass = loadBalancerClass
        self.isTrafficLocal = isTrafficLocal
        self.ipFamilies = ipFamilies
        self.ipFamilyPolicy = ipFamilyPolicy
        self.clusterIP = clusterIP
        self.ports = ports
        self.selector = selector
        self.ingress = ingress
        self.externalIPs = externalIPs
    }
}
