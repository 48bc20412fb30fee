import KubeWatch
import Wire

/// The cache of the cluster's objects, filled by the watches.
package struct Cluster: Sendable {
    /// The lists that a daemon waits for before it takes part.
    static let neededKinds = essentialKinds.union([.lease, .configMap])
    /// The needed kinds that the daemon cannot do without, even if the server refuses them.
    static let essentialKinds: Set<Kind> = [.service, .endpointSlice, .node]

    package private(set) var services: [ObjectKey: Service] = [:]
    /// The addresses in spec.externalIPs of Services that are not load balancers, each with one Service that has it.
    package private(set) var externalIPs: [IPAddress: ObjectKey] = [:]
    /// The Service that changed last.
    private var latestService: Service?
    /// The ports of the slice that changed last. Equal ones share their storage.
    private var latestPorts: [EndpointSlice.Port] = []
    package private(set) var nodes: [String: Node] = [:]
    /// The labels of the Namespaces, by their names.
    package private(set) var namespaces: [String: [String: String]] = [:]
    /// Empty unless a feature has asked for them.
    package internal(set) var routes = WebRoutes()
    package private(set) var slices = EndpointSlices()
    private var listedKinds: Set<Kind> = []
    private var interruptedKinds: Set<Kind> = []
    /// The newest history of the server's resourceVersions that a Service was seen in.
    private var serviceHistory: UInt32 = 0
    /// Whether some cached Services are from before the server was restored from a backup, and others from after it. If
    /// two then seem to have the same address, one of them may be out of date.
    package private(set) var isBetweenHistories = false
    package private(set) var forbiddenKinds: Set<Kind> = []
    /// Whether the server has refused to list the endpoints since they were last listed.
    package internal(set) var areEndpointsRefused = false
    /// Whether the server refuses to write this node's Lease.
    var isNodeLeaseRefused = false

    // MARK: Freshness

    /// Whether every needed kind has been listed since this daemon started.
    package var hasListedNeededKinds: Bool { listedKinds.isSuperset(of: Self.neededKinds) }

    /// Whether the watch on `kind` is alive, as far as it is known.
    package func isWatchLive(_ kind: Kind) -> Bool { listedKinds.contains(kind) && !interruptedKinds.contains(kind) }

    /// Whether `kind` has been listed since this daemon started.
    package func isListed(_ kind: Kind) -> Bool { listedKinds.contains(kind) }

    /// Whether a request for `kind` has succeeded or failed since this daemon started.
    package func hasListedOrFailed(_ kind: Kind) -> Bool {
        listedKinds.contains(kind) || interruptedKinds.contains(kind)
    }

    /// Whether for every needed kind the watch is alive, or the server has forbidden it.
    var areNeededKindsAnswered: Bool { Self.neededKinds.allSatisfy { isWatchLive($0) || forbiddenKinds.contains($0) } }

    /// Whether no needed kind has a live watch.
    var isServerUnreachable: Bool { !Self.neededKinds.contains(where: isWatchLive) }

    /// Whether the server forbids a kind that this daemon cannot do without.
    var isEssentialKindForbidden: Bool {
        !forbiddenKinds.isEmpty && !forbiddenKinds.isDisjoint(with: Self.essentialKinds)
    }

    /// Whether there can be no leader, because the API server is unreachable or refuses what a leader needs.
    package var preventsLeaderElection: Bool {
        isServerUnreachable || isEssentialKindForbidden || isNodeLeaseRefused || forbiddenKinds.contains(.lease)
    }

    mutating func markSynced(_ kind: Kind) {
        listedKinds.insert(kind)
        if kind == .service { isBetweenHistories = false }
        if kind == .endpointSlice { areEndpointsRefused = false }
        interruptedKinds.remove(kind)
        forbiddenKinds.remove(kind)
    }

    mutating func markWatchInterrupted(_ kind: Kind) { interruptedKinds.insert(kind) }

    mutating func markForbidden(_ kind: Kind) {
        interruptedKinds.insert(kind)
        forbiddenKinds.insert(kind)
    }

    // MARK: Services

    /// Stores a version of a Service. Returns false if it is older than the cached one: a list and a watch, or a
    /// write's response and the watch, may overtake each other.
    package mutating func storeServiceUnlessOlder(_ service: Service) -> Bool {
        let key = service.metadata.key
        if let known = services[key], service.metadata.isOlder(than: known.metadata) { return false }
        // With thousands of Services this saves a tenth of the memory.
        let kept = latestService.map { service.sharingStorage(with: $0) } ?? service
        services[key] = kept
        latestService = kept
        indexExternalIPs(of: service)
        if service.metadata.history > serviceHistory {
            serviceHistory = service.metadata.history
            isBetweenHistories = true
        }
        return true
    }

    /// Removes the Service `key` and its external IPs. Returns it; nil if it was not known.
    package mutating func removeService(_ key: ObjectKey) -> Service? {
        externalIPs = externalIPs.filter { $0.value != key }
        return services.removeValue(forKey: key)
    }

    private mutating func indexExternalIPs(of service: Service) {
        // Hardly any Service has some.
        guard !service.externalIPs.isEmpty || !externalIPs.isEmpty else { return }
        externalIPs = externalIPs.filter { $0.value != service.metadata.key }
        guard !service.isLoadBalancer else { return }
        for address in service.externalIPs.compactMap({ IPAddress($0) }) { externalIPs[address] = service.metadata.key }
    }

    // MARK: Endpoints

    /// Stores a slice. Returns the Services whose endpoints may have changed.
    mutating func storeEndpointSlice(_ slice: EndpointSlice) -> [ObjectKey] {
        var slice = slice
        if slice.ports == latestPorts { slice.ports = latestPorts } else { latestPorts = slice.ports }
        let old = slices.update(slice)
        guard old?.endpoints != slice.endpoints || old?.serviceKey != slice.serviceKey else { return [] }
        guard let old, old.serviceKey != slice.serviceKey else { return [slice.serviceKey] }
        return [old.serviceKey, slice.serviceKey]
    }

    mutating func removeSlice(_ key: ObjectKey) -> ObjectKey? { slices.remove(key)?.serviceKey }

    /// Where the endpoints of the Service `key` are.
    package func backends(of key: ObjectKey) -> Backends {
        var backends = Backends()
        var drainingNodes: Set<String> = []
        for slice in slices[key] {
            for endpoint in slice.endpoints where endpoint.isServing {
                backends.isServing = true
                guard let node = endpoint.nodeName else {
                    if endpoint.address == Backends.placeholder { backends.hasPlaceholder = true }
                    continue
                }
                if endpoint.isDraining { drainingNodes.insert(node) } else { backends.readyNodes.insert(node) }
            }
        }
        // Both are usually the same, and then share their storage.
        backends.nodes = backends.readyNodes.union(drainingNodes)
        return backends
    }

    /// How many endpoints of the Service `key` serve. A dual-stack Service has slices for each family, and the larger
    /// count is returned.
    package func servingEndpointCount(of key: ObjectKey) -> Int {
        var counts: [AddressFamily: Int] = [:]
        var known: Set<String> = []
        for slice in slices[key] {
            for endpoint in slice.endpoints where endpoint.isServing {
                // An endpoint may appear in several slices (Kubernetes documentation, EndpointSlices, "Duplicate
                // endpoints").
                guard endpoint.address.map({ known.insert($0).inserted }) ?? true else { continue }
                counts[slice.addressFamily, default: 0] += 1
            }
        }
        return counts.values.max() ?? 0
    }

    // MARK: Nodes

    /// Stores a Node. Returns whether anything that matters has changed.
    mutating func storeNodeReportingChange(_ node: Node) -> Bool {
        let old = nodes.updateValue(node, forKey: node.metadata.key.name)
        return old?.isExcluded != node.isExcluded || old?.isNetworkUnavailable != node.isNetworkUnavailable
            || old?.internalAddresses != node.internalAddresses
    }

    mutating func removeNode(_ name: String) -> Bool { nodes.removeValue(forKey: name) != nil }

    // MARK: Namespaces

    mutating func storeNamespaceLabels(_ namespace: Namespace) {
        namespaces[namespace.metadata.key.name] = namespace.labels
    }

    mutating func removeNamespace(_ name: String) { namespaces[name] = nil }
}

extension Service {
    /// A copy that shares the storage of those lists and maps that are equal in `other`, as the annotation of the pool
    /// mostly is.
    fileprivate func sharingStorage(with other: Service) -> Service {
        var shared = self
        if labels == other.labels { shared.labels = other.labels }
        if annotations == other.annotations { shared.annotations = other.annotations }
        if ipFamilies == other.ipFamilies { shared.ipFamilies = other.ipFamilies }
        if ports == other.ports { shared.ports = other.ports }
        if selector == other.selector { shared.selector = other.selector }
        return shared
    }
}
