import Wire

/// The time after a daemon's start in which it takes no address that it did not have: another node may own it.
struct StartupHold {
    /// How long the hold lasts if no daemon sends its owner records. By then the others have seen from its Lease that
    /// this one is alive, even if the gossip does not reach it.
    private static let timeout = Duration.seconds(12)
    /// How long to wait for daemons that this one has not seen yet, as after a restart of all nodes.
    private static let peerWaitTime = Duration.seconds(2)

    var begunAt: Instant?
    /// Whether another daemon has sent its owner records.
    var hasSyncReply = false
    private(set) var endedAt: Instant?

    var isOver: Bool { endedAt != nil }
    /// When it ends at the latest; nil unless it is under way.
    var deadline: Instant? { isOver ? nil : begunAt?.advanced(by: Self.timeout) }
    /// Until when other daemons may yet show up; nil unless it is under way.
    var peerWaitDeadline: Instant? { isOver ? nil : begunAt?.advanced(by: Self.peerWaitTime) }

    /// Ends the hold if this daemon `knowsEnough`, or on timeout. While it `expectsOthers`, they get `peerWaitTime` to
    /// show up. Returns whether it has ended just now.
    mutating func endIfReady(knowsEnough: Bool, expectsOthers: Bool, at now: Instant) -> Bool {
        guard let deadline, let peerWaitDeadline,
            deadline <= now || knowsEnough && (!expectsOthers || peerWaitDeadline <= now)
        else { return false }
        endedAt = now
        return true
    }
}
