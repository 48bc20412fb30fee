import Wire

/// The network faults that are in the journal already, so that each is logged once while it lasts.
package struct ReportedFaults: Sendable {
    private static let limit = 1_024
    /// Nothing shows the end of a `Fault.conflict`. It counts as over once it has not been seen for this long.
    private static let conflictLifetime = Duration.seconds(3_600)

    /// A fault, identified by its text.
    package enum Fault: Hashable, Sendable { case pool(String), leftover(IPAddress, String), conflict(String) }

    private var lastSeenAt: [Fault: Instant] = [:]

    /// None so far.
    package init() {}

    /// Records that `fault` is seen. Returns whether to log it: it is new, and there are not too many.
    package mutating func recordAndCheckIfNew(_ fault: Fault, at now: Instant) -> Bool {
        (lastSeenAt.count < Self.limit || lastSeenAt[fault] != nil) && lastSeenAt.updateValue(now, forKey: fault) == nil
    }

    /// Forgets the faults that are over, so that they are logged again if they return.
    package mutating func removeAll(where isOver: (Fault) -> Bool) {
        lastSeenAt = lastSeenAt.filter { !isOver($0.key) }
    }

    /// Forgets the conflicts that have not been seen for long.
    package mutating func expireConflicts(at now: Instant) {
        lastSeenAt = lastSeenAt.filter {
            if case .conflict = $0 { $1.duration(to: now) < Self.conflictLifetime } else { true }
        }
    }
}
