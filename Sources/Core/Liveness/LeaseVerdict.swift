import Model
import Wire

/// What a node's Lease proves while the gossip does not reach its daemon.
struct LeaseVerdict {
    /// How late the last renewal of a daemon that has died may arrive.
    private static let renewalDelay = Duration.seconds(3)
    /// How long the gossip may take to find a daemon after that has renewed its Lease.
    private static let gossipJoinTimeout = Duration.seconds(3)
    /// How long the host of a daemon that the gossip has never reached may be unreachable. Such nodes cannot hand
    /// addresses over, so a link that renegotiates should move nothing.
    private static let outageLimit = Duration.milliseconds(2_700)

    /// `joining` or `blocked` while the Lease shows that the daemon runs, and `silent` if the probe overrules it.
    /// Otherwise nil.
    private(set) var daemon: HostState.Daemon?
    /// When `joining` turns into `blocked`.
    private var blockedAt: Instant?
    /// When the present outage of the host will have lasted too long.
    private var overruledAt: Instant?
    /// When the outage began that has. Only a later renewal revives the daemon, since the host may have rebooted.
    private var failedAt: Instant?
    /// A host that is back before then cannot have rebooted, so its daemon is revived at once. Otherwise two nodes
    /// would announce until the next renewal, and by then the replacement may have reset the owner's connections.
    private var earliestRebootAt = Instant.zero

    var nextDeadline: Instant? { [blockedAt, overruledAt].compactMap { $0 }.min() }

    /// Updates `daemon`. `hasReadyPeers` says whether the gossip reaches another daemon that announces, and
    /// `isConnected` whether something shows that this node's own link works.
    mutating func update(
        _ evidence: NodeEvidence, _ probe: HostProbe, _ partition: Partition?, hasReadyPeers: Bool, isConnected: Bool,
        at now: Instant
    ) {
        let wasBlocked = daemon == .blocked
        updateOutage(evidence, probe, partition, isConnected: isConnected, at: now)
        (daemon, blockedAt) = (failedAt == nil ? nil : .silent, nil)
        guard failedAt == nil, evidence.leaseAttributes != nil,
            evidence.status == .unknown || Self.isRenewedAfterFailure(evidence, probe, partition)
        else { return }
        guard !evidence.hasRepliedDirectly, let seenAt = evidence.leaseRenewalSeenAt else {
            // Without a renewal, the Lease may be left from a daemon that has died.
            if evidence.hasRepliedDirectly || !hasReadyPeers { daemon = .joining }
            return
        }
        let due = max(seenAt, evidence.speakerLeftAt ?? seenAt).advanced(by: Self.gossipJoinTimeout)
        if wasBlocked || due <= now {
            daemon = .blocked
        } else {
            blockedAt = due
            // In place of a speaker, it announces nothing until it has got the port.
            if evidence.speakerLeftAt == nil || !hasReadyPeers { daemon = .joining }
        }
    }

    /// Finds out whether the host of a daemon that is known by its Lease alone has been unreachable for too long.
    private mutating func updateOutage(
        _ evidence: NodeEvidence, _ probe: HostProbe, _ partition: Partition?, isConnected: Bool, at now: Instant
    ) {
        let isUnreachable = probe.reachability == .unreachable
        // It reaches the API server by another network, but not the clients.
        let isOffTheLAN = isUnreachable && evidence.lacksGateway && partition?.hasGateway == true
        func counts(_ failure: Instant) -> Bool {
            let isRenewed = evidence.leaseRenewedAt.map { failure.advanced(by: Self.renewalDelay) <= $0 } == true
            return evidence.isKnownByLeaseAlone && (!isRenewed || isOffTheLAN)
        }
        let isBackWithoutReboot = probe.reachability == .reachable && now < earliestRebootAt
        if isBackWithoutReboot || failedAt.map(counts) == false { failedAt = nil }
        // Behind a router, the firewall that drops the gossip drops the probe too.
        guard failedAt == nil, isUnreachable, isConnected, !probe.isStale, case .neighbour = probe.target,
            counts(probe.failedAt)
        else {
            overruledAt = nil
            return
        }
        let due = overruledAt ?? now.advanced(by: Self.outageLimit)
        (failedAt, overruledAt) = due <= now ? (probe.failedAt, nil) : (nil, due)
        earliestRebootAt = due.advanced(by: HostState.graceTime)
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
