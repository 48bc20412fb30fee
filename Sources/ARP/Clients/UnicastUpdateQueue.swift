internal import Wire

/// The clients that are due a unicast update with an address's new MAC address: three rounds, unless they reply
/// earlier. First rounds precede all repeats, and go to the most recently seen clients first.
struct UnicastUpdateQueue {
    /// How many updates a client gets if it does not reply.
    static let rounds = 3
    /// How long between two rounds for a client.
    static let roundInterval = Duration.milliseconds(100)
    /// How many frames a round has: a request and a reply. One for IPv6 counts the same.
    static let framesPerRound = 2
    /// The delay of the first round, so that addresses that are taken together are all broadcast before it.
    static let delay = Duration.milliseconds(1)
    /// The most clients that wait for their first round: some of them may be forgotten by then.
    static let limit = 2 * ClientTable.limit

    /// A scheduled repeat for one client.
    private struct Repeat {
        var id: Client.ID
        var due: Instant
    }

    /// Each client that is not done, and how many rounds it has had.
    private var roundsSent: [Client.ID: Int] = [:]
    /// The clients that wait for their first round, most recently seen last.
    private var firstRound: [Client] = []
    private var areSorted = true
    /// When the first round begins.
    private var beginsAt = Instant.zero
    /// The clients that wait for another round, earliest first.
    private var repeats: ArraySlice<Repeat> = []
    /// 32 frames every 10 ms, so that 300 clients are updated within 0.2 s.
    private var peak = RateLimiter(framesPerSecond: 3200, burst: 64)
    /// After those, a tenth of a slow WiFi's air time: a short frame takes 0.2 ms of it.
    private var steady = RateLimiter(framesPerSecond: 500, burst: 640)

    /// Queues updates for `clients`. One that is already queued gets all rounds again. Updates that are not urgent come
    /// after all others.
    mutating func enqueue(_ clients: [Client], isUrgent: Bool = true, at now: Instant) {
        for var client in clients
        where firstRound.count < Self.limit && roundsSent.updateValue(0, forKey: client.id) == nil {
            if !isUrgent { client.heardAt = Instant(nanoseconds: .min) }
            if firstRound.isEmpty { beginsAt = now.advanced(by: Self.delay) }
            firstRound.append(client)
            areSorted = false
        }
    }

    /// Cancels the updates of a client that is up to date or no longer needs any.
    mutating func remove(_ id: Client.ID) { roundsSent[id] = nil }

    /// Returns the client to update now, and schedules its repeat; nil if none is due or the rate limit is reached.
    mutating func popDueClientAndQueueRepeat(at now: Instant) -> Client.ID? {
        if !areSorted { firstRound.sort { Client.isSeenMoreRecently($1, $0) } }
        areSorted = true
        while true {
            let isFirstRound = !firstRound.isEmpty && beginsAt <= now
            let turn = repeats.first.flatMap { $0.due <= now ? $0 : nil }
            guard let id = isFirstRound ? firstRound.last?.id : turn?.id else { return nil }
            let sent = roundsSent[id]
            guard sent == nil || consumeRateLimit(at: now) else { return nil }
            if isFirstRound { firstRound.removeLast() } else { repeats.removeFirst() }
            guard let sent else { continue }
            roundsSent[id] = sent + 1 < Self.rounds ? sent + 1 : nil
            if sent + 1 < Self.rounds { repeats.append(Repeat(id: id, due: now.advanced(by: Self.roundInterval))) }
            return id
        }
    }

    /// Counts the frames of a round against both rate limits. Returns false, and counts none, if either refuses.
    private mutating func consumeRateLimit(at now: Instant) -> Bool {
        var (peak, steady) = (peak, steady)
        guard peak.tryConsume(Self.framesPerRound, at: now), steady.tryConsume(Self.framesPerRound, at: now) else {
            return false
        }
        (self.peak, self.steady) = (peak, steady)
        return true
    }

    /// When `popDueClientAndQueueRepeat` will next return a client; nil if the queue is empty.
    func nextDeadline(at now: Instant) -> Instant? {
        [firstRound.isEmpty ? nil : beginsAt, repeats.first?.due].compactMap { $0 }.min().map { due in
            max(
                peak.earliestSendTime(Self.framesPerRound, due: due, at: now),
                steady.earliestSendTime(Self.framesPerRound, due: due, at: now))
        }
    }
}
