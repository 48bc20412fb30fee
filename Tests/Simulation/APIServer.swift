import KubeWatch

@testable import Balancer

/// The API server's state: objects with resourceVersions, and writes that are conditional on them.
struct APIServer {
    private(set) var services: [ObjectKey: Service] = [:]
    private(set) var slices: [ObjectKey: EndpointSlice] = [:]
    private(set) var nodes: [ObjectKey: Node] = [:]
    private(set) var leases: [ObjectKey: Lease] = [:]
    private(set) var pods: [ObjectKey: Pod] = [:]
    /// The ConfigMap. If the pools come from custom resources: the pools when no resource is missing.
    private(set) var pools: (metadata: ObjectMeta, pools: Pools)?
    /// Once it is deleted, `pools` are those in the mirrors.
    private(set) var hasConfigMap = true
    /// The kinds that lbd may not list. A watch that is open goes on.
    private(set) var forbiddenKinds: Set<Kind> = []
    /// The pools that the custom resources describe; nil if there are none.
    private(set) var resources: (metadata: ObjectMeta, pools: Pools)?
    private(set) var revision = 1_000
    private var lastUID = 0
    /// How often it was restored from a backup.
    private var history: UInt32 = 0

    /// The metadata of a new version of an object.
    private mutating func next(_ key: ObjectKey, uid: String?) -> ObjectMeta {
        revision += 1
        if uid == nil { lastUID += 1 }
        return ObjectMeta(
            key: key, uid: uid ?? "uid-\(lastUID)", resourceVersion: "\(revision)", history: history)
    }

    /// Restores the state of `backup`, including its resourceVersions; uids are never reused. The daemons relist
    /// everything afterwards, and so see each object as part of the new history.
    mutating func restore(_ backup: APIServer) {
        let (lastUID, history) = (lastUID, history + 1)
        self = backup
        (self.lastUID, self.history) = (lastUID, history)
        for key in services.keys { services[key]?.metadata.history = history }
        for key in slices.keys { slices[key]?.metadata.history = history }
        for key in nodes.keys { nodes[key]?.metadata.history = history }
        for key in leases.keys { leases[key]?.metadata.history = history }
        for key in pods.keys { pods[key]?.metadata.history = history }
        pools?.metadata.history = history
        resources?.metadata.history = history
    }

    // MARK: What people do

    mutating func put(_ service: Service) -> Event {
        var service = service
        let key = service.metadata.key
        service.metadata = next(key, uid: services[key]?.metadata.uid)
        services[key] = service
        return .change(.upserted(.service(service)))
    }

    mutating func put(_ slice: EndpointSlice) -> Event {
        var slice = slice
        let key = slice.metadata.key
        slice.metadata = next(key, uid: slices[key]?.metadata.uid)
        slices[key] = slice
        return .change(.upserted(.endpointSlice(slice)))
    }

    mutating func put(_ node: Node) -> Event {
        var node = node
        let key = node.metadata.key
        node.metadata = next(key, uid: nodes[key]?.metadata.uid)
        nodes[key] = node
        return .change(.upserted(.node(node)))
    }

    mutating func put(_ pod: Pod) -> Event {
        var pod = pod
        let key = pod.metadata.key
        pod.metadata = next(key, uid: pods[key]?.metadata.uid)
        pods[key] = pod
        return .change(.upserted(.pod(pod)))
    }

    mutating func deletePod(_ key: ObjectKey) -> Event {
        revision += 1
        pods[key] = nil
        return .change(.deleted(.pod, key))
    }

    mutating func put(_ pools: Pools) -> Event {
        let metadata = next(Self.configMapKey, uid: "config")
        self.pools = (metadata, pools)
        return .pools(pools, from: .configMap(metadata, text: metadata.resourceVersion))
    }

    /// Deletes the ConfigMap, and perhaps the Role beside it.
    mutating func deleteConfigMap(withPermission: Bool) -> Event {
        revision += 1
        hasConfigMap = false
        if withPermission { forbiddenKinds.insert(.configMap) }
        return .change(.deleted(.configMap, Self.configMapKey))
    }

    private static let configMapKey = ObjectKey(namespace: "metallb-system", name: "config")

    /// The custom resources describe other pools now; nil if there are none any more.
    mutating func put(resources pools: Pools?) -> Event {
        let metadata = next(Self.resourcesKey, uid: "resources")
        resources = pools.map { (metadata, $0) }
        return resources.map(Self.event) ?? .resourcesVanished
    }

    private static func event(_ resources: (metadata: ObjectMeta, pools: Pools)) -> Event {
        let reference = ResourceReference(kind: .ipAddressPool, metadata: resources.metadata)
        return .pools(
            resources.pools, from: .resources(text: resources.metadata.resourceVersion, about: [reference]))
    }

