import KubeWatch
import Wire

/// The Secret with the gossip's key. The leader creates it if it is missing, as MetalLB's controller does.
struct GossipSecret {
    /// How long to wait after the Secret was deleted: somebody may be about to put another in its place.
    private static let recreateDelay = Duration.seconds(10)
    private static let retryPeriod = Duration.seconds(10)

    private let key: ObjectKey?
    private var exists = false
    private var isWriting = false
    /// When to create the Secret; nil while it exists, or is not known to be missing.
    private var dueAt: Instant?

    /// `key` names the Secret to create if it is missing. With nil, lbd creates none.
    init(_ key: ObjectKey?) { self.key = key }

    mutating func markPresent() {
        exists = true
        dueAt = nil
    }

    mutating func scheduleRecreation(at now: Instant) {
        exists = false
        dueAt = now.advanced(by: Self.recreateDelay)
    }

    /// Call this once the list has shown whether the Secret exists.
    mutating func scheduleCreationIfMissing(at now: Instant) {
        if !exists, dueAt == nil { dueAt = now }
    }

    /// Creates the Secret if that is due. Call it only on the node that holds the leader's Lease.
    mutating func createIfDue(through outbox: inout Outbox, in turn: inout Turn) {
        guard let key, let dueAt, dueAt <= turn.now, !isWriting else { return }
        isWriting = true
        self.dueAt = turn.now.advanced(by: Self.retryPeriod)
        outbox.requestSecretCreation(key, in: &turn)
    }

    /// Schedules a retry, whatever the outcome, unless the watch has shown the Secret.
    mutating func endWriteAndScheduleRetry(at now: Instant) {
        isWriting = false
        if !exists { dueAt = now.advanced(by: Self.retryPeriod) }
    }

    var nextDeadline: Instant? { isWriting ? nil : dueAt }
}
