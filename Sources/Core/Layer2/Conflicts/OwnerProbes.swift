import ARP
import Membership
import Wire

/// Probes by ARP or NDP the nodes whose owner records do not arrive here: those that owned addresses when this node
/// lost contact with all others, and conflicting announcers, which announce an address of this node.
///
/// A node that replies is alive: only its gossip is blocked, by a firewall for example. Its addresses must not be taken
/// over.
struct OwnerProbes {
    /// How often each address is probed.
    private static let period = Duration.seconds(1)
    /// How long a kernel may keep replying for an address on its interface after the daemon there has died, plus a
    /// margin.
    private static let addressExpiryTime = Duration.seconds(8)
    /// How long a conflicting announcer that the gossip reports alive gets to send its claim, or to receive ours.
    private static let recordExchangeTime = Duration.seconds(3)
    /// How long a conflicting announcer that comes later in the hash order may keep replying before this node yields.
    private static let yieldTimeout = Duration.seconds(8)
    /// The most addresses that are probed.
    private static let limit = 64

    private struct Target {
        var name: String
        var scopedAddress: ScopedAddress
        var isConflicting: Bool
        /// When it is first probed. An earlier reply does not show that the daemon is alive and still claims it.
        var firstProbeAt: Instant
        var isReplying = false
        /// Whether the first result is worth waiting for, as long as the node's host is up.
        var isAwaited = false

        func isHostUpAndAwaitingFirstResult(among hosts: [String: HostState]) -> Bool {
            isAwaited && hosts[name]?.reachability == .reachable
        }
    }

    private var targets: [Target] = []
    private var nextProbeAt: Instant?
    /// When to drop all targets but the conflicting announcers.
    private var forgetAt: Instant?

    /// Starts to probe `address`, which the unreachable node `name` owned. `isOnInterface` says that the address is on
    /// an interface there, so that the kernel replies too.
    mutating func startProbingUnreachableOwner(
        _ name: String, _ address: ScopedAddress, isAwaited: Bool, isOnInterface: Bool, at now: Instant
    ) {
        forgetAt = nil
        guard !targets.contains(where: { $0.name == name }) else { return }
        let delay = isOnInterface ? Self.addressExpiryTime : .zero
        addTarget(name, address, isAwaited: isAwaited && !isOnInterface, isConflicting: false, after: delay, at: now)
    }

    /// The same for a node that also announces this node's `address`. One that `mayRelease` it by itself gets time for
    /// that. `deadTime` is how long the gossip has reported it dead.
    mutating func startProbingConflictingNode(
        _ name: String, _ address: ScopedAddress, mayRelease: Bool, deadFor deadTime: Duration, isOnInterface: Bool,
        at now: Instant
    ) {
        guard !targets.contains(where: { $0.isConflicting && $0.name == name && $0.scopedAddress == address }) else {
            return
        }
        let delay =
            mayRelease ? Self.recordExchangeTime : isOnInterface ? max(.zero, Self.addressExpiryTime - deadTime) : .zero
        // A node that is just back from an outage releases the address as soon as it receives this node's claim.
        addTarget(name, address, isConflicting: true, after: max(delay, HostState.heartbeatTime), at: now)
    }

    private mutating func addTarget(
        _ name: String, _ address: ScopedAddress, isAwaited: Bool = false, isConflicting: Bool, after delay: Duration,
        at now: Instant
    ) {
        guard targets.count < Self.limit else { return }
        let askFrom = now.advanced(by: delay)
        targets.append(
            Target(
                name: name, scopedAddress: address, isConflicting: isConflicting, firstProbeAt: askFrom,
                isAwaited: isAwaited))
        nextProbeAt = .earlier(nextProbeAt, askFrom)
    }

