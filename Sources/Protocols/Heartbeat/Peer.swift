internal import Wire

/// The state of a monitored node, derived from its packets.
struct Peer: Hashable {
    /// How little a new gap counts in the mean deviation: one part in this many (RFC 6298).
    private static let weight: Int64 = 4
    /// How many mean deviations a heartbeat may be late (RFC 6298).
    private static let deviations: Int64 = 4
    private static let longestGap = Duration.seconds(1)
    private static let shortestInterval = Duration.milliseconds(10)

    let instance: UInt64
    private(set) var counter: UInt64
    private(set) var lastHeartbeat: HeartbeatPayload?
    /// When its last packet arrived; later if another node has received one since.
    var lastSeenAt: Instant
    private var lastHeartbeatAt: Instant?
    /// The jitter: the mean deviation of the gaps between heartbeats from the interval.
    private var deviation = Duration.zero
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

    /// Whether a heartbeat with this `payload` has no news, and ends no doubt.
    func isUnchanged(by payload: HeartbeatPayload) -> Bool {
        payload == lastHeartbeat && hasExpectedDigest && probeRound == nil && !isUnreachable
    }

    /// When its next heartbeat is due; nil if none is, or if it is being probed. Another packet stands in only for that
    /// one heartbeat, which it may have overtaken: only a probe shows the node that its multicast is lost.
    private var nextHeartbeatAt: Instant? {
        guard let lastHeartbeat, lastHeartbeat.isRegular, probeRound == nil, !isUnreachable else { return nil }
        return lastHeartbeatAt?.advanced(by: lastHeartbeat.interval)
    }

    private mutating func recordHeartbeat(_ new: HeartbeatPayload, at now: Instant) {
        // A gap in which the node counted as unreachable is a fault, not a property of the link.
        if let last = lastHeartbeatAt, let lastHeartbeat, lastHeartbeat.isRegular, new.isRegular, !isUnreachable {
            let gap = last.duration(to: now) - lastHeartbeat.interval
            // So is the part of a gap beyond `longestGap`.
            let error = min(gap < .zero ? .zero - gap : gap, Self.longestGap)
            deviation += (error - deviation).scaled(1, over: Self.weight)
        }
        lastHeartbeat = new
        lastHeartbeatAt = now
        let pauseMilliseconds = min(Int(new.pauseMilliseconds), 5_000)
        pausedUntil = pauseMilliseconds > 0 ? now.advanced(by: .milliseconds(pauseMilliseconds)) : nil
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
    func heartbeatDeadline(_ timing: Timing, isOwner: @autoclosure () -> Bool) -> Instant? {
        guard isAnnouncing || !isUnreachable && (isSteady || lastHeartbeat == nil && isOwner()) else { return nil }
        let due = lastSeenAt.advanced(by: heartbeatTimeout(timing))
        return pausedUntil.map { max($0, due) } ?? due
    }

    /// How long its heartbeats may be missing. Jitter makes this longer.
    func heartbeatTimeout(_ timing: Timing) -> Duration {
        let interval = max(lastHeartbeat?.interval ?? timing.interval, Self.shortestInterval)
        let regular = interval.scaled(timing.limitThousandths, over: 1_000)
        return min(max(regular, interval + deviation.scaled(Self.deviations)), timing.longestLimit)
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
    fileprivate var interval: Duration { Duration(nanoseconds: Int64(intervalMilliseconds) * 1_000_000) }
    /// Whether another heartbeat follows after the interval.
    fileprivate var isRegular: Bool { (claimCount > 0 || isSteady) && pauseMilliseconds == 0 }
}
