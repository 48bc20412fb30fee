internal import Wire

/// The exchanges of the whole state that this node has begun.
struct Exchanges {
    /// Why the state is exchanged.
    enum Purpose: Hashable {
        /// To join the group of the member at this address.
        case join(SocketAddress)
        /// To repair what gossip has missed.
        case repair
        /// To reunite with a dead member that has shown signs of life.
        case reunion(String)

        var isJoin: Bool { if case .join = self { true } else { false } }
    }

    private var byID: [Int: (purpose: Purpose, deadline: Instant)] = [:]

    /// How many more may begin.
    var room: Int { Capacity.exchanges - byID.count }

    var isRepairing: Bool { byID.values.contains { $0.purpose == .repair } }

    var nextDeadline: Instant? { byID.values.map(\.deadline).min() }

    mutating func begin(_ purpose: Purpose, id: Int, until deadline: Instant) {
        byID[id] = (purpose, deadline)
    }

    /// Ends the exchange. Returns its purpose.
    mutating func end(_ id: Int) -> Purpose? {
        byID.removeValue(forKey: id)?.purpose
    }

    /// Removes and returns the exchanges whose end the shell has never reported.
    mutating func drainExpired(at now: Instant) -> [Purpose] {
        guard !byID.isEmpty else { return [] }
        let expired = byID.filter { $0.value.deadline <= now }.sorted { $0.key < $1.key }
        for (id, _) in expired { byID[id] = nil }
        return expired.map(\.value.purpose)
    }
}
