internal import Wire

/// The addresses that this node was told to join. Each is tried at once, and again after growing pauses as long as no
/// live member listens there. So a board that boots first finds the others when they come.
struct Seeds {
    /// The longest wait between tries. A peer that is not there gets one segment a minute.
    static let longestWait = Duration.seconds(60)

    private struct Seed {
        var backoff = Backoff(first: .seconds(1), longest: Seeds.longestWait)
        var due: Instant
        var isUnderWay = false
        /// When the last try ended.
        var endedAt: Instant?
    }

    /// The shortest pause between two tries, even if the address shows signs of life.
    private static let shortestPause = Duration.seconds(1)

    private var byAddress: [SocketAddress: Seed] = [:]

    /// Replaces the addresses. Those that are new are tried at once.
    mutating func replace(with addresses: [SocketAddress], at now: Instant) {
        let old = byAddress
        byAddress = [:]
        for address in addresses where byAddress.count < Capacity.seeds {
            byAddress[address] = old[address] ?? Seed(due: now)
        }
    }

    /// Counts a datagram from `address`, where no member listens, as a sign of life.
    mutating func heard(from address: SocketAddress, at now: Instant) {
        guard let seed = byAddress[address], !seed.isUnderWay else { return }
        let earliest = seed.endedAt?.advanced(by: Self.shortestPause) ?? now
        byAddress[address]?.due = min(seed.due, max(now, earliest))
        byAddress[address]?.backoff.reset()
    }

    var nextDeadline: Instant? { byAddress.values.lazy.filter { !$0.isUnderWay }.map(\.due).min() }

    /// Up to `count` addresses that are due. They then count as under way. Those where a live member listens are put
    /// off.
    mutating func drainDue(
        _ count: Int, at now: Instant, using rng: inout PRNG, isMember: (SocketAddress) -> Bool
    ) -> [SocketAddress] {
        var taken: [SocketAddress] = []
        guard let nextDeadline, nextDeadline <= now else { return [] }
        for (address, seed) in byAddress.sorted(by: { ($0.value.due, $0.key) < ($1.value.due, $1.key) }) {
            guard taken.count < count, seed.due <= now else { break }
            guard !seed.isUnderWay else { continue }
            if isMember(address) {
                byAddress[address]?.backoff.reset()
                byAddress[address]?.due = now.advanced(by: rng.jittered(Self.longestWait, by: 0.2))
            } else {
                byAddress[address]?.isUnderWay = true
                taken.append(address)
            }
        }
        return taken
    }

    /// The exchange with the address has ended.
    mutating func finished(_ address: SocketAddress, hasAnswered: Bool, at now: Instant, using rng: inout PRNG) {
        guard var seed = byAddress[address] else { return }
        seed.isUnderWay = false
        seed.endedAt = now
        if hasAnswered { seed.backoff.reset() }
        let wait = hasAnswered ? Self.longestWait : seed.backoff.next()
        seed.due = now.advanced(by: rng.jittered(wait, by: 0.2))
        byAddress[address] = seed
    }
}
