import ARP
import Model
import Wire

/// The state machine of one host: it combines the `NodeEvidence` about its daemon with the `HostProbe` of its kernel.
struct Host {
    /// How late the last renewal of a daemon that has died may arrive.
    private static let renewalDelay = Duration.seconds(3)
    /// How long a shutdown is watched closely.
    private static let shutdownTime = Duration.seconds(300)

    var probe: Probe
    var grace = Grace()
    private(set) var partition: Partition?
    private(set) var evidence = Evidence()
    /// When a daemon declared dead that replies counts as blocked. Until then it may be back from a brief outage.
    private var blockedAt: Instant?
    private(set) var daemon = HostState.Daemon.absent

    init(_ probe: Probe) { self.probe = probe }

    var nextDeadline: Instant? {
        [probe.nextDeadline, grace.nextDeadline, partition?.forgottenAt, daemon == .stalled ? blockedAt : nil]
            .compactMap { $0 }.min()
    }

    /// The host's state. `isIsolated` says whether this node reaches nobody.
    func state(isIsolated: Bool) -> HostState {
        let isCertain = probe.reachability != .unreachable || probe.isCertain && !isIsolated
        return HostState(daemon, probe.reachability, process: evidence.process, isCertain: isCertain)
    }

    mutating func follow(_ new: Evidence, in localNode: Hosts.Surroundings, at now: Instant) {
        let (old, wasPolling, hadTarget) = (evidence, probe.isPolling, probe.target != nil)
        evidence = new
        aim(in: localNode, at: now)
        grace.follow(new, after: old, in: localNode, at: now)
        blockedAt = new.isReplying ? blockedAt ?? now.advanced(by: Hosts.heartbeatTime) : nil
        if (new.status, new.hasMissedHeartbeats, new.isShuttingDown)
            != (old.status, old.hasMissedHeartbeats, old.isShuttingDown)
        {
            if new.status == .heard, !new.isShuttingDown {
                probe.findDaemon(at: now)
            } else {
                // Missed heartbeats say little on Wi-Fi, and heartbeats end before a shutdown does.
                let isSudden = new.hasMissedHeartbeats && new.presence?.isWireless != true && !new.isShuttingDown
                probe.loseDaemon(isSudden: isSudden, at: now)
            }
        }
        if new.isShuttingDown, !old.isShuttingDown { probe.hurriesUntil = now.advanced(by: Self.shutdownTime) }
        if wasPolling || !hadTarget { learnMACAddresses(in: localNode, at: now) }
    }

    /// Starts probes, because the daemon's heartbeats are overdue.
    mutating func suspect(in localNode: Hosts.Surroundings, at now: Instant) {
        if case .neighbour = probe.target { probe.request(at: now) }
        grace.suspect(evidence, in: localNode, at: now)
    }

    mutating func hear(_ report: Resolver.Report, period: Duration, at now: Instant) {
        probe.hear(report, period: period, at: now)
        grace.hear(report, at: now)
    }

    /// Probes a host once while all is well, so that `HostLinks` knows its interfaces.
    mutating func learnMACAddresses(in localNode: Hosts.Surroundings, at now: Instant) {
        if !probe.isPolling, localNode.isSmall, case .neighbour = probe.target { probe.request(at: now) }
    }

    private mutating func aim(in localNode: Hosts.Surroundings, at now: Instant) {
        let isMember = evidence.status != .unknown
        guard let neighbour = evidence.addresses.lazy.compactMap(localNode.networks.scoped).first else {
            let address = isMember || evidence.isProbedByTCP ? evidence.addresses.first : nil
            return probe.aim(at: address.map(Probe.Target.routed), isUnplugged: false, now: now)
        }
        let isUnplugged = localNode.isUnplugged || evidence.presence?.prefixes.hasLost(neighbour.address) == true
        probe.aim(at: .neighbour(neighbour), isUnplugged: isMember && isUnplugged, now: now)
    }

    /// Handles the deadlines that have passed, and updates the daemon's state.
    mutating func advance(to now: Instant, isIsolated: Bool) {
        probe.advance(to: now)
        // The grace time of an unreachable host begins when this node is no longer isolated.
        if isIsolated, probe.reachability == .unreachable { probe.hurriesUntil = now.advanced(by: HostState.graceTime) }
        grace.advance(to: now)
        daemon = judgeDaemon(at: now)
        guard probe.reachability == .unreachable || daemon == .blocked else { return }
        grace.end()
        daemon = judgeDaemon(at: now)
    }

    /// Whether the gateways are probed along with the round that is about to begin.
    var needsGateway: Bool {
        guard evidence.presence?.hasGrace == true, evidence.status != .left else { return false }
        return daemon == .alive || probe.reachability != .reachable || probe.missCount > 0
    }

    /// Updates the partition between the two nodes. Returns whether it has just ended, and this node's side had no
    /// gateway.
    mutating func followPartition(_ hasGateways: Bool, repliedAt gatewayRepliedAt: Instant?, at now: Instant) -> Bool {
        if let due = partition?.forgottenAt, due <= now { partition = nil }
        let isMissing = evidence.status == .silent || evidence.hasMissedHeartbeats
        guard isMissing, probe.reachability != .reachable else {
            partition?.end(at: now)
            // A new process has no claims from before.
            guard !isMissing, let process = partition?.process.take() else { return false }
            return process == evidence.process && partition?.hasKeptGateway == false
        }
        // An older daemon would not wait for the outcome before it fetches connections.
        guard evidence.presence?.hasGrace == true, evidence.status == .silent || probe.missedRound != nil else {
            return false
        }
        if hasGateways, partition == nil || partition?.forgottenAt != nil {
            partition = Partition(from: evidence.process, in: probe.begunAt, gatewayRepliedAt: gatewayRepliedAt)
        }
        if let round = probe.missedRound { partition?.miss(round, gatewayRepliedAt: gatewayRepliedAt) }
        if probe.isStale { partition?.distrust() }
        return false
    }

    private func judgeDaemon(at now: Instant) -> HostState.Daemon {
        if let blockedAt { return blockedAt <= now ? .blocked : .stalled }
        // A new process may renew the Lease before the gossip knows of it.
        if grace.owner != nil, evidence.status == .silent || !evidence.takesPart { return .stalled }
        if hasRenewedLease { return .blocked }
        if evidence.isShuttingDown { return .shuttingDown }
        return switch evidence.status {
        case .unknown: .absent
        case .heard: .alive
        case .suspected, .silent: .silent
        case .left: .left
        }
    }

    /// Whether the Lease was renewed after all evidence against the daemon. A process that has left never returns.
    private var hasRenewedLease: Bool {
        let hasSuccessor = evidence.leaseProcess == nil || evidence.leaseProcess != evidence.process
        guard evidence.status == .silent || evidence.status == .left && hasSuccessor,
            let renewedAt = evidence.leaseRenewedAt
        else { return false }
        // Both reach the API server by another network, and the one without the gateway cannot serve the clients.
        if let partition, partition.lacksGateway || evidence.lacksGateway && partition.hasGateway { return false }
        let since = probe.reachability == .unreachable ? max(evidence.since, probe.failedAt) : evidence.since
        return since.advanced(by: Self.renewalDelay) <= renewedAt
    }
}

extension [Prefix] {
    /// Whether a host with these addresses has lost the link with `address`, and is still on that network by another.
    func hasLost(_ address: IPAddress) -> Bool {
        contains { $0.contains(address) } && !contains { $0.address == address }
    }
}
