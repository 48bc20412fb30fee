import KubeWatch
import Wire

/// Decides which pools are active. MetalLB's custom resources count while there are any, else the ConfigMap, else
/// `pools.yaml`, which also serves until the API server has responded. The `Allocator` holds the result. A ConfigMap
/// with a DHCP pool counts beside custom resources: see `Pools.keptBesideResources`.
///
/// A configuration that would take an address from a Service is refused as a whole, unless no node can announce that
/// address. Custom resources that are deleted or changed are gone from the cluster all the same: they are refused for a
/// minute, since tools delete objects and create them anew. Then the Service gets another address.
struct ActivePools {
    /// How long custom resources that would take an address from a Service are refused.
    var orphanGrace = Duration.seconds(60)

    /// A configuration that was read and is valid in itself, apart from its `problems`.
    private struct PoolsConfig: Hashable {
        var pools: Pools
        var source: PoolsSource
        var problems: [PoolsProblem] = []
    }

    /// What became of the pending configuration.
    enum Decision: Hashable {
        /// The pools are active; `mirror` is the source to copy into `pools.yaml`. The `orphans` are Services whose
        /// address is in no pool any more, ascending.
        case adopted(Pools, mirror: PoolsSource?, orphans: [AddressesInUse.Use])
        /// Nothing changes.
        case unchanged
        /// The pools would take an address from a Service, or there is an objection.
        case refused(problem: String)
    }

    /// The names of interfaces that L2Advertisements choose.
    private(set) var chosenInterfaces: Set<String> = []
    /// The first pool whose addresses a DHCP server gives.
    private(set) var firstDHCPPool: String?
    /// The active pools as they were written, before prefixes, Namespaces and leases are filled in.
    private var unresolvedPools: Pools? {
        didSet {
            chosenInterfaces = Set((unresolvedPools?.pools ?? []).flatMap(\.l2Advertisements).flatMap(\.interfaces))
            firstDHCPPool = unresolvedPools?.pools.first(where: \.isLeased)?.name
        }
    }
    /// The networks that this node is in.
    var prefixes: [GlobalPrefix] = []
    /// The labels of the Namespaces, by their names; nil while they are not known.
    var namespaces: [String: [String: String]]?
    /// The addresses that are leased to Services, by pool.
    var leased: [String: LeasedAddresses] = [:]
    private var mirroredText: String?
    private var configMap: ObjectMeta?
    /// The pools of the ConfigMap, if it is valid: they count again when the custom resources are gone.
    private var configMapPools: PoolsConfig?
    /// Why the ConfigMap is not valid.
    private var configMapProblem: String?
    /// The custom resources that were read last. Before that, those that cannot be read do not replace the ConfigMap.
    private var resources: PoolsConfig?
    private var hasResources: Bool { resources != nil }
    /// Whether pools of the ConfigMap are active beside custom resources.
    private var isCombined: Bool { hasResources && unresolvedPools?.pools.last?.isKeptBesideResources == true }
    /// The custom resources while MetalLB serves them without lbd.
    private var deferredResources: PoolsConfig?
    /// Until when those count although they are gone: MetalLB's removal deletes them before its speakers end.
    private var deferredUntil: Instant?
    /// Whether MetalLB serves custom resources without lbd.
    var defersToMetalLB: Bool { deferredResources != nil }
    /// The IPAddressPools by their names; empty while there are none.
    private(set) var poolObjects: [String: ObjectMeta] = [:]
    /// The namespace that they are in; nil while there are none.
    var resourcesNamespace: String? { poolObjects.values.first?.key.namespace }
    /// Why the custom resources cannot be read.
    private var resourcesProblem: String?
    /// The custom resource that cannot be read, until that was reported in a Kubernetes Event.
    private var invalidResource: ResourceReference?
    var unadvertised = UnadvertisedPools()
    /// The last ConfigMap whose refusal was reported in a Kubernetes Event.
    private var reportedConfigMap: ObjectMeta?
    var configProblems = PoolsProblems()
    var filter = PoolPacketFilter()
    var prefixLogger = PoolPrefixLogger()
    /// The newest configuration until it is active. It waits for the list of Services, for `blockingService` to give up
    /// its address, or for another network.
    private var pending: PoolsConfig? {
        didSet { if pending == nil { orphansDue = nil } }
    }
    /// The Service that the pending configuration would take an address from.
    private(set) var blockingService: ObjectKey?
    /// When custom resources become active although they take an address from a Service.
    private(set) var orphansDue: Instant?
    /// Why the newest configuration is not active.
    private var refusal: String?
    /// The most important reason why a configuration is not active, for the status.
    var problem: String? { resourcesProblem ?? refusal ?? configMapRefusal }
    /// Why the ConfigMap is not active although it counts.
    private var configMapRefusal: String? { hasResources ? (isCombined ? configMapProblem : nil) : refusal }
    /// Whether there is a ConfigMap that does not count.
    var isConfigMapIgnored: Bool { hasResources && configMap != nil && !isCombined }

