import ARP
import Model
import Wire

/// The state machine of one host: it combines the `NodeEvidence` about its daemon with the `HostProbe` of its kernel.
struct MonitoredHost {
    /// How long a shutdown is watched closely.
    private static let shutdownTime = Duration.seconds(300)

    var probe: HostProbe
    var grace = StalledOwnerGrace()
    var pods = PodCheck()
    private var lease = LeaseVerdict()
    private(set) var address = NodeAddress()
    private(set) var partition: Partition?
    private(set) var evidence = NodeEvidence()
    /// When a daemon declared dead that replies counts as blocked. Until then it may be back from a brief outage.
    private var blockedAt: Instant?
    private(set) var daemon = HostState.Daemon.absent

    init(_ probe: HostProbe) { self.probe = probe }

    var nextDeadline: Instant? {
        [
            probe.nextDeadline, grace.nextDeadline, lease.nextDeadline, pods.nextDeadline, partition?.forgottenAt,
            daemon == .stalled ? blockedAt : nil,
        ].compactMap { $0 }.min()
    }

    /// Whether the daemon's datagrams arrive. An unreachable host confirms that its heartbeats have stopped.
    var isHeard: Bool {
        evidence.status == .alive
            || evidence.status == .suspected && !(evidence.hasMissedHeartbeats && probe.reachability == .unreachable)
    }

    /// The host's state. `isIsolated` says whether this node reaches nobody.
    func state(isIsolated: Bool) -> HostState {
        let isCertain = probe.reachability != .unreachable || probe.isCertain && !isIsolated
        var state = HostState(daemon, probe.reachability, process: evidence.process, isCertain: isCertain)
        if pods.hasFailed { state.pods = .unresponsive }
        if let report, report.defect == .noPods { state.pods = report.hasLostPodRoutes ? .gone : .unresponsive }
        return state
    }

    /// What the daemon says about its node, while it can be heard.
    private var report: NodeAttributes? {
        isHeard ? evidence.attributes : daemon == .blocked ? evidence.leaseAttributes : nil
    }

    /// Why this node should probe the host's pods. The host's own verdict about them needs no probe.
    var podDoubt: PodCheck.Doubt? {
        guard probe.reachability == .reachable, report?.defect != .noPods else { return nil }
        if [.suspected, .stalled, .silent].contains(daemon) { return .silentDaemon }
        return report?.hasLostPodRoutes == true || report != nil && address.change != nil ? .reportedNetworkFault : nil
    }

    /// Continues the check of the pods on this host, whose node is `name`. Returns those to probe now.
    mutating func collectDuePodProbes(on name: String, _ routing: Routing, isAllowed: Bool, at now: Instant)
        -> [SocketAddress]
    {
        // A new address leaves the pod network of the other family intact.
        let (own, family) = (evidence.addresses, address.change?.new.family)
        let targets = {
            routing.podProbeTargets(on: name, excluding: own, mustAccept: true)
                .filter { family == nil || $0.address.family == family }
        }
        return pods.updateAndCollectProbes(doubt: isAllowed ? podDoubt : nil, pods: targets, at: now)
    }

    mutating func updateEvidence(_ new: NodeEvidence, in localNode: HostMonitor.LocalNode, at now: Instant) {
        let (old, wasPolling, hadTarget) = (evidence, probe.isPolling, probe.target != nil)
        var new = new
        address.update(
            localNode.firstOnLink(of: new.addresses), among: new.attributes?.prefixes ?? [],
            isWireless: new.attributes?.isWireless == true)
        if let change = address.change { new.addresses.insert(change.new, at: 0) }
        evidence = new
        updateProbeTarget(in: localNode, at: now)
        grace.startOrEndGracePeriod(for: new, after: old, in: localNode, at: now)
        blockedAt = new.isReplying ? blockedAt ?? now.advanced(by: HostState.heartbeatTime) : nil
        if (new.status, new.hasMissedHeartbeats, new.isShuttingDown)
            != (old.status, old.hasMissedHeartbeats, old.isShuttingDown)
        {
            if new.status == .alive, !new.isShuttingDown {
                probe.markDaemonAlive(at: now)
            } else {
                // Missed heartbeats say little on Wi-Fi, and heartbeats end before a shutdown does.
                let isSudden = new.hasMissedHeartbeats && new.attributes?.isWireless != true && !new.isShuttingDown
                probe.markDaemonLostAndScheduleProbe(isSudden: isSudden, at: now)
            }
        }
        if new.isShuttingDown, !old.isShuttingDown { probe.fastProbingUntil = now.advanced(by: Self.shutdownTime) }
        if wasPolling || !hadTarget { scheduleMACLearningProbe(in: localNode, at: now) }
    }

    /// Starts probes, because the daemon's heartbeats are overdue.
    mutating func scheduleProbesForLateHeartbeats(in localNode: HostMonitor.LocalNode, at now: Instant) {
        if case .neighbour = probe.target { probe.requestRound(at: now) }
        grace.scheduleOwnerHostProbes(evidence, in: localNode, at: now)
    }

