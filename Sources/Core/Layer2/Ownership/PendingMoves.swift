import Wire

/// The moves of addresses that are not reported yet.
///
/// A node often learns of an address's new owner before it learns what became of the old one. So a move waits for a
/// moment, and its reason is determined again if none was known at first.
struct PendingMoves {
    private static let delay = Duration.seconds(1)

    /// A move that waits to be reported.
    struct Entry {
        var move: Move
        /// Whether its reason was known at once.
        var hasReason: Bool
        var due: Instant
    }

    private var waiting: [Entry] = []

    /// Queues `move`, merged with a waiting one that differs only in its addresses. Unless it `hasReason`, the reason
    /// in `move` is a placeholder.
    mutating func enqueue(_ move: Move, hasReason: Bool, at now: Instant) {
        let twin = waiting.firstIndex { other in
            (other.move.from, other.move.to, other.move.reason) == (move.from, move.to, move.reason)
                && other.hasReason == hasReason
        }
        guard let twin else {
            return waiting.append(Entry(move: move, hasReason: hasReason, due: now.advanced(by: Self.delay)))
        }
        waiting[twin].move.addresses += move.addresses
        waiting[twin].move.services += move.services
    }

    /// Removes and returns the moves that are due, in order.
    mutating func drainDue(at now: Instant) -> [Entry] {
        guard let due = waiting.first?.due, due <= now else { return [] }
        let ready = waiting.prefix { $0.due <= now }
        waiting.removeFirst(ready.count)
        return ready.map { one in
            var one = one
            // Once at the end: there may have been thousands, each with an event of its own.
            one.move.addresses = Set(one.move.addresses).sorted()
            one.move.services = Set(one.move.services).sorted()
            return one
        }
    }

    var nextDeadline: Instant? { waiting.first?.due }
}
