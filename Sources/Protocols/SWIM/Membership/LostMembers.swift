internal import Wire

/// The members that died without a farewell. They are pinged for an hour. On any sign of life the whole state is
/// exchanged with them, so that a healed split is seen at once and not only when another member joins. memberlist
/// forgets such members after half a minute; its members see no more of this than a ping and an exchange.
struct LostMembers {
    /// How long a dead member is pinged.
    private static let pingDuration = Duration.seconds(3_600)

    private struct Lost {
        let address: SocketAddress
        let since: Instant
        var sequence: UInt32?
        var backoff = Backoff(first: .seconds(1), longest: Seeds.longestWait)
        /// The earliest time of the next exchange.
        var pausedUntil: Instant
        var hasShownLife = false
        var isUnderWay = false
    }

    /// A ping to one of them.
    struct Target {
        let name: String
        let address: SocketAddress
        let sequence: UInt32
    }

    private var byName: [String: Lost] = [:]
    /// The name that was pinged last. The next round goes on after it.
    private var last = ""

    var isEmpty: Bool { byName.isEmpty }

    mutating func insert(_ member: Member, at now: Instant) {
        if byName.count >= Capacity.lost,
            let oldest = byName.min(by: { ($0.value.since, $0.key) < ($1.value.since, $1.key) })
        {
            byName[oldest.key] = nil
        }
        byName[member.name] = Lost(address: member.address, since: now, pausedUntil: now)
    }

    /// Removes a member that is back, and any other lost member with the same address.
    mutating func remove(_ name: String, at address: SocketAddress) {
        guard !byName.isEmpty else { return }
        byName[name] = nil
        byName = byName.filter { $0.value.address != address }
    }

    // MARK: Pings

    /// The pings of this probe interval. `sequence` is the number of the last ping that this node sent to any member.
    mutating func ping(at now: Instant, sequence: inout UInt32) -> [Target] {
        guard !byName.isEmpty else { return [] }
        byName = byName.filter { $0.value.since.duration(to: now) < Self.pingDuration }
        let names = byName.keys.sorted()
        let turn = names.filter { $0 > last } + names.filter { $0 <= last }
        return turn.prefix(Capacity.lostPings).compactMap { name in
            guard let address = byName[name]?.address else { return nil }
            sequence &+= 1
            byName[name]?.sequence = sequence
            last = name
            return Target(name: name, address: address, sequence: sequence)
        }
    }

    /// Handles the reply to a ping. Returns false if no ping had this number.
    mutating func answered(_ sequence: UInt32) -> Bool {
        guard let name = byName.first(where: { $0.value.sequence == sequence })?.key else { return false }
        byName[name]?.hasShownLife = true
        return true
    }

    /// Counts a datagram from `address` as a sign of life.
    mutating func heard(from address: SocketAddress) {
        guard !byName.isEmpty else { return }
        for (name, lost) in byName where lost.address == address { byName[name]?.hasShownLife = true }
    }

    // MARK: Exchanges

    /// When the next exchange may begin.
    var nextDeadline: Instant? {
        guard !byName.isEmpty else { return nil }
        return byName.values.filter { $0.hasShownLife && !$0.isUnderWay }.map(\.pausedUntil).min()
    }

    /// Up to `count` members that have shown signs of life and may be asked now. Their exchanges then count as under
    /// way.
    mutating func drainDue(_ count: Int, at now: Instant) -> [(name: String, address: SocketAddress)] {
        guard let nextDeadline, nextDeadline <= now else { return [] }
        let due = byName.filter { $0.value.hasShownLife && !$0.value.isUnderWay && $0.value.pausedUntil <= now }
        return due.sorted { $0.key < $1.key }.prefix(count).map { name, lost in
            byName[name]?.isUnderWay = true
            return (name, lost.address)
        }
    }

    /// The exchange with the member has ended. If the member is still dead, the next exchange has to wait.
    mutating func finished(_ name: String, at now: Instant, using rng: inout PRNG) {
        guard var lost = byName[name] else { return }
        lost.isUnderWay = false
        lost.hasShownLife = false
        lost.pausedUntil = now.advanced(by: rng.jittered(lost.backoff.next(), by: 0.2))
        byName[name] = lost
    }
}
