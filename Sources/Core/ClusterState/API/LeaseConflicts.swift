import KubeWatch

/// Counts the writes to Leases that end in a conflict, one after the other. If there are too many, the watch does not
/// show what the server has, so the Leases are listed anew.
struct LeaseConflicts {
    /// How many conflicts are too many: more than a race for the leader's Lease, and a watch that lags, bring about.
    private static let limit = 3

    private var count = 0

    /// Notes how a write to a Lease has ended.
    mutating func note(_ outcome: Outcome, through outbox: inout Outbox, in turn: inout Turn) {
        count = outcome == .conflict ? count + 1 : 0
        guard count == Self.limit else { return }
        count = 0
        outbox.send(.relist(.lease), for: .leaseList, in: &turn)
    }
}
