import ARP
import Model
import Wire

/// Lets an owner keep its addresses while only its daemon is unreachable. Its kernel goes on forwarding, so a failover
/// would only pause the connections.
///
/// The kernel has to reply without a gap, on each network of the clients, from a MAC address that the daemon announces.
struct StalledOwnerGrace {
    private enum Phase {
        case idle
        /// Heartbeats are missing. The requests run beside the heartbeat's probe round, so they delay no failover.
        case overdue(until: Instant)
        /// This process has stopped responding. If it `isReplaced` already, that is as good as a first reply.
        case running(process: UInt64?, isReplaced: Bool)
    }

    /// How long the heartbeat's probe round takes at most.
    private static let probeRoundTimeout = Duration.milliseconds(600)

    private var phase = Phase.idle
    private var endsAt = Instant.zero
    /// Until then a new stall continues the last grace period, because the daemon may keep crashing.
    private var renewableAt = Instant.zero
    /// The host's address on each network, and those of them to resolve now.
    private var addresses: [ScopedAddress] = []
    private var dueRequests: [ScopedAddress] = []
    private var macAddresses: [MACAddress] = []
    /// The last reply on each of this node's interfaces.
    private var replies: [UInt32: (from: MACAddress, at: Instant)] = [:]

    /// While the owner keeps its addresses: its MAC address on each of this node's interfaces, as far as it is known.
    var ownerMACAddresses: [UInt32: MACAddress]? {
        guard case .running(_, let isReplaced) = phase, isReplaced || replies.count == addresses.count else {
            return nil
        }
        return replies.mapValues(\.from)
    }

    var nextDeadline: Instant? {
        switch phase {
        case .idle: nil
        case .overdue(let until): until
        case .running: endsAt
        }
    }

    /// Starts to probe the owner's kernel, because its daemon's heartbeats are overdue.
    mutating func scheduleOwnerHostProbes(
        _ evidence: NodeEvidence, in localNode: HostMonitor.LocalNode, at now: Instant
    ) {
        if case .running = phase { return }
        guard chooseProbeAddressesIfEligible(for: evidence, in: localNode) else { return }
        // An older reply may be from before a power cut.
        replies = replies.filter { now <= $0.value.at.advanced(by: Resolver.patience) }
        phase = .overdue(until: now.advanced(by: Self.probeRoundTimeout))
    }

    mutating func startOrEndGracePeriod(
        for new: NodeEvidence, after old: NodeEvidence, in localNode: HostMonitor.LocalNode, at now: Instant
    ) {
        let isOtherProcess = new.process == nil || new.process != old.process
        switch phase {
        case .overdue where new.status == .dead: startGracePeriod(old.process, isReplaced: false, at: now)
        // systemd may restart a crashed daemon before its heartbeats are missed.
        case .idle, .overdue:
            if isOtherProcess, !new.isParticipating, old.isAnnouncing,
                chooseProbeAddressesIfEligible(for: old, in: localNode)
            {
                startGracePeriod(old.process, isReplaced: true, at: now)
            }
        case .running(let process, _):
            let isBack = new.process != nil && (new.process == process || new.isParticipating && new.isAnnouncing)
            if new.process != old.process { renewableAt = now.advanced(by: HostMonitor.graceLimit) }
            if isBack && new.status != .dead || new.status == .left || new.isShuttingDown { endGracePeriod() }
        }
        if new.process != old.process, now < renewableAt { renewableAt = now.advanced(by: HostMonitor.graceLimit) }
    }

    /// Chooses the addresses to resolve. Returns whether this owner can get a grace period.
    private mutating func chooseProbeAddressesIfEligible(
        for evidence: NodeEvidence, in localNode: HostMonitor.LocalNode
    ) -> Bool {
        guard localNode.waitsForOwners, evidence.isParticipating, let attributes = evidence.attributes,
            !attributes.macAddresses.isEmpty
        else { return false }
        let (networks, pools) = (localNode.networks, localNode.pools)
        let near = attributes.prefixes.filter { pools.contains(where: $0.overlapsRange) }.map(\.address)
            .filter { !networks.addresses.contains($0) }.compactMap(networks.scopedToInterfaceInSubnet)
        // The address of the `HostProbe` comes first, so that one request serves both.
        let known = evidence.addresses.compactMap(networks.scopedToInterfaceInSubnet) + near
        addresses = Set(near.map(\.interfaceIndex)).sorted().compactMap { index in
            known.first { $0.interfaceIndex == index }
        }
        (dueRequests, macAddresses) = (addresses, attributes.macAddresses)
        if addresses.isEmpty { endGracePeriod() }
        return !addresses.isEmpty
    }

    private mutating func startGracePeriod(_ process: UInt64?, isReplaced: Bool, at now: Instant) {
        if renewableAt <= now { endsAt = now.advanced(by: HostMonitor.graceLimit) }
        if isReplaced { renewableAt = now.advanced(by: HostMonitor.graceLimit) }
        phase = .running(process: process, isReplaced: isReplaced)
    }

    /// Ends the grace period until the daemon is alive again. A later reply may come from a host that has rebooted.
    mutating func endGracePeriod() { (phase, addresses, dueRequests, replies) = (.idle, [], [], [:]) }

    mutating func recordProbeReplyOrEndGrace(_ report: Resolver.Report, at now: Instant) {
        guard addresses.contains(report.question) else { return }
        switch report {
        case .answered(let address, by: let sender):
            if macAddresses.contains(sender) { replies[address.interfaceIndex] = (sender, now) }
        case .ended(let address, answers: let senders) where senders.contains(where: macAddresses.contains):
            dueRequests.append(address)
        case .ended, .failed: endGracePeriod()
        }
    }

    mutating func endIfExpired(at now: Instant) {
        if let deadline = nextDeadline, deadline <= now { endGracePeriod() }
    }

    /// Removes and returns the addresses to resolve now.
    mutating func drainAddressesToProbe() -> [ScopedAddress] {
        defer { dueRequests = [] }
        return dueRequests
    }
}
