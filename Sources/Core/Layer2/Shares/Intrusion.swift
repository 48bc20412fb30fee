import ClusterState
import Wire

/// Another host says that it has a shared address, which takes all clients from their carriers.
struct Intrusion {
    /// The shortest time between two corrections.
    private static let period = Duration.seconds(1)
    /// With so many claims the share ends. A takeover by a load balancer has five.
    private static let claimLimit = 8
    /// How long the host must be quiet to be forgotten, and how long once it has ended the share.
    private static let (calm, longCalm) = (Duration.seconds(90), Duration.seconds(600))

    private(set) var station = MACAddress.zero
    private var claimCount = 0
    private var claimedAt = Instant.zero
    private var correctedAt: Instant?

    /// Whether corrections are in vain.
    var persists: Bool { claimCount >= Self.claimLimit }

    /// Notes a claim. A host that `isAnswering` questions cannot be put right.
    mutating func note(_ station: MACAddress, isAnswering: Bool, at now: Instant) {
        self.station = station
        claimCount = isAnswering ? Self.claimLimit : claimCount + 1
        claimedAt = now
    }

    /// Claims are reported once a second at most, so the last correction comes a second after the last report.
    var correctionDue: Instant? {
        guard !persists else { return nil }
        guard let correctedAt else { return claimedAt }
        return correctedAt < claimedAt.advanced(by: Self.period) ? correctedAt.advanced(by: Self.period) : nil
    }

    /// Whether the clients are to be told their carriers again now.
    mutating func correct(at now: Instant) -> Bool {
        guard let due = correctionDue, due <= now else { return false }
        correctedAt = now
        return true
    }

    var endsAt: Instant { claimedAt.advanced(by: persists ? Self.longCalm : Self.calm) }
}
