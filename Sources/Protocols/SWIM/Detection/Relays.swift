internal import Wire

/// The pings that this node sends on behalf of other members.
struct Relays {
    struct Relay {
        /// The sequence number of the other member's `IndirectPing`.
        let sequence: UInt32
        let requester: SocketAddress
        let wantsNack: Bool
        let deadline: Instant
    }

    /// The relays by the sequence numbers of our own pings.
    private var bySequence: [UInt32: Relay] = [:]

    var isFull: Bool { bySequence.count >= Capacity.relays }

    var nextDeadline: Instant? { bySequence.values.map(\.deadline).min() }

    mutating func add(_ relay: Relay, sequence: UInt32) {
        bySequence[sequence] = relay
    }

    /// Removes and returns the relay whose ping was answered.
    mutating func pop(_ sequence: UInt32) -> Relay? {
        bySequence.removeValue(forKey: sequence)
    }

    /// Removes and returns the relays that got no answer in time, in the order in which they began.
    mutating func drainExpired(at now: Instant) -> [Relay] {
        guard !bySequence.isEmpty else { return [] }
        let expired = bySequence.filter { $0.value.deadline <= now }.sorted {
            ($0.value.deadline, $0.key) < ($1.value.deadline, $1.key)
        }
        for (sequence, _) in expired { bySequence[sequence] = nil }
        return expired.map(\.value)
    }

    mutating func removeAll() {
        bySequence = [:]
    }
}