    /// Ends the probes of unreachable owners, since a peer is reachable again and reports on them. One that shows signs
    /// of life gets time for its next heartbeat, or it would count as dead. Conflicting announcers remain.
    mutating func phaseOutUnreachableOwners(hosts: [String: HostState], at now: Instant) {
        targets.removeAll { !$0.isConflicting && !$0.isReplying && !$0.isHostUpAndAwaitingFirstResult(among: hosts) }
        guard forgetAt == nil, targets.contains(where: { !$0.isConflicting }) else { return }
        forgetAt = now.advanced(by: HostState.heartbeatTime)
    }

    /// Drops the unreachable owners once their time for a heartbeat is over. Returns whether that was due.
    mutating func dropUnreachableOwnersIfDue(at now: Instant) -> Bool {
        guard let due = forgetAt, due <= now else { return false }
        forgetAt = nil
        targets.removeAll { !$0.isConflicting }
        return true
    }

    /// Whether this node, `nodeName`, yields `address` to a conflicting announcer that replies: at once if that comes
    /// first in the hash order, otherwise after `yieldTimeout`, since it then receives nothing from this node.
    /// `subject` is the address whose order counts: beside MetalLB speakers, the Service's first.
    func shouldYieldAddress(
        _ address: IPAddress, orderedBy subject: () -> IPAddress, ownName nodeName: String, at now: Instant
    ) -> Bool {
        targets.contains { other in
            other.isConflicting && other.isReplying && other.scopedAddress.address == address
                && (other.firstProbeAt.advanced(by: Self.yieldTimeout) <= now
                    || Election.sortedByHash([nodeName, other.name], for: subject().description).first == other.name)
        }
    }

    /// The addresses to probe now, ascending. Drops the conflicting announcers of addresses that this node has lost.
    mutating func drainDueProbes(at now: Instant, isLost: (IPAddress) -> Bool) -> [ScopedAddress] {
        guard let due = nextProbeAt, due <= now else { return [] }
        targets.removeAll { $0.isConflicting && isLost($0.scopedAddress.address) }
        nextProbeAt = targets.map { max($0.firstProbeAt, now.advanced(by: Self.period)) }.min()
        return Set(targets.filter { $0.firstProbeAt <= now }.map(\.scopedAddress)).sorted()
    }

    /// Records a reply or the end of a probe, also of one that was sent for another reason. Returns whether
    /// `replyingNodes` has changed.
    mutating func recordProbeResult(_ report: ARP.Resolver.Report, at now: Instant) -> Bool {
        for index in targets.indices where targets[index].scopedAddress == report.question {
            targets[index].isAwaited = false
        }
        let hasReply: Bool
        switch report {
        case .answered: hasReply = true
        case .ended(_, answers: let answers): hasReply = !answers.isEmpty
        case .failed: return false
        }
        let before = replyingNodes
        for index in targets.indices where targets[index].scopedAddress == report.question {
            targets[index].isReplying = hasReply && targets[index].firstProbeAt <= now
        }
        // The conflicting announcer has released the address.
        if !hasReply { targets.removeAll { $0.isConflicting && $0.scopedAddress == report.question } }
        return replyingNodes != before
    }

    /// The nodes that reply to the probes.
    var replyingNodes: Set<String> { Set(targets.filter(\.isReplying).map(\.name)) }

    /// Whether an unreachable owner's host is up, and its first probe may still get a reply.
    func isAnyUpHostAwaitingFirstResult(among hosts: [String: HostState]) -> Bool {
        targets.contains { $0.isHostUpAndAwaitingFirstResult(among: hosts) && hosts[$0.name]?.daemon != .alive }
    }

    var isEmpty: Bool { targets.isEmpty }

    /// Whether a conflicting announcer replies for `address`.
    func hasConflictingAnnouncer(at address: ScopedAddress) -> Bool {
        targets.contains { $0.isConflicting && $0.isReplying && $0.scopedAddress == address }
    }

    /// When the next probe is due, or the unreachable owners are dropped.
    var nextDeadline: Instant? { .earlier(nextProbeAt, forgetAt) }
}
