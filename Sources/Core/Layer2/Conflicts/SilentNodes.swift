import ARP
import ClusterState
import Liveness
import Membership
import Wire

/// Probes by ARP or NDP the nodes whose owner records do not arrive here: those that owned addresses when this node
/// lost contact with all others, and conflicting announcers, which announce an address of this node.
///
/// A node that replies is alive: only its gossip is blocked, by a firewall for example. Its addresses must not be taken
/// over.
struct SilentNodes {
    /// How often each address is probed.
    private static let period = Duration.seconds(1)
    /// How long a kernel may keep replying for an address on its interface after the daemon there has died, plus a
    /// margin.
    private static let afterlife = Duration.seconds(8)
    /// How long a conflicting announcer that the gossip reports alive gets to send its claim, or to receive ours.
    private static let agreementTime = Duration.seconds(3)
    /// How long a conflicting announcer that comes later in the hash order may keep replying before this node yields.
    private static let patience = Duration.seconds(8)
    /// The most addresses that are probed.
    private static let limit = 64

    private struct Subject {
        var name: String
        var question: ScopedAddress
        var isRival: Bool
        /// When it is first probed. An earlier reply does not show that the daemon is alive and still claims it.
        var askFrom: Instant
        var isAnswering = false
        /// Whether the first result is worth waiting for, as long as the node's host is up.
        var isAwaited = false

        func isAwaited(among hosts: [String: HostState]) -> Bool {
            isAwaited && hosts[name]?.reachability == .reachable
        }
    }

    private var subjects: [Subject] = []
    private var askAt: Instant?
    /// When to drop all targets but the conflicting announcers.
    private var forgetAt: Instant?

    /// Starts to probe `address`, which the unreachable node `name` owned. `isOnInterface` says that the address is on
    /// an interface there, so that the kernel replies too.
    mutating func begin(_ name: String, _ address: ScopedAddress, isAwaited: Bool, isBorne isOnInterface: Bool, at now: Instant) {
        forgetAt = nil
        guard !subjects.contains(where: { $0.name == name }) else { return }
        let delay = isOnInterface ? Self.afterlife : .zero
        begin(name, address, isAwaited: isAwaited && !isOnInterface, isRival: false, after: delay, at: now)
    }

    /// The same for a node that also announces this node's `address`. One that `mayRelease` it by itself gets time for
    /// that. `deadTime` is how long the gossip has reported it dead.
    mutating func begin(
        rival name: String, _ address: ScopedAddress, mayLetGo mayRelease: Bool, deadFor deadTime: Duration, isBorne isOnInterface: Bool,
        at now: Instant
    ) {
        guard !subjects.contains(where: { $0.isRival && $0.name == name && $0.question == address }) else { return }
        let delay = mayRelease ? Self.agreementTime : isOnInterface ? max(.zero, Self.afterlife - deadTime) : .zero
        // A node that is just back from an outage releases the address as soon as it receives this node's claim.
        begin(name, address, isRival: true, after: max(delay, Hosts.heartbeatTime), at: now)
    }

    private mutating func begin(
        _ name: String, _ address: ScopedAddress, isAwaited: Bool = false, isRival isConflicting: Bool, after delay: Duration,
        at now: Instant
    ) {
        guard subjects.count < Self.limit else { return }
        let askFrom = now.advanced(by: delay)
        subjects.append(
            Subject(name: name, question: address, isRival: isConflicting, askFrom: askFrom, isAwaited: isAwaited))
        askAt = .earlier(askAt, askFrom)
    }

    /// Ends the probes of unreachable owners, since a peer is reachable again and reports on them. One that shows signs
    /// of life gets time for its next heartbeat, or it would count as dead. Conflicting announcers remain.
    mutating func hearSomebody(among hosts: [String: HostState], at now: Instant) {
        subjects.removeAll { !$0.isRival && !$0.isAnswering && !$0.isAwaited(among: hosts) }
        guard forgetAt == nil, subjects.contains(where: { !$0.isRival }) else { return }
        forgetAt = now.advanced(by: Hosts.heartbeatTime)
    }

    /// Drops the unreachable owners once their time for a heartbeat is over. Returns whether that was due.
    mutating func forgetIfDue(at now: Instant) -> Bool {
        guard let due = forgetAt, due <= now else { return false }
        forgetAt = nil
        subjects.removeAll { !$0.isRival }
        return true
    }

    /// Whether this node, `nodeName`, yields `address` to a conflicting announcer that replies: at once if that comes
    /// first in the hash order, otherwise after `yieldTimeout`, since it then receives nothing from this node.
    /// `subject` is the address whose order counts: beside MetalLB speakers, the Service's first.
    func leaves(_ address: IPAddress, orderedBy subject: () -> IPAddress, by nodeName: String, at now: Instant) -> Bool
    {
        subjects.contains { other in
            other.isRival && other.isAnswering && other.question.address == address
                && (other.askFrom.advanced(by: Self.patience) <= now
                    || Election.order([nodeName, other.name], for: subject().description).first == other.name)
        }
    }

    /// The addresses to probe now, ascending. Drops the conflicting announcers of addresses that this node has lost.
    mutating func takeDue(at now: Instant, isLost: (IPAddress) -> Bool) -> [ScopedAddress] {
        guard let due = askAt, due <= now else { return [] }
        subjects.removeAll { $0.isRival && isLost($0.question.address) }
        askAt = subjects.map { max($0.askFrom, now.advanced(by: Self.period)) }.min()
        return Set(subjects.filter { $0.askFrom <= now }.map(\.question)).sorted()
    }

    /// Records a reply or the end of a probe, also of one that was sent for another reason. Returns whether
    /// `replyingNodes` has changed.
    mutating func hear(_ report: ARP.Resolver.Report, at now: Instant) -> Bool {
        for index in subjects.indices where subjects[index].question == report.question {
            subjects[index].isAwaited = false
        }
        let (probed, hasReply): (ScopedAddress, Bool)
        switch report {
        case .answered(let address, by: _): (probed, hasReply) = (address, true)
        case .ended(let address, answers: let answers): (probed, hasReply) = (address, !answers.isEmpty)
        case .failed: return false
        }
        let before = answering
        for index in subjects.indices where subjects[index].question == probed {
            subjects[index].isAnswering = hasReply && subjects[index].askFrom <= now
        }
        // The conflicting announcer has released the address.
        if !hasReply { subjects.removeAll { $0.isRival && $0.question == probed } }
        return answering != before
    }

    /// The nodes that reply to the probes.
    var answering: Set<String> { Set(subjects.filter(\.isAnswering).map(\.name)) }

    /// Whether an unreachable owner's host is up, and its first probe may still get a reply.
    func isAwaited(among hosts: [String: HostState]) -> Bool {
        subjects.contains { $0.isAwaited(among: hosts) && hosts[$0.name]?.daemon != .alive }
    }

    var isEmpty: Bool { subjects.isEmpty }

    /// Whether a conflicting announcer replies for `address`.
    func hasRival(at address: ScopedAddress) -> Bool {
        subjects.contains { $0.isRival && $0.isAnswering && $0.question == address }
    }

    /// When the next probe is due, or the unreachable owners are dropped.
    var nextDeadline: Instant? { .earlier(askAt, forgetAt) }
}
