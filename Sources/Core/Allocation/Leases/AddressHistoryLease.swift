import KubeWatch
import Wire

/// Stores the address history in the Lease `lbd-bindings`, which nobody holds, so that it outlasts leaders and daemons.
/// The leader writes it, and only after a change: renewals would wear out the API server's disk.
struct AddressHistoryLease {
    /// How long changes wait for others to be written with them.
    private static let delay = Duration.seconds(2)
    /// The least time between two writes.
    private static let pause = Duration.seconds(10)
    /// The time between a failed write and the next one.
    private static let retryPause = Duration.seconds(60)
    /// How often the history ages.
    private static let ageing = Duration.seconds(3_600 * Int64(ageingHours))
    static let ageingHours = 6

    private let key: ObjectKey
    private var lease: Lease?
    private var isWriting = false
    private var agesAt = Instant.zero.advanced(by: ageing)
    /// When to compare the Lease with the history; nil while nothing has changed.
    private var changeDue: Instant?
    private var writableAt = Instant.zero

    init(_ settings: Settings) { key = ObjectKey(namespace: settings.leaseNamespace, name: Lease.historyName) }

    /// Whether `key` is that of this Lease.
    func matchesKey(_ key: ObjectKey) -> Bool { key == self.key }

    /// Stores the Lease as the watch shows it. Returns its text, if that has changed.
    mutating func cacheLeaseReturningChangedText(_ new: Lease) -> String? {
        if let lease, new.metadata.isOlder(than: lease.metadata) { return nil }
        defer { lease = new }
        return new.addresses == lease?.addresses ? nil : new.addresses
    }

    /// Handles the deletion of the Lease, which is how people clear the history.
    mutating func clearCacheAndCancelWrite() {
        lease = nil
        changeDue = nil
    }

    /// Schedules a write, since the history has changed.
    mutating func scheduleWrite(at now: Instant) {
        if changeDue == nil { changeDue = now.advanced(by: Self.delay) }
    }

    /// Whether the history is to age now. If so, the next time is scheduled.
    mutating func advanceAgeingTimerIfDue(at now: Instant) -> Bool {
        guard agesAt <= now else { return false }
        agesAt = now.advanced(by: Self.ageing)
        return true
    }

    /// Whether the leader is to write the history now.
    func isWriteDue(at now: Instant) -> Bool {
        !isWriting && writableAt <= now && changeDue.map { $0 <= now } ?? false
    }

    /// Writes `text`, unless the Lease says that already.
    mutating func writeIfChanged(_ text: String, through outbox: inout Outbox, in turn: inout Turn) {
        changeDue = nil
        guard text != lease?.addresses ?? "" else { return }
        isWriting = true
        writableAt = turn.now.advanced(by: Self.pause)
        var new = lease ?? Lease(metadata: ObjectMeta(key: key), durationSeconds: 1)
        new.addresses = text
        outbox.send(
            lease == nil ? .createLease(new) : .updateLease(new, acquiring: false), for: .addressHistory, in: &turn)
    }

    mutating func handleWriteResult(_ sent: Outbox.InFlightWrite, _ outcome: Outcome, at now: Instant) {
        isWriting = false
        guard case .done(let metadata) = outcome else {
            // The watch will show the newest version.
            writableAt = now.advanced(by: Self.retryPause)
            return scheduleWrite(at: now)
        }
        guard var written = sent.write?.lease, let metadata else { return }
        if let lease, metadata.isOlder(than: lease.metadata) { return }
        written.metadata = metadata
        lease = written
    }

    /// When `advanceAgeingTimerIfDue` or, for the leader, `isWriteDue` may become true.
    func nextDeadlines(isLeader: Bool) -> [Instant] {
        guard isLeader, !isWriting, let changeDue else { return [agesAt] }
        return [agesAt, max(changeDue, writableAt)]
    }
}
