import Wire

/// The handover at SIGTERM: this node gives up its Leases, so that the others take over at once, and keeps announcing
/// until they do.
package struct GracefulShutdown: Sendable {
    /// How long to wait for the API server and the gossip group to learn of the shutdown.
    static let handoverTimeout = Duration.seconds(2)
    /// How long the others may take to announce after this node's Lease is gone.
    static let takeoverGrace = Duration.milliseconds(50)
    /// How long MetalLB's speakers may take to announce after this node has left the gossip group.
    static let speakerGrace = Duration.milliseconds(300)
    /// How long to wait, in all, for the leader's Lease to be released.
    static let leaseReleaseTimeout = Duration.milliseconds(2_500)
    /// How long to stay while another node fetches connections. lbd(8) promises an end within 5 s.
    static let connectionTransferTimeout = Duration.milliseconds(4_500)
    /// How long the last messages get if the handover has used up `leaseReleaseTimeout`.
    static let endGrace = Duration.milliseconds(400)
    /// How long the others get to bypass this node's pods before the shutdown of its host goes on.
    static let shutdownGrace = Duration.milliseconds(500)

    let startedAt: Instant
    /// Whether the host is shutting down, not just the daemon.
    package internal(set) var isHostShutdown = false
    /// When this node's Lease was gone, or was given up on.
    var leftAt: Instant?
    /// When this node left the gossip group while it was still announcing.
    var gossipLeftAt: Instant?
    /// When the handover was complete, or was given up on.
    var handedOverAt: Instant?

    /// Records the progress of the handover, and returns whether it is over. If no other node would report that it has
    /// taken an address, the end of the grace period must do.
    package mutating func updateAndCheckHandoverIsOver(
        isLeaseGone: Bool, isSending: Bool, hasSuccessor: Bool, at now: Instant
    ) -> Bool {
        let isLate = startedAt.advanced(by: Self.handoverTimeout) <= now
        if leftAt == nil, isLeaseGone || isLate { leftAt = now }
        let waitsForTransfer = isSending && now < startedAt.advanced(by: Self.connectionTransferTimeout)
        let isOver = (isLate || !hasSuccessor) && !waitsForTransfer && stopAnnouncingAt <= now
        if isOver, handedOverAt == nil { handedOverAt = now }
        return isOver
    }

    /// Starts the time that MetalLB's speakers get to take over, unless it runs. Returns whether it is over.
    package mutating func startOrCheckMetalLBGrace(at now: Instant) -> Bool {
        let start = gossipLeftAt ?? now
        gossipLeftAt = start
        return start.advanced(by: Self.speakerGrace) <= now
    }

    /// When to stop announcing.
    var stopAnnouncingAt: Instant {
        (leftAt ?? startedAt.advanced(by: Self.handoverTimeout)).advanced(by: Self.takeoverGrace)
    }

    /// The earliest time to leave the gossip group.
    package var earliestEnd: Instant { startedAt.advanced(by: isHostShutdown ? Self.shutdownGrace : .zero) }

    /// When to end even if the last messages are still in flight.
    package var latestEnd: Instant {
        max(startedAt.advanced(by: Self.leaseReleaseTimeout), (handedOverAt ?? startedAt).advanced(by: Self.endGrace))
    }

    /// When there is something to do.
    var deadlines: [Instant] {
        [stopAnnouncingAt, earliestEnd, latestEnd]
            + [Self.handoverTimeout, Self.connectionTransferTimeout].map(startedAt.advanced(by:))
            + (gossipLeftAt.map { [$0.advanced(by: Self.speakerGrace)] } ?? [])
    }
}
