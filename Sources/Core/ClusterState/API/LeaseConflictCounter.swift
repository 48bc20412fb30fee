import KubeWatch

/// Counts consecutive writes to Leases that end in a conflict. Too many mean that the watch is out of date, so the
/// Leases are listed again.
struct LeaseConflictCounter {
    /// More conflicts than a race for the leader's Lease and a lagging watch can cause.
    private static let limit = 3

    private var count = 0

    /// Counts the outcome of a write to a Lease, and lists the Leases again at the limit.
    mutating func countAndRelistAtLimit(_ outcome: Outcome, through outbox: inout Outbox, in turn: inout Turn) {
        count = outcome == .conflict ? count + 1 : 0
        guard count == Self.limit else { return }
        count = 0
        outbox.send(.relist(.lease), for: .leaseList, in: &turn)
    }
}
