import Allocation
internal import Crypto
import KubeWatch
import Wire

/// Writes what `kubectl get` shows of MetalLB's custom resources: how full each IPAddressPool is, and which nodes
/// announce a Service in layer 2 (ServiceL2Status) or to routers (ServiceBGPStatus). The leader writes all of it, so
/// that nothing stays behind when a node dies.
///
/// These writes are informational and come after all others: at most 20 a second, and none while Services get
/// addresses.
struct ResourceStatusWriter {
    /// How long to wait after the first change, since others mostly follow.
    private static let debounceTime = Duration.seconds(1)
    /// The time between two writes, or two batches of comparisons.
    private static let interval = Duration.milliseconds(50)
    /// How many Services are compared in one batch.
    static let comparisonLimit = 100
    /// How long to wait after a write has failed.
    private static let retryDelay = Duration.seconds(30)

    /// Names a ServiceL2Status or ServiceBGPStatus.
    private struct ID: Hashable {
        var kind: Kind
        var name: String
    }

    /// What the server has, by Service.
    private var known: [ObjectKey: [ID: ServiceAnnouncement]] = [:]
    private var services: [ID: ObjectKey] = [:]
    /// The Services to compare with what the server has.
    private var queue = KeyQueue()
    /// What was last written for each pool.
    private var pools: [String: PoolStatus] = [:]
    private var inFlightCount = 0
    private var dueAt: Instant?
    private(set) var isActive = false

    private static func id(of announcement: ServiceAnnouncement) -> ID {
        ID(kind: announcement.kind, name: announcement.metadata.key.name)
    }

    // MARK: What the server has

    /// Applies a change of the ServiceL2Statuses or ServiceBGPStatuses.
    mutating func cacheWatchedStatusChange(_ change: Change, at now: Instant) {
        switch change {
        case .upserted(.announcement(let status)): cacheStatusAndEnqueueService(status, at: now)
        case .deleted(let kind, let key) where Kind.announcements.contains(kind):
            uncacheStatusAndEnqueueService(kind, key.name, at: now)
        // All Services are compared with what is there now.
        case .synced(let kind) where Kind.announcements.contains(kind): deactivate()
        default: break
        }
    }

    mutating func cacheStatusAndEnqueueService(_ announcement: ServiceAnnouncement, at now: Instant) {
        let id = Self.id(of: announcement)
        removeCachedStatus(id)
        known[announcement.service, default: [:]][id] = announcement
        services[id] = announcement.service
        enqueue(service: announcement.service, now: now)
    }

    mutating func uncacheStatusAndEnqueueService(_ kind: Kind, _ name: String, at now: Instant) {
        guard let service = removeCachedStatus(ID(kind: kind, name: name)) else { return }
        enqueue(service: service, now: now)
    }

    @discardableResult
    private mutating func removeCachedStatus(_ id: ID) -> ObjectKey? {
        guard let service = services.removeValue(forKey: id) else { return nil }
        known[service]?[id] = nil
        if known[service]?.isEmpty == true { known[service] = nil }
        return service
    }

    // MARK: When to write

    /// Starts writing. Call this when this node leads and there are custom resources.
    mutating func activate(enqueuing services: some Sequence<ObjectKey>, at now: Instant) {
        isActive = true
        pools = [:]
        for key in services { queue.append(key) }
        for key in known.keys.sorted() { queue.append(key) }
        dueAt = now.advanced(by: Self.debounceTime)
    }

    mutating func deactivate() {
        isActive = false
        queue.removeAll()
        dueAt = nil
    }

    /// Queues the Service `key` for a comparison, since its nodes may have changed.
    mutating func enqueue(service key: ObjectKey, now: Instant) {
        guard isActive else { return }
        queue.append(key)
        scheduleStatusComparison(at: now)
    }

    /// Schedules the next comparison. Call this when the usage of the pools may have changed.
    mutating func scheduleStatusComparison(at now: Instant) {
        if isActive, dueAt == nil { dueAt = now.advanced(by: Self.debounceTime) }
    }

    /// Whether it is time to compare and write.
    func isDue(at now: Instant) -> Bool { inFlightCount == 0 && dueAt.map { $0 <= now } ?? false }

    var nextDeadline: Instant? { inFlightCount == 0 ? dueAt : nil }

    // MARK: What to write

