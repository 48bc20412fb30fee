import KubeWatch
import Wire

/// Why a request was sent, which decides the part of the Balancer that gets its outcome.
package enum RequestPurpose: Hashable, Sendable {
    /// The Lease `lbd-controller`.
    case controllerLease
    /// This node's own Lease.
    case nodeLease
    /// A quorum list of the Services.
    case serviceList
    /// A quorum list of the Leases.
    case leaseList
    /// A quorum list of the `ForwardedPorts`.
    case forwardedPortsList
    /// The status of a Service.
    case status(ObjectKey)
    /// The Lease `lbd-bindings`.
    case addressHistory
    /// One of the `FeatureLeases`.
    case featureLease
    /// The Secret of the gossip.
    case secret
    /// A Kubernetes Event.
    case event
    /// The list of a kind that is watched only on request.
    case firstList
    /// A ServiceL2Status or ServiceBGPStatus of this Service; nil for the status of an IPAddressPool.
    case resourceStatus(of: ObjectKey?)
}

/// The writes in flight. Nothing is queued: a write is decided only when it can be sent at once, so it is never out of
/// date.
package struct Outbox: Sendable {
    /// The most Service statuses in flight at once. Together with the Events there are at most 64 writes, besides at
    /// most one of each Lease and of the Secret, and a list of the Services and one of the Leases.
    package static let statusLimit = 48
    /// The most Kubernetes Events in flight at once.
    private static let eventLimit = 16
    /// The same while statuses are in flight: addresses come first, and the server's time is limited.
    private static let eventLimitBesideStatuses = 1

    /// A write that has been sent and has no outcome yet.
    package struct InFlightWrite: Sendable {
        package internal(set) var purpose: RequestPurpose
        /// Nil for a Secret, whose content this part of the daemon never sees.
        package internal(set) var write: Write?
        package internal(set) var sentAt: Instant
    }

    private var lastID: UInt64 = 0
    private var inFlight: [WriteID: InFlightWrite] = [:]
    package private(set) var statusCount = 0
    private var eventCount = 0
    package private(set) var isRelisting = false

    /// Whether one more Event may be sent.
    var hasRoomForEvent: Bool { eventCount < (statusCount > 0 ? Self.eventLimitBesideStatuses : Self.eventLimit) }

    /// The write of a Service's status that has been in flight for longest.
    package var oldestStatusWrite: (key: ObjectKey, sentAt: Instant)? {
        guard statusCount > 0 else { return nil }
        var oldest: (id: WriteID, key: ObjectKey, sentAt: Instant)?
        for (id, sent) in inFlight {
            guard case .status(let key) = sent.purpose, oldest.map({ id < $0.id }) ?? true else { continue }
            oldest = (id, key, sent.sentAt)
        }
        return oldest.map { ($0.key, $0.sentAt) }
    }

    /// Emits `write`, and tracks it as in flight until its outcome arrives.
    package mutating func send(_ write: Write, for purpose: RequestPurpose, in turn: inout Turn) {
        turn.emit(.write(addInFlightWrite(purpose, write, at: turn.now), write))
    }

    /// Asks for the Secret `key` to be created.
    mutating func requestSecretCreation(_ key: ObjectKey, in turn: inout Turn) {
        turn.emit(.createSecret(addInFlightWrite(.secret, nil, at: turn.now), key))
    }

    private mutating func addInFlightWrite(_ purpose: RequestPurpose, _ write: Write?, at now: Instant) -> WriteID {
        lastID += 1
        let id = WriteID(lastID)
        inFlight[id] = InFlightWrite(purpose: purpose, write: write, sentAt: now)
        adjustInFlightCount(for: purpose, by: 1)
        return id
    }

    /// What the write `id` is for; nil if it is not in flight.
    package func purpose(of id: WriteID) -> RequestPurpose? { inFlight[id]?.purpose }

    /// Removes and returns the write `id`, which has ended; nil if it was not in flight.
    mutating func removeInFlightWrite(_ id: WriteID) -> InFlightWrite? {
        guard let sent = inFlight.removeValue(forKey: id) else { return nil }
        adjustInFlightCount(for: sent.purpose, by: -1)
        return sent
    }

    private mutating func adjustInFlightCount(for purpose: RequestPurpose, by step: Int) {
        switch purpose {
        case .status: statusCount += step
        case .event: eventCount += step
        case .serviceList: isRelisting = step > 0
        case .controllerLease, .nodeLease, .leaseList, .forwardedPortsList, .addressHistory, .featureLease, .secret,
            .firstList, .resourceStatus:
            break
        }
    }
}

extension Outbox {
    /// The incremental counters that differ from a fresh count. Always empty.
    package var violations: [String] {
        let statuses = inFlight.values.count { if case .status = $0.purpose { true } else { false } }
        var violations: [String] = []
        if statuses != statusCount { violations.append("\(statusCount) statuses count as under way, not \(statuses)") }
        if statuses > Self.statusLimit { violations.append("\(statuses) statuses are under way") }
        if inFlight.values.count(where: { $0.purpose == .event }) != eventCount {
            violations.append("\(eventCount) Events count as under way")
        }
        return violations
    }
}

extension Outcome {
    /// Whether the write has succeeded.
    package var isDone: Bool {
        if case .done = self { true } else { false }
    }
}

extension Write {
    /// The Lease that the write creates or updates.
    package var lease: Lease? {
        switch self {
        case .createLease(let lease), .updateLease(let lease, _): lease
        default: nil
        }
    }
}
