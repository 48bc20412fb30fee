import Model
import Wire

/// What a node's Lease proves while the gossip does not reach its daemon.
struct LeaseVerdict {
    /// How late the last renewal of a daemon that has died may arrive.
    private static let renewalDelay = Duration.seconds(3)
    /// How long the gossip may take to find a daemon after that has renewed its Lease.
    private static let gossipJoinTimeout = Duration.seconds(3)
    /// How long a daemon may take to get the gossip's port after a speaker of MetalLB has closed it.
    private static let portRetryInterval = Duration.seconds(3)

    /// `joining` or `blocked` while the Lease shows that the daemon runs; otherwise nil.
    private(set) var daemon: HostState.Daemon?
    /// When `joining` turns into `blocked`.
    private(set) var nextDeadline: Instant?

    /// Updates `daemon`. `hasReadyPeers` says whether the gossip reaches another daemon that announces.
    mutating func update(
        _ evidence: NodeEvidence, _ probe: HostProbe, _ partition: Partition?, hasReadyPeers: Bool, at now: Instant
    ) {
        let wasBlocked = daemon == .blocked
        (daemon, nextDeadline) = (nil, nil)
        guard evidence.leaseAttributes != nil,
            evidence.status == .unknown || Self.isRenewedAfterFailure(evidence, probe, partition)
        else { return }
        guard !evidence.hasRepliedDirectly, let seenAt = evidence.leaseRenewalSeenAt else {
            // Without a renewal, the Lease may be left from a daemon that has died.
            if evidence.hasRepliedDirectly || !hasReadyPeers { daemon = .joining }
            return
        }
        let portDue = evidence.speakerLeftAt?.advanced(by: Self.portRetryInterval)
        let due = max(seenAt, portDue ?? seenAt).advanced(by: Self.gossipJoinTimeout)
        if wasBlocked || due <= now {
            daemon = .blocked
        } else {
            nextDeadline = due
            // In place of a speaker, it announces nothing until it has got the port.
            if portDue == nil || !hasReadyPeers { daemon = .joining }
        }
    }

    /// Whether the Lease was renewed after all evidence against the daemon. A process that has left never returns.
    private static func isRenewedAfterFailure(_ evidence: NodeEvidence, _ probe: HostProbe, _ partition: Partition?)
        -> Bool
    {
        let hasSuccessor = evidence.leaseProcess == nil || evidence.leaseProcess != evidence.process
        guard evidence.status == .dead || evidence.status == .left && hasSuccessor,
            let renewedAt = evidence.leaseRenewedAt
        else { return false }
        // Both reach the API server by another network, and the one without the gateway cannot serve the clients.
        if let partition, partition.lacksGateway || evidence.lacksGateway && partition.hasGateway { return false }
        let since = probe.reachability == .unreachable ? max(evidence.since, probe.failedAt) : evidence.since
        return since.advanced(by: renewalDelay) <= renewedAt
    }
}
