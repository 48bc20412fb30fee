internal import Wire

/// Another node, as its packets show it.
struct Peer: Hashable {
    /// How little a new gap counts in the mean deviation: one part in this many (RFC 6298).
    private static let weight: Int64 = 4
    /// How many mean deviations a beat may be late (RFC 6298).
    private static let deviations: Int64 = 4
    private static let longestGap = Duration.seconds(1)
    private static let shortestInterval = Duration.milliseconds(10)

    let instance: UInt64
    private(set) var counter: UInt64
    private(set) var beat: Beat?
    /// When it was heard last; later if another node has heard it since.
    var heardAt: Instant
    private var lastBeatAt: Instant?
    /// The mean deviation of the gaps between beats from the interval.
    private var deviation = Duration.zero
    /// Until when it may be silent, as it has announced.
    private var pausedUntil: Instant?
    /// When to ask again whether it is back. Set only if it was silent for too long and no other node had heard it.
    var searchAt: Instant?
    var inquiry: Inquiry?

    /// A node whose daemon is known to be there, but was not heard yet, or not lately. `former` is its last packet from
    /// before.
    init(instance: UInt64, former: Stranger?, at now: Instant) {
        self.instance = instance
        counter = former.map { $0.instance == instance ? $0.counter : 0 } ?? 0
        heardAt = now
    }

    init(_ packet: Packet, at now: Instant) {
        instance = packet.instance
        counter = packet.counter
        heardAt = now
        if case .beat(let beat) = packet.body { hear(beat, at: now) }
    }

    /// Notes a packet of the same daemon. Returns false if it is not newer than all before.
    mutating func hear(_ packet: Packet, at now: Instant) -> Bool {
        guard packet.counter > counter else { return false }
        counter = packet.counter
        if case .beat(let beat) = packet.body { hear(beat, at: now) }
        heardAt = max(heardAt, min(now, nextBeatAt ?? now))
        return true
    }

    /// When its next beat is due; nil if none is, or if it is being asked. Another packet stands in for that one beat,
    /// which it may have overtaken, and for no later one: only an inquiry tells the node that its multicast is lost.
    private var nextBeatAt: Instant? {
        guard let beat, beat.isRegular, inquiry == nil, !isSilent else { return nil }
        return lastBeatAt?.advanced(by: beat.interval)
    }

    private mutating func hear(_ new: Beat, at now: Instant) {
        // A gap in which the node was given up is a fault, not a property of the link.
        if let last = lastBeatAt, let beat, beat.isRegular, new.isRegular, !isSilent {
            let gap = last.duration(to: now) - beat.interval
            // So is the part of a gap beyond `longestGap`.
            let error = min(gap < .zero ? .zero - gap : gap, Self.longestGap)
            deviation += (error - deviation).scaled(1, over: Self.weight)
        }
        beat = new
        lastBeatAt = now
        let pauseMilliseconds = min(Int(new.pauseMilliseconds), 5_000)
        pausedUntil = pauseMilliseconds > 0 ? now.advanced(by: .milliseconds(pauseMilliseconds)) : nil
    }

    /// Whether it has sent no beat yet, and was not given up either.
    var isUnheard: Bool { beat == nil && !isSilent }

    /// Whether it answers for addresses, and is heard.
    var isAnswering: Bool { beat.map { $0.claimCount > 0 } ?? false && !isSilent }

    /// Whether its last beat said that it keeps sending without addresses.
    var isSteady: Bool { beat?.isSteady ?? false }

    /// Whether it has announced a restart.
    var isPaused: Bool { pausedUntil != nil }

    /// Whether it was silent for too long.
    var isSilent: Bool { searchAt != nil }

    /// When its silence has lasted too long; nil if it need not be heard. A node that has sent no beat yet must be
    /// heard if it `isOwner`, as others say.
    func deadline(_ timing: Timing, isOwner: @autoclosure () -> Bool) -> Instant? {
        guard isAnswering || !isSilent && (isSteady || beat == nil && isOwner()) else { return nil }
        let due = heardAt.advanced(by: limit(timing))
        return pausedUntil.map { max($0, due) } ?? due
    }

    /// How long it may be silent. Irregular beats make this longer.
    func limit(_ timing: Timing) -> Duration {
        let interval = max(beat?.interval ?? timing.interval, Self.shortestInterval)
        let regular = interval.scaled(timing.limitThousandths, over: 1_000)
        return min(max(regular, interval + deviation.scaled(Self.deviations)), timing.longestLimit)
    }

    /// Leaves the present gap between beats out of the mean deviation, because this node caused it.
    mutating func disregardGap() { lastBeatAt = nil }

    /// Gives it its full time again, because this node may have been unable to hear it.
    mutating func forgive(at now: Instant) {
        heardAt = now
        inquiry = nil
    }
}

extension Beat {
    fileprivate var interval: Duration { Duration(nanoseconds: Int64(intervalMilliseconds) * 1_000_000) }
    /// Whether another beat follows after the interval.
    fileprivate var isRegular: Bool { (claimCount > 0 || isSteady) && pauseMilliseconds == 0 }
}
