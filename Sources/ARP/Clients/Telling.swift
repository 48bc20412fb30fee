internal import Wire

/// The clients that are yet to be told, each by itself, where an address is now: three times, unless they answer
/// earlier. The first round comes before all repeats, and in it the latest clients come first.
struct Telling {
    /// How often a client is told that does not answer.
    static let rounds = 3
    /// How long between two rounds for a client.
    static let roundInterval = Duration.milliseconds(100)
    /// How many frames a round has: a request and a reply. One for IPv6 counts the same.
    static let framesPerRound = 2
    /// How long the first round waits, so that the addresses that are taken together are announced to all before.
    static let delay = Duration.milliseconds(1)
    /// The most clients that wait for their first round: some of them may be forgotten by then.
    static let limit = 2 * Clients.limit

    /// A client that is told again.
    private struct Turn {
        var id: Client.ID
        var due: Instant
    }

    /// Each client that is not done, and how many rounds it has had.
    private var roundsSent: [Client.ID: Int] = [:]
    /// Those that wait for their first round, the latest client last.
    private var newcomers: [Client] = []
    private var areSorted = true
    /// When the first round begins.
    private var beginsAt = Instant.zero
    /// Those that wait for another round, in the order of their turns.
    private var repeats: ArraySlice<Turn> = []
    /// 32 frames every 10 ms, so that 300 clients are told within 0.2 s.
    private var peak = Pacer(framesPerSecond: 3200, burst: 64)
    /// After those, a tenth of a slow WiFi's air time: a short frame takes 0.2 ms of it.
    private var steady = Pacer(framesPerSecond: 500, burst: 640)

    /// These clients are to be told. One that is being told gets all rounds anew. Those that are not urgent come
    /// after all others.
    mutating func begin(_ clients: [Client], isUrgent: Bool = true, at now: Instant) {
        for var client in clients
        where newcomers.count < Self.limit && roundsSent.updateValue(0, forKey: client.id) == nil {
            if !isUrgent { client.heardAt = Instant(nanoseconds: .min) }
            if newcomers.isEmpty { beginsAt = now.advanced(by: Self.delay) }
            newcomers.append(client)
            areSorted = false
        }
    }

    /// This client knows it, or has nothing to know any more.
    mutating func end(_ id: Client.ID) {
        roundsSent[id] = nil
    }

    /// The client to tell now; nil if none is due, or the pace does not allow it yet.
    mutating func next(at now: Instant) -> Client.ID? {
        if !areSorted { newcomers.sort { Client.isLater($1, $0) } }
        areSorted = true
        while true {
            let isFirstRound = !newcomers.isEmpty && beginsAt <= now
            let turn = repeats.first.flatMap { $0.due <= now ? $0 : nil }
            guard let id = isFirstRound ? newcomers.last?.id : turn?.id else { return nil }
            let sent = roundsSent[id]
            guard sent == nil || takeRound(at: now) else { return nil }
            if isFirstRound { newcomers.removeLast() } else { repeats.removeFirst() }
            guard let sent else { continue }
            roundsSent[id] = sent + 1 < Self.rounds ? sent + 1 : nil
            if sent + 1 < Self.rounds { repeats.append(Turn(id: id, due: now.advanced(by: Self.roundInterval))) }
            return id
        }
    }

    /// Counts the frames of a round, if both paces allow them.
    private mutating func takeRound(at now: Instant) -> Bool {
        var (peak, steady) = (peak, steady)
        guard peak.spend(Self.framesPerRound, at: now), steady.spend(Self.framesPerRound, at: now) else { return false }
        (self.peak, self.steady) = (peak, steady)
        return true
    }

    /// When `next` will have a client to tell; nil if none waits.
    func wake(at now: Instant) -> Instant? {
        [newcomers.isEmpty ? nil : beginsAt, repeats.first?.due].compactMap { $0 }.min().map { due in
            max(
                peak.ready(Self.framesPerRound, due: due, at: now),
                steady.ready(Self.framesPerRound, due: due, at: now))
        }
    }
}
