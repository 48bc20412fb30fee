import KubeWatch
import Wire

/// What lbd knows of k3s's ServiceLB.
///
/// ServiceLB serves the Services without a class. It also clears the status of each Service for which it has no ready
/// pod, also of one with a class, whenever the endpoints change and when k3s starts.
struct ServiceLBState {
    /// How often the status of one Service is restored within `window`. Older versions of k3s clear it again after
    /// each write, and that is left to `StatusDisputes`.
    private static let restoreLimit: Int = 100
    private static let window: Duration = .seconds(60)

    /// Whether a server runs it.
    var isEnabled: Bool = false
    /// The Services that are left to it, as of the last turn.
    var services: Set<ObjectKey> = []
    /// Whether those may have changed.
    var isStale: Bool = false
    private var clearings: [ObjectKey: (version: String, count: Int, since: Instant)] = [:]

    /// Records that the status is cleared in this version of a Service. Returns whether to restore it.
    mutating func recordClearing(_ metadata: ObjectMeta, at now: Instant) -> Bool {
        var known = clearings[metadata.key] ?? ("", 0, now)
        if known.version != metadata.resourceVersion {
            if known.since.duration(to: now) > Self.window { known = ("", 0, now) }
            guard known.count < Self.restoreLimit else { return false }
            clearings[metadata.key] = (metadata.resourceVersion, known.count + 1, known.since)
        }
        return true
    }

    /// Whether the API server has this version of a Service without the status that lbd has kept.
    func isCleared(_ metadata: ObjectMeta) -> Bool { clearings[metadata.key]?.version == metadata.resourceVersion }

    mutating func forget(_ key: ObjectKey) { clearings[key] = nil }
}

/// Lets lbd run beside ServiceLB.
extension Allocator {
    /// Whether `service` is ServiceLB's. One that has an address of lbd's is not, because the Nodes may be wrong about
    /// ServiceLB.
    func isLeftToServiceLB(_ service: Service) -> Bool {
        guard serviceLB.isEnabled, service.loadBalancerClass == nil, settings.serves(service) else { return false }
        return switch assignmentState(of: service) {
        case .vacant: !assignments.swaps.includes(service.metadata.key)
        case .foreign: true
        case .holds: false
        }
    }

    /// Checks whether the Nodes show ServiceLB, and reconciles all Services if that has changed.
    mutating func updateServiceLBState(from cluster: Cluster) {
        let isEnabled: Bool = !cluster.nodes.values.serviceLBServers.isEmpty
        guard isEnabled != serviceLB.isEnabled else { return }
        (serviceLB.isEnabled, serviceLB.isStale) = (isEnabled, true)
        if isLeader { enqueueAllServices(of: cluster) }
    }

    /// Lists the Services that are left to ServiceLB, if they may have changed.
    mutating func listServiceLBServices(of cluster: Cluster, in turn: inout Turn) {
        guard serviceLB.isStale else { return }
        let found: [Service] = serviceLB.isEnabled ? cluster.services.values.filter(isLeftToServiceLB) : []
        let keys = Set<ObjectKey>(found.map(\.metadata.key))
        if keys != serviceLB.services { turn.changes.insert(.services) }
        (serviceLB.services, serviceLB.isStale) = (keys, false)
    }

    /// `service` with the status of its `old` version, if ServiceLB has cleared that. So every node goes on announcing
    /// the address until the leader has written it again.
    mutating func restoringStatusClearedByServiceLB(_ service: Service, from old: Service?, at now: Instant) -> Service
    {
        // When lbd clears a status itself it removes the annotation, except in a swap, whose next write is imminent.
        guard serviceLB.isEnabled, service.ingress.isEmpty, settings.serves(service),
            let old, old.metadata.uid == service.metadata.uid, !service.metadata.isOlder(than: old.metadata),
            service.annotations[Service.poolAnnotation] != nil, !assignmentState(of: old).addresses.isEmpty,
            assignments.pending[service.metadata.key]?.addresses.isEmpty != true,
            serviceLB.recordClearing(service.metadata, at: now)
        else { return service }
        var restored: Service = service
        restored.ingress = old.ingress
        return restored
    }
}
