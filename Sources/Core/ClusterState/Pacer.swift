import Wire

/// Spreads work on thousands of items over several turns, so that the event loop sends heartbeats in between.
package struct Pacer: Sendable {
    /// How long only the timer continues the work. The event loop hands over dozens of other events at a time, and a
    /// batch for each would take too long.
    private static let pause = Duration.milliseconds(25)

    /// The most items in one turn.
    var limit: Int
    /// When to continue: as soon as the event loop has done what else is due.
    package private(set) var dueAt: Instant?
    private var pausedUntil = Instant.zero

    package init(limit: Int) { self.limit = limit }

    /// How many items this turn may handle.
    package func itemBudget(at now: Instant) -> Int { pausedUntil <= now ? limit : 0 }

    /// Ends a batch. If it `yields`, further items wait for the timer.
    package mutating func endBatch(pausing yields: Bool, at now: Instant) {
        dueAt = yields ? now.advanced(by: .milliseconds(1)) : nil
        if yields, pausedUntil <= now { pausedUntil = now.advanced(by: Self.pause) }
    }

    /// Ends the pause. Call this when the timer has fired.
    package mutating func resume() { pausedUntil = .zero }
}
