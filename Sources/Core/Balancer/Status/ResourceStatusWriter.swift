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
        case .upserted(.announcement(let status)):
            let id = Self.id(of: status)
            removeCachedStatus(id)
            known[status.service, default: [:]][id] = status
            services[id] = status.service
            enqueue(service: status.service, now: now)
        case .deleted(let kind, let key) where Kind.announcements.contains(kind):
            if let service = removeCachedStatus(ID(kind: kind, name: key.name)) { enqueue(service: service, now: now) }
        // All Services are compared with what is there now.
        case .synced(let kind) where Kind.announcements.contains(kind): deactivate()
        default: break
        }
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
    private mutating func activate(enqueuing services: some Sequence<ObjectKey>, at now: Instant) {
        isActive = true
        pools = [:]
        for key in services { queue.append(key) }
        for key in known.keys.sorted() { queue.append(key) }
        dueAt = now.advanced(by: Self.debounceTime)
    }

    private mutating func deactivate() {
        isActive = false
        queue.removeAll()
        dueAt = nil
    }

    /// Queues the Service `key` for a comparison, since its nodes may have changed.
    mutating func enqueue(service key: ObjectKey, now: Instant) {
        guard isActive else { return }
        queue.append(key)
        if dueAt == nil { dueAt = now.advanced(by: Self.debounceTime) }
    }

    /// When to compare and write next.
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
        guard let due = nextDeadline, due <= turn.now, outbox.statusCount == 0 else { return false }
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
            guard inFlightCount == 0 else { return }
            guard let key = queue.popFirst() else {
                dueAt = nil
                return
            }
            let wanted = reporter.wantedResourceStatuses(of: key).filter { kinds.contains($0.kind) }
            for write in neededWrites(for: wanted, insteadOf: known[key] ?? [:]) {
                send(write, for: key, through: &outbox, in: &turn)
            }
        }
    }

    /// Writes the first of `pools` whose status has changed. Returns whether there was one.
    private mutating func writeFirstChangedPool(
        _ pools: [(key: ObjectKey, status: PoolStatus)], through outbox: inout Outbox, in turn: inout Turn
    ) -> Bool {
        dueAt = turn.now.advanced(by: Self.interval)
        guard let (key, status) = pools.first(where: { self.pools[$0.key.name] != $0.status }) else { return false }
        self.pools[key.name] = status
        send(.poolStatus(key, status), for: nil, through: &outbox, in: &turn)
        return true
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
