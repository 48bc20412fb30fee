import ClusterState
import Wire

/// Another host claims a shared address, which draws all clients away from their share nodes.
struct Intrusion {
    /// The shortest time between two corrections.
    private static let period = Duration.seconds(1)
    /// After this many claims the share ends. A takeover by a load balancer sends five.
    private static let claimLimit = 8
    /// How long after its last claim the host is forgotten, and how long if it has ended the share.
    private static let (calm, longCalm) = (Duration.seconds(90), Duration.seconds(600))

    private(set) var station = MACAddress.zero
    private var claimCount = 0
    private var claimedAt = Instant.zero
    private var correctedAt: Instant?

    /// Whether corrections are in vain.
    var persists: Bool { claimCount >= Self.claimLimit }

    /// Records a claim. Corrections cannot help against a host that replies to requests (`isAnswering`).
    mutating func note(_ mac: MACAddress, isAnswering: Bool, at now: Instant) {
        self.station = mac
        claimCount = isAnswering ? Self.claimLimit : claimCount + 1
        claimedAt = now
    }

    /// Claims are reported once a second at most, so the last correction comes a second after the last report.
    var correctionDue: Instant? {
        guard !persists else { return nil }
        guard let correctedAt else { return claimedAt }
        return correctedAt < claimedAt.advanced(by: Self.period) ? correctedAt.advanced(by: Self.period) : nil
    }

    /// Returns whether to announce the share nodes to the clients again now, and records that as done.
    mutating func correct(at now: Instant) -> Bool {
        guard let due = correctionDue, due <= now else { return false }
        correctedAt = now
        return true
    }

    var endsAt: Instant { claimedAt.advanced(by: persists ? Self.longCalm : Self.calm) }
}