    /// On the leader, writes a pool's status that has changed, if that is due. Returns true if the Services are next.
    mutating func writePoolOrYieldToServices(
        _ state: ObservedState, _ allocation: AddressController, through outbox: inout Outbox, in turn: inout Turn
    ) -> Bool {
        guard !state.lifecycle.isLeaving, allocation.holdsLeaderLease, allocation.poolObjectNamespace != nil else {
            if isActive { deactivate() }
            return false
        }
        if !isActive {
            activate(enqueuing: state.cluster.services.keys.sorted(), at: turn.now)
            for kind in Kind.announcements where !state.cluster.isListed(kind) {
                outbox.send(.relist(kind), for: .firstList, in: &turn)
            }
        }
        guard isDue(at: turn.now), outbox.statusCount == 0 else { return false }
        // There are none while MetalLB's controller assigns the addresses, and writes this itself.
        let pools = allocation.poolStatuses.compactMap { name, status in
            allocation.poolObjects[name].map { ($0.key, status) }
        }
        return !writeFirstChangedPool(pools, through: &outbox, in: &turn)
    }

    /// Compares the next Services with their statuses, and writes what differs.
    mutating func writeServiceStatuses(from reporter: StatusReporter, through outbox: inout Outbox, in turn: inout Turn)
    {
        let kinds = Kind.announcements.filter(reporter.state.cluster.isWatchLive)
        for _ in 0..<Self.comparisonLimit {
            guard let key = popNextService() else { return }
            let wanted = reporter.wantedResourceStatuses(of: key).filter { kinds.contains($0.kind) }
            reconcileStatuses(wanted, for: key, through: &outbox, in: &turn)
        }
    }

    /// Writes the first of `pools` whose status has changed. Returns whether there was one.
    mutating func writeFirstChangedPool(
        _ pools: [(key: ObjectKey, status: PoolStatus)], through outbox: inout Outbox, in turn: inout Turn
    ) -> Bool {
        dueAt = turn.now.advanced(by: Self.interval)
        guard let (key, status) = pools.first(where: { self.pools[$0.key.name] != $0.status }) else { return false }
        self.pools[key.name] = status
        send(.poolStatus(key, status), for: nil, through: &outbox, in: &turn)
        return true
    }

    /// Removes and returns the next Service to compare; nil if there is none, or a write is in flight.
    mutating func popNextService() -> ObjectKey? {
        guard inFlightCount == 0 else { return nil }
        let key = queue.popFirst()
        if key == nil { dueAt = nil }
        return key
    }

    /// Writes what is `wanted` for the Service `key`, if the server has something else.
    mutating func reconcileStatuses(
        _ wanted: [ServiceAnnouncement], for key: ObjectKey, through outbox: inout Outbox, in turn: inout Turn
    ) {
        for write in neededWrites(for: wanted, insteadOf: known[key] ?? [:]) {
            send(write, for: key, through: &outbox, in: &turn)
        }
    }

    private func neededWrites(for wanted: [ServiceAnnouncement], insteadOf known: [ID: ServiceAnnouncement]) -> [Write]
    {
        var old = known
        var writes: [Write] = []
        for announcement in wanted {
            // The status of a new one follows once the watch has shown it.
            guard let there = old.removeValue(forKey: Self.id(of: announcement)) else {
                writes.append(.createAnnouncement(announcement))
                continue
            }
            if there.node != announcement.node || there.places != announcement.places {
                writes.append(.announcementStatus(announcement))
            }
        }
        return writes + old.values.sorted { $0.metadata.key < $1.metadata.key }.map(Write.deleteAnnouncement)
    }

    private mutating func send(
        _ write: Write, for service: ObjectKey?, through outbox: inout Outbox, in turn: inout Turn
    ) {
        inFlightCount += 1
        outbox.send(write, for: .resourceStatus(of: service), in: &turn)
    }

    /// Handles the outcome of a write for `service`, or for a pool if that is nil. Failed writes are retried later.
    mutating func finishWriteOrScheduleRetry(for service: ObjectKey?, _ outcome: Outcome, at now: Instant) {
        inFlightCount -= 1
        guard isActive else { return }
        switch outcome {
        case .done, .conflict, .notFound: break
        case .forbidden, .rejected, .busy, .unanswered:
            if let service { queue.append(service) } else { pools = [:] }
            dueAt = now.advanced(by: Self.retryDelay)
        }
    }
}

extension ServiceAnnouncement {
    /// A status in `namespace` that says that `node` announces `service`. Its name is derived from both, so that it is
    /// never created twice.
    init(_ kind: Kind, in namespace: String, of service: ObjectKey, by node: String, places: Set<String>) {
        let digest = SHA256.digest("\(service)@\(node)".utf8).prefix(8)
        let digits = digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        let key = ObjectKey(namespace: namespace, name: (kind == .serviceL2Status ? "l2-" : "bgp-") + digits)
        self.init(kind: kind, metadata: ObjectMeta(key: key), service: service, node: node, places: places.sorted())
    }
}