    mutating func recordNeighborProbeResult(_ report: Resolver.Report, period: Duration, at now: Instant) {
        probe.recordNeighborProbeResult(report, period: period, at: now)
        grace.recordProbeReplyOrEndGrace(report, at: now)
    }

    /// Probes a host once while all is well, so that `HostLinks` knows its interfaces.
    mutating func scheduleMACLearningProbe(in localNode: HostMonitor.LocalNode, at now: Instant) {
        if !probe.isPolling, localNode.isClusterSmall, case .neighbour = probe.target { probe.requestRound(at: now) }
    }

    /// The gossip's `port` on a healthy lbd node, if it is time to find out whether that replies by TCP.
    mutating func popTCPLearningProbe(port: UInt16) -> SocketAddress? {
        guard probe.proxyGuard.popLearningProbeIfDue(), evidence.attributes != nil,
            case .neighbour(let host) = probe.target
        else { return nil }
        return SocketAddress(host.address, port: port)
    }

    private mutating func updateProbeTarget(in localNode: HostMonitor.LocalNode, at now: Instant) {
        let isMember = evidence.status != .unknown
        guard let neighbour = evidence.addresses.lazy.compactMap(localNode.networks.scopedToInterfaceInSubnet).first
        else {
            let address = isMember || evidence.isProbedByTCP ? evidence.addresses.first : nil
            return probe.setTarget(address.map(HostProbe.Target.routed), isUnplugged: false, now: now)
        }
        let isUnplugged = localNode.address.isUnplugged || address.isUnplugged
        probe.setTarget(.neighbour(neighbour), isUnplugged: isMember && isUnplugged, now: now)
    }

    /// Handles the deadlines that have passed, and updates the daemon's state.
    mutating func updateTimersAndDaemonState(at now: Instant, isIsolated: Bool, hasReadyPeers: Bool, isConnected: Bool)
    {
        probe.markUnreachableOrStaleIfDue(at: now)
        // The grace time of an unreachable host begins when this node is no longer isolated.
        if isIsolated, probe.reachability == .unreachable {
            probe.fastProbingUntil = now.advanced(by: HostState.graceTime)
        }
        grace.endIfExpired(at: now)
        lease.update(evidence, probe, partition, hasReadyPeers: hasReadyPeers, isConnected: isConnected, at: now)
        daemon = daemonState(at: now)
        let isKnownToRun = daemon == .blocked || daemon == .joining
        // After lbd is uninstalled, a firewall may block the gossip port although the host is up.
        if isKnownToRun || daemon == .left { probe.proxyGuard.stopRequiringTCPReply() }
        guard probe.reachability == .unreachable || isKnownToRun else { return }
        grace.endGracePeriod()
        daemon = daemonState(at: now)
    }

    /// Whether that node waits for the outcome of a partition before it fetches connections.
    private var tracksPartitions: Bool {
        evidence.attributes?.waitsForStalledOwner == true || evidence.isKnownByLeaseAlone
    }

    /// Whether the gateways are probed along with the round that is about to begin.
    var needsGatewayProbe: Bool {
        guard tracksPartitions, evidence.status != .left else { return false }
        return daemon == .alive || probe.reachability != .reachable || probe.missCount > 0
    }

    /// Updates the partition between the two nodes. Returns whether it has just ended, and this node's side had no
    /// gateway.
    mutating func updatePartitionAndNeedsResync(hasGateways: Bool, gatewayRepliedAt: Instant?, at now: Instant) -> Bool
    {
        if let due = partition?.forgottenAt, due <= now { partition = nil }
        let isMissing = evidence.status == .dead || evidence.hasMissedHeartbeats || evidence.isKnownByLeaseAlone
        guard isMissing, probe.reachability != .reachable else {
            partition?.markHealed(at: now)
            // A new process has no claims from before.
            guard !isMissing, let process = partition?.process.take() else { return false }
            return process == evidence.process && partition?.hasKeptGateway == false
        }
        guard tracksPartitions, evidence.status == .dead || probe.missedRound != nil else { return false }
        if hasGateways, partition == nil || partition?.forgottenAt != nil {
            partition = Partition(from: evidence.process, in: probe.roundStartedAt, gatewayRepliedAt: gatewayRepliedAt)
        }
        if let round = probe.missedRound { partition?.recordMissedRound(round, gatewayRepliedAt: gatewayRepliedAt) }
        if probe.isStale { partition?.assumeGatewayWasLost() }
        return false
    }

    private func daemonState(at now: Instant) -> HostState.Daemon {
        if let blockedAt { return blockedAt <= now ? .blocked : .stalled }
        // A new process may renew the Lease before the gossip knows of it.
        if grace.ownerMACAddresses != nil, evidence.status == .dead || !evidence.isParticipating { return .stalled }
        if let byLease = lease.daemon { return byLease }
        if evidence.isShuttingDown { return .shuttingDown }
        return switch evidence.status {
        case .unknown: .absent
        case .alive: .alive
        case .suspected: isHeard ? .suspected : .silent
        case .dead: .silent
        case .left: .left
        }
    }
}