    /// Stores a configuration that was read. Returns whether to call `activateOrRefusePending` now. Custom resources
    /// wait while MetalLB serves them without lbd, unless they were taken over before.
    mutating func storeConfigReturningIsPending(
        _ pools: Pools, from source: PoolsSource, problems: [PoolsProblem] = [], isMetalLBServing: Bool = false
    ) -> Bool {
        let new = PoolsConfig(pools: pools, source: source, problems: problems)
        switch source {
        case .file: guard configMap == nil, !hasResources else { return false }
        case .configMap(let metadata, _):
            configMap = metadata
            configMapPools = new
            configMapProblem = nil
            guard !hasResources else { return requeueCustomResources() }
            guard deferredResources == nil else { return false }
        case .resources(_, let about, _):
            poolObjects = Dictionary(about.map { ($0.metadata.key.name, $0.metadata) }) { first, _ in first }
            resourcesProblem = nil
            invalidResource = nil
            guard hasResources || !isMetalLBServing else {
                deferredResources = new
                deferredUntil = nil
                return false
            }
            resources = new
        }
        pending = new
        blockingService = nil
        return true
    }

    /// Makes the custom resources pending again after the ConfigMap changed or was listed. Returns whether any exist.
    @discardableResult
    mutating func requeueCustomResources() -> Bool {
        if hasResources { pending = resources }
        return hasResources
    }

    /// Call this when MetalLB no longer serves its custom resources without lbd. Returns whether they are pending now.
    mutating func stopDeferringToMetalLB(at now: Instant) -> Bool {
        guard let deferred = deferredResources.take() else { return false }
        guard let until = deferredUntil.take() else {
            return storeConfigReturningIsPending(deferred.pools, from: deferred.source, problems: deferred.problems)
        }
        guard now < until else { return false }
        pending = deferred
        blockingService = nil
        return true
    }

    /// Records that a configuration is not valid. Returns whether that matters: a bad file does not while the ConfigMap
    /// is used.
    mutating func recordInvalidConfig(_ problem: String, from source: PoolsSource) -> Bool {
        switch source {
        case .file: guard configMap == nil, !hasResources else { return false }
        case .configMap(let metadata, _):
            configMap = metadata
            configMapPools = nil
            configMapProblem = problem
            guard !hasResources else { return isCombined }
        case .resources(_, let about, _):
            resourcesProblem = problem
            invalidResource = about.first
            deferredResources = nil
            if hasResources { pending = nil }
            return true
        }
        pending = nil
        blockingService = nil
        refusal = problem
        return true
    }

    /// No IPAddressPool is left. The active pools stay until the ConfigMap, or the file, gives others.
    mutating func handleCustomResourcesDeleted(at now: Instant) {
        resourcesProblem = nil
        invalidResource = nil
        poolObjects = [:]
        guard hasResources || deferredResources != nil else { return }
        guard hasResources || configMapPools != nil else {
            deferredUntil = now.advanced(by: orphanGrace)
            return
        }
        configProblems.replace(with: [])
        deferredResources = nil
        resources = nil
        mirroredText = nil
        pending = configMapPools ?? configAdvertisingAllPools
        blockingService = nil
        refusal = nil
    }