    /// All custom resources are reported as one object.
    fileprivate static let resourcesKey = ObjectKey(namespace: "metallb-system", name: "resources")

    mutating func deleteService(_ key: ObjectKey) -> [Event] {
        revision += 1
        services[key] = nil
        slices[key] = nil
        return [.change(.deleted(.service, key)), .change(.deleted(.endpointSlice, key))]
    }

    // MARK: What daemons do

    /// Applies a write. Returns its outcome and the watch event for it.
    mutating func apply(_ write: Write) -> (Outcome, Event?) {
        switch write {
        case .serviceStatus(let base, let ingress, let pool, let lease):
            guard var service = services[base.key] else { return (.notFound, nil) }
            guard service.metadata.resourceVersion == base.resourceVersion else { return (.conflict, nil) }
            service.ingress = ingress.map { .ip($0) }
            service.annotations[Service.poolAnnotation] = pool
            if let lease { service.annotations[Service.leaseAnnotation] = lease }
            let event = put(service)
            return (.done(services[base.key]?.metadata), event)
        case .createLease(let lease):
            let key = lease.metadata.key
            guard leases[key] == nil else { return (.conflict, nil) }
            return store(lease)
        case .updateLease(let lease, _):
            guard let old = leases[lease.metadata.key] else { return (.notFound, nil) }
            guard old.metadata.isSameCopy(as: lease.metadata) else { return (.conflict, nil) }
            return store(lease)
        case .deleteLease(let metadata):
            guard let old = leases[metadata.key] else { return (.notFound, nil) }
            guard old.metadata.isSameCopy(as: metadata) else { return (.conflict, nil) }
            revision += 1
            leases[metadata.key] = nil
            return (.done(nil), .change(.deleted(.lease, metadata.key)))
        case .event, .relist, .createSecret, .readSecret, .createAnnouncement, .announcementStatus, .deleteAnnouncement,
            .poolStatus:
            return (.done(nil), nil)
        }
    }

    private mutating func store(_ lease: Lease) -> (Outcome, Event?) {
        var lease = lease
        let key = lease.metadata.key
        lease.metadata = next(key, uid: leases[key]?.metadata.uid)
        lease.renewTime = lease.metadata.resourceVersion
        leases[key] = lease
        return (.done(lease.metadata), .change(.upserted(.lease(lease))))
    }

    // MARK: Lists

    /// All objects of `kind`, as a list returns them, sorted by key.
    func list(_ kind: Kind) -> [(key: ObjectKey, event: Event)] {
        switch kind {
        case .service: sorted(services) { .change(.upserted(.service($0))) }
        case .endpointSlice: sorted(slices) { .change(.upserted(.endpointSlice($0))) }
        case .node: sorted(nodes) { .change(.upserted(.node($0))) }
        case .lease: sorted(leases) { .change(.upserted(.lease($0))) }
        case .configMap where !hasConfigMap: []
        case .configMap:
            pools.map { pools in
                [
                    (
                        pools.metadata.key,
                        .pools(pools.pools, from: .configMap(pools.metadata, text: pools.metadata.resourceVersion))
                    )
                ]
            } ?? []
        case .pod: sorted(pods) { .change(.upserted(.pod($0))) }
        case .ipAddressPool: resources.map { [($0.metadata.key, Self.event($0))] } ?? []
        case .secret, .ingress, .httpRoute, .gateway, .ingressRoute, .namespace, .l2Advertisement, .bgpAdvertisement,
            .bgpPeer, .bfdProfile,
            .community, .serviceL2Status, .serviceBGPStatus:
            []
        }
    }

    private func sorted<Value>(
        _ objects: [ObjectKey: Value], _ event: (Value) -> Event
    ) -> [(key: ObjectKey, event: Event)] {
        objects.sorted { $0.key < $1.key }.map { ($0.key, event($0.value)) }
    }
}

extension ObjectMeta {
    /// Whether the server would apply a write based on `other` to this copy. The server knows nothing of histories.
    fileprivate func isSameCopy(as other: ObjectMeta) -> Bool {
        uid == other.uid && resourceVersion == other.resourceVersion
    }
}

extension Event {
    /// The kind and the key of the object that a watch event is about; nil for other events.
    var subject: (kind: Kind, key: ObjectKey, isThere: Bool)? {
        switch self {
        case .change(.upserted(let object)): (object.kind, object.metadata.key, true)
        case .change(.deleted(let kind, let key)): (kind, key, false)
        case .pools(_, from: .configMap(let metadata, _), mistakes: _): (.configMap, metadata.key, true)
        case .pools(_, from: .resources, mistakes: _): (.ipAddressPool, APIServer.resourcesKey, true)
        case .resourcesVanished: (.ipAddressPool, APIServer.resourcesKey, false)
        default: nil
        }
    }
}
