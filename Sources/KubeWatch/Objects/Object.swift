/// The kinds of objects that lbd watches.
public enum Kind: String, CaseIterable, Hashable, Comparable, Sendable {
    case service = "Service"
    case endpointSlice = "EndpointSlice"
    case node = "Node"
    case configMap = "ConfigMap"
    case lease = "Lease"
    case pod = "Pod"
    case ingress = "Ingress"
    case httpRoute = "HTTPRoute"
    case gateway = "Gateway"
    case ingressRoute = "IngressRoute"
    case secret = "Secret"
    case namespace = "Namespace"
    case ipAddressPool = "IPAddressPool"
    case l2Advertisement = "L2Advertisement"
    case bgpAdvertisement = "BGPAdvertisement"
    case bgpPeer = "BGPPeer"
    case bfdProfile = "BFDProfile"
    case community = "Community"
    case serviceL2Status = "ServiceL2Status"
    case serviceBGPStatus = "ServiceBGPStatus"

    /// The kinds of MetalLB's custom resources, which a server has only if their definitions are installed.
    public static let custom: [Kind] = [
        .ipAddressPool, .l2Advertisement, .bgpAdvertisement, .bgpPeer, .bfdProfile, .community,
    ]

    /// The kinds of MetalLB's custom resources that only show which nodes announce a Service.
    public static let announcements: [Kind] = [.serviceL2Status, .serviceBGPStatus]

    /// The kinds that `WebRoutes` are made of. lbd can do without them, and a server need only have the first.
    public static let routes: [Kind] = [.ingress, .httpRoute, .gateway, .ingressRoute]

    /// Whether it is one of `routes`.
    public var isRoute: Bool { Self.routes.contains(self) }

    /// Whether it is watched only if the server has these definitions. Besides the resources these are Namespaces,
    /// which IPAddressPools choose by their labels.
    public var needsDefinitions: Bool { self == .namespace || isResource }

    /// Whether it is a custom resource of MetalLB's.
    public var isResource: Bool { Self.custom.contains(self) || Self.announcements.contains(self) }

    /// Whether it is watched only after `Write.relist`: only the leader needs it, or only a node that publishes names.
    var isOnRequest: Bool { isRoute || Self.announcements.contains(self) }

    /// Whether `left` comes before `right`.
    public static func < (left: Kind, right: Kind) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// An object of any watched kind.
public enum Object: Hashable, Sendable {
    case service(Service)
    case endpointSlice(EndpointSlice)
    case node(Node)
    case configMap(ConfigMap)
    case lease(Lease)
    case pod(Pod)
    case route(WebRoute)
    case gateway(WebGateway)
    case secret(Secret)
    case namespace(Namespace)
    case resource(CustomResource)
    case announcement(ServiceAnnouncement)

    /// The object's kind.
    public var kind: Kind {
        switch self {
        case .service: .service
        case .endpointSlice: .endpointSlice
        case .node: .node
        case .configMap: .configMap
        case .lease: .lease
        case .pod: .pod
        case .route(let route): route.kind
        case .gateway: .gateway
        case .secret: .secret
        case .namespace: .namespace
        case .resource(let resource): resource.kind
        case .announcement(let announcement): announcement.kind
        }
    }

    /// The object's metadata.
    public var metadata: ObjectMeta {
        switch self {
        case .service(let service): service.metadata
        case .endpointSlice(let slice): slice.metadata
        case .node(let node): node.metadata
        case .configMap(let configMap): configMap.metadata
        case .lease(let lease): lease.metadata
        case .pod(let pod): pod.metadata
        case .route(let route): route.metadata
        case .gateway(let gateway): gateway.metadata
        case .secret(let secret): secret.metadata
        case .namespace(let namespace): namespace.metadata
        case .resource(let resource): resource.metadata
        case .announcement(let announcement): announcement.metadata
        }
    }

    /// The same object, marked as belonging to that history of the server's resourceVersions.
    func of(history: UInt32) -> Object {
        func dated<Value>(_ value: Value, _ metadata: WritableKeyPath<Value, ObjectMeta>) -> Value {
            var value = value
            value[keyPath: metadata].history = history
            return value
        }
        return switch self {
        case .service(let service): .service(dated(service, \.metadata))
        case .endpointSlice(let slice): .endpointSlice(dated(slice, \.metadata))
        case .node(let node): .node(dated(node, \.metadata))
        case .configMap(let configMap): .configMap(dated(configMap, \.metadata))
        case .lease(let lease): .lease(dated(lease, \.metadata))
        case .pod(let pod): .pod(dated(pod, \.metadata))
        case .route(let route): .route(dated(route, \.metadata))
        case .gateway(let gateway): .gateway(dated(gateway, \.metadata))
        case .secret(let secret): .secret(dated(secret, \.metadata))
        case .namespace(let namespace): .namespace(dated(namespace, \.metadata))
        case .resource(let resource): .resource(dated(resource, \.metadata))
        case .announcement(let announcement): .announcement(dated(announcement, \.metadata))
        }
    }
}
