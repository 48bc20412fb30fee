import Wire

/// Notices to the nodes that have taken addresses over from this one. Clients may have cached this node's MAC address
/// last, so the new owner announces the addresses again. A datagram may be lost, so a notice is sent until the owner
/// replies with its own records, or `attemptLimit` times.
struct ReleaseNotices {
    /// How long to wait for a reply: more than a round trip on a busy network.
    private static let retryPeriod = Duration.milliseconds(200)
    private static let attemptLimit = 3

    private struct Notice {
        var record: OwnerRecord
        var attemptCount = 0
        var dueAt: Instant
    }

    private var byOwner: [String: [IPAddress: Notice]] = [:]
    /// None is due before this.
    private(set) var nextDeadline: Instant?

    /// Queues notices for `owner`, which has taken the addresses of `records`. These are the records that this node had
    /// until then.
    mutating func enqueue(_ records: OwnerRecords.Entries, forNewOwner owner: String, at now: Instant) {
        for (address, record) in records { byOwner[owner, default: [:]][address] = Notice(record: record, dueAt: now) }
        nextDeadline = now
    }

    /// Removes the notices that the owner `name` has acknowledged by sending `records`.
    mutating func removeAcknowledged(by name: String, records: OwnerRecords.Entries) {
        for (address, _) in records { byOwner[name]?[address] = nil }
    }

    /// The notices to send now, ordered by the owners' names. Each stays queued until its last attempt.
    mutating func collectDueAndScheduleRetries(at now: Instant) -> [(owner: String, records: OwnerRecords.Entries)] {
        guard let first = nextDeadline, first <= now else { return [] }
        var due: [String: OwnerRecords.Entries] = [:]
        for (owner, notices) in byOwner {
            for (address, var notice) in notices where notice.dueAt <= now {
                due[owner, default: []].append((address, notice.record))
                notice.attemptCount += 1
                notice.dueAt = now.advanced(by: Self.retryPeriod)
                byOwner[owner]?[address] = notice.attemptCount < Self.attemptLimit ? notice : nil
            }
        }
        byOwner = byOwner.filter { !$0.value.isEmpty }
        nextDeadline = byOwner.values.joined().lazy.map(\.value.dueAt).min()
        return due.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}
