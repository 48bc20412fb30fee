internal import Wire

/// One round of probes for an overdue node: it is probed directly, and other nodes are asked if they still reach it.
struct ProbeRound: Hashable {
    let number: UInt32
    /// The number of the first round for the same outage. On a slow link, a reply to it may come late.
    let firstNumber: UInt32
    /// How many nodes have replied that they have not heard from it either.
    var confirmationCount = 0
    /// Whether any node was asked besides the overdue one.
    let hasIndirectProbers: Bool
    /// When the replies must have arrived.
    let deadline: Instant
    /// When the direct probe is repeated, latest first.
    var directProbesAt: [Instant]

    /// Whether `number` is that of a round for this outage.
    func includesProbeNumber(_ number: UInt32) -> Bool { number &- firstNumber <= self.number &- firstNumber }

    /// When the next direct probe is due, or else the round ends.
    var nextDeadline: Instant { directProbesAt.last ?? deadline }
}
