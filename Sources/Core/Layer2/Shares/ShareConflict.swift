import Wire

/// Another host claims a shared address, which draws all clients away from their share nodes.
struct ShareConflict {
    /// The shortest time between two corrections.
    private static let correctionInterval = Duration.seconds(1)
    /// After this many claims the share ends. A takeover by a load balancer sends five.
    private static let claimLimit = 8
    /// How long after its last claim the host is forgotten, and how long if it has ended the share.
    private static let (expiryTime, persistentExpiryTime) = (Duration.seconds(90), Duration.seconds(600))

    private(set) var macAddress = MACAddress.zero
    private var claimCount = 0
    private var claimedAt = Instant.zero
    private var correctedAt: Instant?

    /// Whether corrections are in vain.
    var isPersistent: Bool { claimCount >= Self.claimLimit }

    /// Records a claim. Corrections cannot help against a host that replies to requests (`isReplying`).
    mutating func recordClaim(by mac: MACAddress, isReplying: Bool, at now: Instant) {
        macAddress = mac
        claimCount = isReplying ? Self.claimLimit : claimCount + 1
        claimedAt = now
    }

    /// Claims are reported once a second at most, so the last correction comes a second after the last report.
    var correctionDue: Instant? {
        guard !isPersistent else { return nil }
        guard let correctedAt else { return claimedAt }
        return correctedAt < claimedAt.advanced(by: Self.correctionInterval)
            ? correctedAt.advanced(by: Self.correctionInterval) : nil
    }

    /// Returns whether to announce the share nodes to the clients again now, and records that as done.
    mutating func popReannouncementIfDue(at now: Instant) -> Bool {
        guard let due = correctionDue, due <= now else { return false }
        correctedAt = now
        return true
    }

    var expiresAt: Instant { claimedAt.advanced(by: isPersistent ? Self.persistentExpiryTime : Self.expiryTime) }
}