    /// The active pools with a default L2Advertisement for those that have no advertisement; nil if all have one.
    /// MetalLB's L2Advertisements may be deleted just before its IPAddressPools, as when its definitions go, which is
    /// not meant to stop the announcements. The mirror gets these pools too, for the sake of a restart.
    private var configAdvertisingAllPools: PoolsConfig? {
        guard var pools = unresolvedPools, !pools.pools.allSatisfy(\.isAnnounced) else { return nil }
        for index in pools.pools.indices where !pools.pools[index].isAnnounced {
            pools.pools[index].l2Advertisements = [L2Advertisement()]
        }
        return PoolsConfig(pools: pools, source: .resources(text: "", beside: pools.pools))
    }

    /// The ConfigMap was deleted. The active pools stay, and the file's changes count again.
    mutating func handleConfigMapDeleted() {
        configMap = nil
        configMapPools = nil
        configMapProblem = nil
        guard !requeueCustomResources() else { return }
        configProblems.replace(with: [])
        mirroredText = nil
        guard case .configMap = pending?.source else {
            if pending == nil { refusal = nil }
            return
        }
        pending = nil
        blockingService = nil
        refusal = nil
    }

    /// The names of the DHCP pools that may become active.
    var pendingDHCPPoolNames: Set<String> {
        guard let config = pending else { return [] }
        let all = config.pools.addingConfigMapPools(hasResources ? configMapPools?.pools.keptBesideResources ?? [] : [])
        return Set(all.pools.filter(\.isLeased).map(\.name))
    }

    /// The active pools with the present networks, Namespaces and leases; nil if they are the `current` ones.
    func resolvedPools(ifDifferentFrom current: Pools) -> Pools? {
        unresolvedPools.map(resolvingDynamicParts).flatMap { $0 == current ? nil : $0 }
    }

    private func resolvingDynamicParts(of pools: Pools) -> Pools {
        pools.resolvingHostRanges(with: prefixes).resolvingNamespaces(with: namespaces).addingDHCPAddresses(leased)
    }

    /// Whether a configuration waits for a decision.
    var hasPending: Bool { pending != nil }

    /// Activates or refuses the pending configuration. `inUse` is nil until the Services have been listed. `objection`
    /// says why pools must not become active; nil if they may.
    mutating func activateOrRefusePending(
        with inUse: AddressesInUse?, isConfigMapListed: Bool, at now: Instant, objecting objection: (Pools) -> String?
    ) -> Decision {
        guard var config = pending else { return .unchanged }
        let blockedBy = hasResources ? addConfigMapPools(to: &config, inUse, isConfigMapListed: isConfigMapListed) : nil
        var orphans: [AddressesInUse.Use] = []
        let new = resolvingDynamicParts(of: config.pools)
        configProblems.replace(with: config.problems)
        let isNew = unresolvedPools != config.pools
        if unresolvedPools != nil, isNew {
            if config.source != .file, inUse == nil { return .unchanged }
            orphans = inUse?.usesOutside(new) ?? []
            if let orphan = orphans.first(where: \.isProtected) {
                if !startOrCheckOrphanGrace(for: config, at: now) { return refusePending(config, orphaning: orphan) }
            } else if hasResources, let use = inUse?.firstLosingL2Advertisement(in: new),
                !startOrCheckOrphanGrace(for: config, at: now)
            {
                // When MetalLB's definitions are deleted, the L2Advertisements may go before the pools.
                blockingService = use.service
                return refusePending(because: "\(use) would no longer have an L2Advertisement\(Self.delayHint)")
            }
        }
        if isNew, let problem = objection(new) {
            return refusePending(because: "\(problem); correct the pools, or turn off addresses.strict in lbd.yaml")
        }
        unresolvedPools = config.pools
        unadvertised.startOrCancelWarningTimers(for: new, at: now)
        self.pending = nil
        // The ConfigMap's change becomes active once no Service blocks it.
        if blockedBy != nil { requeueCustomResources() }
        blockingService = blockedBy
        refusal = nil
        let mirror = popSourceToMirrorToFile(config, isNew: isNew)
        return isNew || mirror != nil ? .adopted(new, mirror: mirror, orphans: orphans) : .unchanged
    }

