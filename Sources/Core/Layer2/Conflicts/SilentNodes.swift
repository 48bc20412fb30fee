import ARP
import ClusterState
import Liveness
import Membership
import Wire

/// The nodes that this node gets no registers of, and whether they answer for addresses by ARP or NDP: those that had
/// addresses when this node ceased to hear any other, and rivals, which answer for an address of this node's.
///
/// One that does is alive: only the gossip does not get through, because of a firewall, say. Its addresses are not
/// free.
struct SilentNodes {
    /// How often each of them is asked for an address.
    private static let period = Duration.seconds(1)
    /// How long a kernel may go on answering for an address that it bears after the daemon there has died, and a little
    /// more.
    private static let afterlife = Duration.seconds(8)
    /// How long a rival that the gossip calls alive has to tell of its claim, or to hear of this node's.
    private static let agreementTime = Duration.seconds(3)
    /// How long a rival may go on answering that comes later in the order.
    private static let patience = Duration.seconds(8)
    /// The most addresses that are asked for.
    private static let limit = 64

    private struct Subject {
        var name: String
        var question: ScopedAddress
        var isRival: Bool
        /// When it is asked first. An answer from before does not show that the daemon lives and knows no better.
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
    /// When to forget all but the rivals.
    private var forgetAt: Instant?

    /// Begins to ask the node `name` for the address in `question`. `isBorne` says that the kernel there bears the
    /// address, too.
    mutating func begin(_ name: String, _ question: ScopedAddress, isAwaited: Bool, isBorne: Bool, at now: Instant) {
        forgetAt = nil
        guard !subjects.contains(where: { $0.name == name }) else { return }
        let delay = isBorne ? Self.afterlife : .zero
        begin(name, question, isAwaited: isAwaited && !isBorne, isRival: false, after: delay, at: now)
    }

    /// The same for a node that claims the address in `question`, which is this node's. One that `mayLetGo` by itself
    /// gets time for that. `silence` is how long the gossip has called it dead.
    mutating func begin(
        rival name: String, _ question: ScopedAddress, mayLetGo: Bool, deadFor silence: Duration, isBorne: Bool,
        at now: Instant
    ) {
        guard !subjects.contains(where: { $0.isRival && $0.name == name && $0.question == question }) else { return }
        let delay = mayLetGo ? Self.agreementTime : isBorne ? max(.zero, Self.afterlife - silence) : .zero
        // A node that is just back from an outage lets go as soon as it hears of this node's claim.
        begin(name, question, isRival: true, after: max(delay, Hosts.heartbeatTime), at: now)
    }

    private mutating func begin(
        _ name: String, _ question: ScopedAddress, isAwaited: Bool = false, isRival: Bool, after delay: Duration,
        at now: Instant
    ) {
        guard subjects.count < Self.limit else { return }
        let askFrom = now.advanced(by: delay)
        subjects.append(
            Subject(name: name, question: question, isRival: isRival, askFrom: askFrom, isAwaited: isAwaited))
        askAt = .earlier(askAt, askFrom)
    }

    /// Other nodes are heard, which tell of those that had addresses. One that shows signs of life gets time for its
    /// next heartbeat, or it would count as dead until then. Rivals remain until they let go.
    mutating func hearSomebody(among hosts: [String: HostState], at now: Instant) {
        subjects.removeAll { !$0.isRival && !$0.isAnswering && !$0.isAwaited(among: hosts) }
        guard forgetAt == nil, subjects.contains(where: { !$0.isRival }) else { return }
        forgetAt = now.advanced(by: Hosts.heartbeatTime)
    }

    /// Forgets those whose time for a heartbeat is over. Returns whether that was due.
    mutating func forgetIfDue(at now: Instant) -> Bool {
        guard let due = forgetAt, due <= now else { return false }
        forgetAt = nil
        subjects.removeAll { !$0.isRival }
        return true
    }

    /// Whether this node, `nodeName`, leaves `address` to a rival: the first of the two in its order keeps it. A rival
    /// that goes on answering hears nothing of this node. `subject` is the address whose order counts: beside speakers
    /// of MetalLB's that is the first one of the Service.
    func leaves(_ address: IPAddress, orderedBy subject: () -> IPAddress, by nodeName: String, at now: Instant) -> Bool
    {
        subjects.contains { rival in
            rival.isRival && rival.isAnswering && rival.question.address == address
                && (rival.askFrom.advanced(by: Self.patience) <= now
                    || Election.order([nodeName, rival.name], for: subject().description).first == rival.name)
        }
    }

    /// The questions that are due, ascending. Rivals that this node has given the address to are none any more.
    mutating func takeDue(at now: Instant, isLost: (IPAddress) -> Bool) -> [ScopedAddress] {
        guard let due = askAt, due <= now else { return [] }
        subjects.removeAll { $0.isRival && isLost($0.question.address) }
        askAt = subjects.map { max($0.askFrom, now.advanced(by: Self.period)) }.min()
        return Set(subjects.filter { $0.askFrom <= now }.map(\.question)).sorted()
    }

    /// Notes an answer or the end of a question, also of one that was asked for another reason. Returns whether that is
    /// news.
    mutating func hear(_ report: ARP.Resolver.Report, at now: Instant) -> Bool {
        for index in subjects.indices where subjects[index].question == report.question {
            subjects[index].isAwaited = false
        }
        let (asked, isAnswered): (ScopedAddress, Bool)
        switch report {
        case .answered(let question, by: _): (asked, isAnswered) = (question, true)
        case .ended(let question, answers: let answers): (asked, isAnswered) = (question, !answers.isEmpty)
        case .failed: return false
        }
        let before = answering
        for index in subjects.indices where subjects[index].question == asked {
            subjects[index].isAnswering = isAnswered && subjects[index].askFrom <= now
        }
        // It has let the address go.
        if !isAnswered { subjects.removeAll { $0.isRival && $0.question == asked } }
        return answering != before
    }

    /// Those that answer.
    var answering: Set<String> { Set(subjects.filter(\.isAnswering).map(\.name)) }

    /// Whether a silent node's host is up, and its daemon may still reply for its address.
    func isAwaited(among hosts: [String: HostState]) -> Bool {
        subjects.contains { $0.isAwaited(among: hosts) && hosts[$0.name]?.daemon != .alive }
    }

    var isEmpty: Bool { subjects.isEmpty }

    /// Whether a rival answers this question.
    func hasRival(at question: ScopedAddress) -> Bool {
        subjects.contains { $0.isRival && $0.isAnswering && $0.question == question }
    }

    /// When they are asked again, or forgotten.
    var nextDeadline: Instant? { .earlier(askAt, forgetAt) }
}
