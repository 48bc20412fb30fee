import Wire

/// Whether this node's view of the cluster is stale, and whether that is this node's own fault.
package struct ViewFreshness: Sendable {
    /// How long the watches may deliver nothing. Each node renews its Lease every 10 s.
    static let watchTimeout = Duration.seconds(15)
    /// How long another node has to be current while this one is not. When the control plane fails or returns, all
    /// nodes notice that within this time.
    static let outdatedTimeout = Duration.seconds(20)

    /// Whether the watches are alive and have delivered something lately.
    package private(set) var isCurrent = false
    /// Whether other nodes have kept up with the cluster while this one has not. That lasts until it is current again.
    package private(set) var isOutdated = false
    /// When the watches time out, or this node becomes outdated.
    private(set) var nextDeadline: Instant?

    /// Re-evaluates the view. `lastWatchEventAt` is nil if a watch is broken. `isOtherCurrent` says whether another
    /// live node reports its own view as current.
    mutating func reevaluateStaleness(lastWatchEventAt: Instant?, isOtherCurrent: () -> Bool, at now: Instant) {
        if let limit = lastWatchEventAt?.advanced(by: Self.watchTimeout), now < limit {
            (isCurrent, isOutdated, nextDeadline) = (true, false, limit)
            return
        }
        if isCurrent { (isCurrent, nextDeadline) = (false, nil) }
        guard !isOutdated else { return }
        nextDeadline = isOtherCurrent() ? nextDeadline ?? now.advanced(by: Self.outdatedTimeout) : nil
        isOutdated = nextDeadline.map { $0 <= now } ?? false
    }
}
