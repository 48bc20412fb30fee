import Wire

/// An address about which this node talks to the router.
struct Duty {
    /// What the rounds depend on. Any change makes a new duty.
    struct Terms: Equatable {
        var wanted: [Forward]
        var isAnnounced: Bool
        /// The requests that the Lease covers.
        var recorded: [Forward: Entry.Scope] = [:]
        /// Whether a forward to another address may still have a wanted external port.
        var isBlocked = false
    }

    /// How long a renewal waits for the API server, before it goes by what was last known.
    static let serverTimeout = Duration.seconds(15)
    /// How old the last sign of life of the watches may be. The leader renews its Lease every 2 s.
    private static let freshness = Duration.seconds(5)

    let terms: Terms
    let since: Instant
    /// Since when each renewal has been granted by the same protocol.
    var steadySince: Instant
    /// nil while its round runs.
    var dueAt: Instant?
    var ranAt: Instant?
    /// Since when its rounds are due without being `isVerified`.
    var unverifiedSince: Instant?
    var backoff = Backoff(first: ForwardScheduler.shortestPause, longest: .seconds(30))

    /// When a round that waits for the API server goes ahead.
    var serverDeadline: Instant? { unverifiedSince?.advanced(by: Self.serverTimeout) }

    mutating func hasten(to instant: Instant) { dueAt = min(dueAt ?? instant, instant) }

    /// Whether the Services are known to have had their addresses after the record was written, and still have them as
    /// far as a live watch shows. Then no leader can have missed the record: see the Balancer's `ForwardedPorts`.
    func isVerified(in situation: Situation, at now: Instant) -> Bool {
        guard !terms.recorded.isEmpty else { return true }
        guard let listedAt = situation.listedAt, since <= listedAt else { return false }
        return max(listedAt, situation.confirmedAt ?? listedAt).duration(to: now) <= Self.freshness
    }
}
