internal import Wire

/// The addresses claimed on one interface, and when each is announced next.
///
/// Due addresses wait in one of three lanes, each with its own rate limit, so that repeats and refreshes never delay an
/// address that has just been taken over.
struct AnnouncementQueue {
    /// How many frames a round for one address has: a gratuitous request and a gratuitous reply. An IPv6 address needs
    /// one unsolicited advertisement, but counts the same.
    static let framesPerRound = 2
    /// How many rounds announce a takeover: one at once, then 1.1, 2.2, 3.3 and 4.4 s after it, or later if the rate
    /// limit requires it.
    static let rounds = 5
    /// How long between two rounds for an address. Linux ignores a second change within 1 s (its sysctl
    /// neigh/*/locktime).
    static let roundInterval = Duration.milliseconds(1100)
    /// How many addresses can be announced at once, before the rate limit of their lane applies.
    static let burst = 64
    /// Refreshes leave together at this many instants of their interval, since each frame wakes all hosts of the
    /// network.
    static let refreshInstants = 60

    /// What an address is waiting for, the most urgent first.
    private enum Stage: Int, CaseIterable {
        /// Its first round.
        case first
        /// The rounds after the first.
        case repeats
        /// The refreshes after the last round, as long as this node has the address.
        case refreshes

        init(roundsSent: Int) {
            switch roundsSent {
            case 0: self = .first
            case ..<AnnouncementQueue.rounds: self = .repeats
            default: self = .refreshes
            }
        }

        /// 2500 frames a second are 1.7 % of a 100 Mbit/s link.
        var pacer: RateLimiter {
            let burst = AnnouncementQueue.burst * AnnouncementQueue.framesPerRound
            return switch self {
            case .first: RateLimiter(framesPerSecond: 2500, burst: burst)
            case .repeats: RateLimiter(framesPerSecond: 500, burst: burst)
            case .refreshes: RateLimiter(framesPerSecond: 50, burst: 50, quantum: .seconds(1))
            }
        }
    }

    /// A schedule with its own rate limit.
    private struct Lane {
        var schedule = DeadlineHeap()
        var pacer: RateLimiter
    }

    /// How many rounds each claimed address has had since it was taken.
    private var roundsSent: [IPAddress: Int] = [:]
    /// One for each stage, in the same order.
    private var lanes = Stage.allCases.map { Lane(pacer: $0.pacer) }

    private var counts: [AddressFamily: Int] = [:]

    /// Whether no address is claimed.
    var isEmpty: Bool { roundsSent.isEmpty }

    /// Whether an address of `family` is claimed.
    func contains(_ family: AddressFamily) -> Bool { counts[family] != nil }

    /// The addresses that are claimed, in no order.
    var addresses: some Sequence<IPAddress> { roundsSent.keys }

    /// Whether `address` is claimed.
    func contains(_ address: IPAddress) -> Bool { roundsSent[address] != nil }

    /// Whether `address` has had its first round and no other.
    func hasSentOnlyFirstRound(_ address: IPAddress) -> Bool { roundsSent[address] == 1 }

    /// Claims `address`: its first round is due. Claiming it again changes nothing.
    mutating func scheduleFirstRound(for address: IPAddress, at now: Instant) {
        guard !contains(address) else { return }
        roundsSent[address] = 0
        counts[address.family, default: 0] += 1
        lanes[laneIndex(afterRounds: 0)].schedule.insert(address, due: now)
    }

    /// Removes `address` and cancels its pending rounds.
    mutating func remove(_ address: IPAddress) {
        guard let sent = roundsSent.removeValue(forKey: address) else { return }
        let left = counts[address.family, default: 0] - 1
        counts[address.family] = left > 0 ? left : nil
        lanes[laneIndex(afterRounds: sent)].schedule.remove(address)
    }

    /// Makes the first round due for every claimed address, as if it had just been taken.
    mutating func restartAllRounds(at now: Instant) {
        // Addresses still awaiting their first round keep their place, or repeated calls would starve the last ones.
        for (address, sent) in roundsSent.filter({ $0.value > 0 }) {
            lanes[laneIndex(afterRounds: sent)].schedule.remove(address)
            roundsSent[address] = 0
            lanes[laneIndex(afterRounds: 0)].schedule.insert(address, due: now)
        }
    }

    /// Returns the addresses to announce now, within the rate limits, and schedules the next round of each. After the
    /// last round comes a refresh every `refreshInterval`, or none if that is zero.
    mutating func popDueAddresses(at now: Instant, refreshInterval: Duration, using rng: inout PRNG) -> [IPAddress] {
        var addresses: [IPAddress] = []
        for lane in lanes.indices {
            while let entry = lanes[lane].schedule.first, entry.due <= now,
                lanes[lane].pacer.tryConsume(Self.framesPerRound, at: now)
            {
                lanes[lane].schedule.remove(entry.address)
                addresses.append(entry.address)
                scheduleNextRound(entry.address, at: now, refreshInterval, &rng)
            }
        }
        return addresses
    }

    private mutating func scheduleNextRound(
        _ address: IPAddress, at now: Instant, _ refreshInterval: Duration, _ rng: inout PRNG
    ) {
        let sent = min(roundsSent[address, default: 0] + 1, Self.rounds + 1)
        roundsSent[address] = sent
        if sent < Self.rounds {
            lanes[laneIndex(afterRounds: sent)].schedule.insert(address, due: now.advanced(by: Self.roundInterval))
        } else if refreshInterval > .zero {
            // The first refresh falls anywhere in the interval, which spreads out addresses that were taken together.
            let isFirst = sent == Self.rounds
            let delay = isFirst ? rng.jittered(refreshInterval / 2, by: 1) : rng.jittered(refreshInterval, by: 0.1)
            let step = max(1, refreshInterval.nanoseconds / Int64(Self.refreshInstants))
            let due = now.advanced(by: delay).nanoseconds
            lanes[laneIndex(afterRounds: sent)].schedule.insert(
                address, due: Instant(nanoseconds: (due / step + 1) * step))
        }
    }

    /// When `popDueAddresses` will next return an address; nil if none is scheduled.
    func nextDeadline(at now: Instant) -> Instant? {
        lanes.compactMap { lane in
            lane.schedule.first.map { lane.pacer.earliestSendTime(Self.framesPerRound, due: $0.due, at: now) }
        }.min()
    }

    /// The lane of an address that has had `roundsSent` rounds.
    private func laneIndex(afterRounds roundsSent: Int) -> Int { Stage(roundsSent: roundsSent).rawValue }
}
