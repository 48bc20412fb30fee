internal import Wire

/// The state of a monitored node, derived from its packets.
struct Peer: Hashable {
    /// How little a new gap counts in the mean deviation: one part in this many (RFC 6298).
    private static let weight: Int64 = 4
    /// How many mean deviations a heartbeat may be late (RFC 6298).
    private static let deviations: Int64 = 4
    private static let longestGapNanoseconds: Int64 = 1_000_000_000
    private static let shortestIntervalNanoseconds: Int64 = 10_000_000

    let instance: UInt64
    private(set) var counter: UInt64
    private(set) var lastHeartbeat: HeartbeatPayload?
    /// When its last packet arrived; later if another node has received one since.
    var lastSeenAt: Instant
    private var lastHeartbeatAt: Instant?
    /// The jitter: the mean deviation of the gaps between heartbeats from the interval.
    private var deviationNanoseconds: Int64 = 0
    /// The end of the pause that it has asked for.
    private var pausedUntil: Instant?
    /// When to probe whether it is back. Set only once it has been declared unreachable.
    var reprobeAt: Instant?
    var probeRound: ProbeRound?
    /// Whether its last heartbeat is known to have the digest of the addresses that it is believed to announce.
    var hasExpectedDigest = false

    /// A node whose daemon is known to run, but has sent nothing yet, or not lately. `former` is its last packet from
    /// before.
    init(instance: UInt64, former: UnknownSender?, at now: Instant) {
        self.instance = instance
        counter = former.map { $0.instance == instance ? $0.counter : 0 } ?? 0
        lastSeenAt = now
    }

    init(_ packet: Packet, at now: Instant) {
        instance = packet.instance
        counter = packet.counter
        lastSeenAt = now
        if case .beat(let payload) = packet.body { recordHeartbeat(payload, at: now) }
    }

    /// Records a packet of the same daemon. Returns false if it is not newer than all before.
    mutating func recordPacketIfNewer(_ packet: Packet, at now: Instant) -> Bool {
        guard packet.counter > counter else { return false }
        counter = packet.counter
        if case .beat(let payload) = packet.body { recordHeartbeat(payload, at: now) }
        lastSeenAt = max(lastSeenAt, min(now, nextHeartbeatAt ?? now))
        return true
    }

    /// Records a heartbeat of this daemon if it is newer than all before, has no news and ends no doubt. Returns whether
    /// it is such a one.
    mutating func recordIfRepeated(_ heartbeat: UnnamedHeartbeat, at now: Instant) -> Bool {
        guard heartbeat.instance == instance, heartbeat.counter > counter, heartbeat.payload == lastHeartbeat,
            hasExpectedDigest, case nil = probeRound, !isUnreachable
        else { return false }
        counter = heartbeat.counter
        recordHeartbeat(heartbeat.payload, at: now)
        lastSeenAt = max(lastSeenAt, now)
        return true
    }

    /// When its next heartbeat is due; nil if none is, or if it is being probed. Another packet stands in only for that
    /// one heartbeat, which it may have overtaken: only a probe shows the node that its multicast is lost.
    private var nextHeartbeatAt: Instant? {
        guard let lastHeartbeat, lastHeartbeat.isRegular, probeRound == nil, !isUnreachable else { return nil }
        return lastHeartbeatAt?.advanced(byNanoseconds: lastHeartbeat.intervalNanoseconds)
    }

    private mutating func recordHeartbeat(_ new: HeartbeatPayload, at now: Instant) {
        // A gap in which the node counted as unreachable is a fault, not a property of the link.
        if let last = lastHeartbeatAt, let lastHeartbeat, lastHeartbeat.isRegular, new.isRegular, !isUnreachable {
            let due = last.advanced(byNanoseconds: lastHeartbeat.intervalNanoseconds)
            // So is the part of a gap beyond the longest.
            let error = min(Int64(clamping: (now.nanoseconds &- due.nanoseconds).magnitude), Self.longestGapNanoseconds)
            deviationNanoseconds += (error - deviationNanoseconds) / Self.weight
        }
        lastHeartbeat = new
        lastHeartbeatAt = now
        let pauseMilliseconds = min(Int64(new.pauseMilliseconds), 5_000)
        pausedUntil = pauseMilliseconds > 0 ? now.advanced(byNanoseconds: pauseMilliseconds * 1_000_000) : nil
    }

    /// Whether it has sent no heartbeat yet, and was not declared unreachable either.
    var awaitsFirstHeartbeat: Bool { lastHeartbeat == nil && !isUnreachable }

    /// Whether it announces addresses, and is reachable.
    var isAnnouncing: Bool { lastHeartbeat.map { $0.claimCount > 0 } ?? false && !isUnreachable }

    /// Whether its last heartbeat said that it keeps sending without addresses.
    var isSteady: Bool { lastHeartbeat?.isSteady ?? false }

    /// Whether it has asked for a pause to restart.
    var isPaused: Bool { pausedUntil != nil }

    /// Whether it has been declared unreachable.
    var isUnreachable: Bool { reprobeAt != nil }

    /// When it becomes overdue; nil if no heartbeat is expected. A node that has sent none yet is expected to if it
    /// `isOwner`, as others say.
    func heartbeatDeadline(_ timing: Timing.Nanoseconds, isOwner: @autoclosure () -> Bool) -> Instant? {
        guard isAnnouncing || !isUnreachable && (isSteady || lastHeartbeat == nil && isOwner()) else { return nil }
        let due = lastSeenAt.advanced(byNanoseconds: heartbeatTimeoutNanoseconds(timing))
        return pausedUntil.map { max($0, due) } ?? due
    }

    /// How long its heartbeats may be missing. Jitter makes this longer.
    func heartbeatTimeout(_ timing: Timing) -> Duration {
        Duration(nanoseconds: heartbeatTimeoutNanoseconds(Timing.Nanoseconds(timing)))
    }

    private func heartbeatTimeoutNanoseconds(_ timing: Timing.Nanoseconds) -> Int64 {
        let interval = max(lastHeartbeat?.intervalNanoseconds ?? timing.interval, Self.shortestIntervalNanoseconds)
        let regular = interval / 1_000 * timing.limitThousandths
        return min(max(regular, interval + deviationNanoseconds * Self.deviations), timing.longestLimit)
    }

    /// Leaves the present gap between heartbeats out of the mean deviation, because this node caused it.
    mutating func excludeGapFromJitter() { lastHeartbeatAt = nil }

    /// Restarts the timeout and cancels the probes, because this node may have been unable to receive.
    mutating func restartTimeout(at now: Instant) {
        lastSeenAt = now
        probeRound = nil
    }
}

extension HeartbeatPayload {
    fileprivate var intervalNanoseconds: Int64 { Int64(intervalMilliseconds) * 1_000_000 }
    /// Whether another heartbeat follows after the interval.
    fileprivate var isRegular: Bool { (claimCount > 0 || isSteady) && pauseMilliseconds == 0 }
}