    /// Adds the ConfigMap's pools to a `config` of custom resources. They stay as they are while the ConfigMap is
    /// unknown or not valid, or would take an address from a Service. Returns that Service.
    private func addConfigMapPools(
        to config: inout PoolsConfig, _ inUse: AddressesInUse?, isConfigMapListed: Bool
    ) -> ObjectKey? {
        guard case .resources(let text, let about, _) = config.source else { return nil }
        let old = unresolvedPools?.keptBesideResources ?? []
        let new = configMapPools?.pools.keptBesideResources ?? (configMap == nil && isConfigMapListed ? [] : old)
        let orphan =
            old.isEmpty
            ? nil : inUse?.firstConfigMapUse(outside: resolvingDynamicParts(of: config.pools.addingConfigMapPools(new)))
        config.pools = config.pools.addingConfigMapPools(orphan == nil ? new : old)
        config.source = .resources(text: text, about: about, beside: config.pools.keptBesideResources)
        if !new.isEmpty { config.problems += configMapPools?.problems ?? [] }
        guard let orphan else { return nil }
        let problem =
            configMap == nil
            ? "the cluster has no ConfigMap with the pool of \(orphan), so new nodes cannot announce it: run "
                + "`sudo lbd enroll --dhcp`, or move the Service to an IPAddressPool"
            : "keeping the ConfigMap's previous pools: \(orphan.refusalMessage)"
        config.problems.append(PoolsProblem(problem))
        return orphan.service
    }

    private static let delayHint = ", so the change is delayed by a minute: undo it to keep the address"

    private mutating func refusePending(_ config: PoolsConfig, orphaning orphan: AddressesInUse.Use) -> Decision {
        blockingService = orphan.service
        guard orphansDue == nil else {
            return refusePending(because: "\(orphan) would no longer be in any pool\(Self.delayHint)")
        }
        return refusePending(
            because: orphan.refusalMessage
                + (config.source == .file ? "; after a restart the file counts as it is" : ""))
    }

    /// Whether `config` may take addresses from Services now. The first call starts the grace period.
    private mutating func startOrCheckOrphanGrace(for config: PoolsConfig, at now: Instant) -> Bool {
        guard case .resources = config.source else {
            orphansDue = nil
            return false
        }
        let due = orphansDue ?? now.advanced(by: orphanGrace)
        orphansDue = due
        return due <= now
    }

    /// Keeps the configuration pending. A problem that was reported already is not reported again.
    private mutating func refusePending(because problem: String) -> Decision {
        guard problem != refusal else { return .unchanged }
        refusal = problem
        return .refused(problem: problem)
    }

    /// The source to copy into `pools.yaml`, once for each new text or set of pools. The Shell checks whether the
    /// file holds it already.
    private mutating func popSourceToMirrorToFile(_ accepted: PoolsConfig, isNew: Bool) -> PoolsSource? {
        guard let text = accepted.source.text, isNew || text != mirroredText else { return nil }
        mirroredText = text
        return accepted.source
    }

    // MARK: Reporting

    /// Reports each problem in custom resources or the ConfigMap once in a Kubernetes Event. Only the leader does that.
    mutating func recordPoolProblemEvents(in turn: inout Turn) {
        func warn(_ object: ResourceReference?, _ text: String) {
            guard let object else { return }
            turn.recordEvent(
                EventRecord(
                    kind: object.kind, object: object.metadata, level: .warning, reason: "PoolsRefused", message: text))
        }
        let map = configMap.map { ResourceReference(kind: .configMap, metadata: $0) }
        for each in configProblems.drainProblemsForEvents() { warn(each.object ?? map, each.problem) }
        if let resourcesProblem { warn(invalidResource.take(), "Keeping the previous pools: \(resourcesProblem)") }
        guard let refusal = configMapRefusal, let configMap, configMap != reportedConfigMap else { return }
        reportedConfigMap = configMap
        warn(map, "Keeping the previous pools: \(refusal)")
    }
}
