import Model
import Wire

/// Finds out whether the host of another node is reachable. Its daemon's silence is only the reason to ask: the
/// evidence has to come from its kernel, which also replies while lbd is stopped, hung or not installed.
struct Host {
    /// How to ask the host's kernel.
    enum Question: Hashable {
        /// By ARP or NDP, which no ordinary firewall drops.
        case neighbour(ScopedAddress)
        /// For a host behind a router, by TCP to the gossip's port. A refusal is a reply too.
        case connect(SocketAddress)
        /// After a doubtful reply to ARP or NDP: by TCP to these addresses, one of which has to reply. See `Links`.
        case anyOf(Set<SocketAddress>)
    }

    /// How long to wait for a reply once no node receives its heartbeats: time for two requests.
    private static let confirmationTime = Duration.milliseconds(80)
    /// How many questions in a row must go unanswered without the evidence of the heartbeats.
    private static let missLimit = 2
    /// The largest cluster in which each host is asked once for its MAC addresses.
    private static let surveyLimit = 10
    /// How long a question takes at most.
    private static let questionLimit = Duration.seconds(1)
    /// The pause between two questions while a change is expected.
    private static let shortPause = Duration.milliseconds(20)

    var incident = Incident()
    private var signal: NodeSignal?
    private var daemon: UInt64?
    private var links = Links()
    private var question: Question?
    /// The question whose end is awaited.
    private var open: Question?
    private var askAt: Instant?
    /// Whether to ask once although all is well, to learn its MAC addresses.
    private var isToSurvey = false
    /// Whether it was polled when it was last followed. A reply may have ended that since.
    private var wasPolled = true
    /// When it counts as unreachable unless it replies.
    private var verdictAt: Instant?
    private var missCount = 0
    /// When the next question will have ended, unless this process is stalled.
    private var resultDueAt: Instant?

    /// A host that is first asked at `askAt`, unless its daemon is heard by then.
    init(askAt: Instant) { self.askAt = askAt }

    /// A host that had failed when the previous daemon ended, or this node's own.
    init(_ failure: Failure, at now: Instant) { (incident, askAt) = (Incident(failure, at: now), now) }

    var failure: Failure? { incident.failure }

    /// The process of its daemon, while that is heard.
    var heardDaemon: UInt64? { signal == .alive ? daemon : nil }

    /// Whether nothing but questions shows that it is there.
    var isPolled: Bool { signal != .alive || links.isUnplugged || failure.map { $0.cause != .recovering } ?? false }

    private var isToAsk: Bool { (isPolled || isToSurvey) && open == nil && question != nil }

    var nextDeadline: Instant? { [isToAsk ? askAt : nil, verdictAt, incident.nextDeadline].compactMap { $0 }.min() }

    /// Follows what is known of the node `name`. Until `reconnectedAt`, kube-proxy may not have the API server back.
    mutating func follow(_ name: String, in surroundings: Surroundings, reconnectedAt: Instant, at now: Instant) {
        if name != surroundings.nodeName { followDaemon(of: name, in: surroundings, at: now) }
        // If this node reaches nobody, the fault may be its own. If only pods are silent, it may be a NetworkPolicy.
        let isUncertain = surroundings.isCutOff || links.isUnplugged && !links.answers.isEmpty
        incident.follow(reconnectedAt: surroundings.isUpToDate ? reconnectedAt : nil, mayReset: !isUncertain, at: now)
    }

    private mutating func followDaemon(of name: String, in surroundings: Surroundings, at now: Instant) {
        let new = surroundings.signals[name]
        // Only where lbd has run is its port known to be open in the firewall.
        let address = new != nil || failure != nil ? surroundings.nodes[name]?.first : nil
        let old = question
        question =
            surroundings.neighbours[name].map(Question.neighbour)
            ?? address.map { .connect(SocketAddress($0, port: surroundings.gossipPort)) }
        // This node's link has gone or come back, so the open question says nothing any more.
        if old != nil, question != old { (open, askAt) = (nil, now) }
        daemon = surroundings.daemons[name]
        let isUnplugged =
            new != nil && surroundings.neighbours[name] != nil
            && !surroundings.unplugged.isDisjoint(with: [name, surroundings.nodeName])
        if isUnplugged != links.isUnplugged { (links.isUnplugged, askAt) = (isUnplugged, now) }
        if new != signal { follow(new, at: now) }
        if let heardDaemon { incident.hear(daemon: heardDaemon, at: now) }
        if wasPolled, !isPolled, surroundings.neighbours[name] != nil, surroundings.nodes.count <= Self.surveyLimit {
            (isToSurvey, askAt) = (true, now)
        }
        wasPolled = isPolled
    }

    private mutating func follow(_ new: NodeSignal?, at now: Instant) {
        (signal, askAt, verdictAt) = (new, now, nil)
        switch (new, failure?.cause) {
        case (_, .unreachable): break
        case (.shuttingDown, _): fail(.shuttingDown, at: now)
        case (.alive, .shuttingDown): fail(.recovering, at: now)
        case (.alive, _): missCount = 0
        case (.silent, _):
            if case .neighbour = question, open == nil { verdictAt = now.advanced(by: Self.confirmationTime) }
        case (.absent, _), (nil, _): break
        }
    }

    /// Does what is due. Returns the question to ask now.
    mutating func advance(to now: Instant) -> Question? {
        if let due = verdictAt, due <= now { fail(.unreachable, at: now) }
        if let due = resultDueAt, due < now, failure?.isOverdue == true {
            resultDueAt = nil
            incident.postponeResets(at: now)
        }
        incident.advance(to: now)
        guard isToAsk, let due = askAt, due <= now else { return nil }
        (open, askAt, isToSurvey) = (question, nil, false)
        return question
    }

    /// Notes that the station `sender` has replied to ARP or NDP.
    mutating func hearReply(for address: ScopedAddress, from sender: MACAddress, at now: Instant) {
        guard open == .neighbour(address) else { return }
        verdictAt = nil
        if !links.isDoubtful([sender]) { succeed(at: now) }
    }

    /// Notes the end of a question by ARP or NDP; `answers` is nil if it could not be asked. If nothing is about to
    /// change, the next one follows after `period`. Returns whether it takes `check` to finish this one.
    mutating func end(_ address: ScopedAddress, answers: Set<MACAddress>?, period: Duration, at now: Instant) -> Bool {
        guard open == .neighbour(address) else { return false }
        if let answers {
            links.note(answers, isAllWell: !isPolled)
            if isPolled, answers.isEmpty ? signal == .alive && links.isUnplugged : links.isDoubtful(answers) {
                return true
            }
        }
        finish(hasReplied: answers.map { !$0.isEmpty }, period: period, at: now)
        return false
    }

    /// Returns the addresses to connect to after a doubtful reply: the host's `pods`, and the gossip's `port`, which no
    /// NetworkPolicy covers. An unplugged host would reply there by its other link.
    mutating func check(_ pods: Set<SocketAddress>, port: UInt16, period: Duration, at now: Instant) -> [SocketAddress]
    {
        guard case .neighbour(let host) = open else { return [] }
        let addresses = links.isUnplugged ? pods : pods.union([SocketAddress(host.address, port: port)])
        if addresses.isEmpty { finish(hasReplied: nil, period: period, at: now) } else { open = .anyOf(addresses) }
        return addresses.sorted()
    }

    /// Notes the end of a connection attempt. A refusal is a reply too.
    mutating func end(_ address: SocketAddress, hasReplied: Bool, period: Duration, at now: Instant) {
        switch open {
        case .connect(address): break
        case .anyOf(let addresses) where addresses.contains(address):
            guard hasReplied || addresses.count == 1 else {
                open = .anyOf(addresses.subtracting([address]))
                return
            }
            if hasReplied { links.settle() }
        default: return
        }
        finish(hasReplied: hasReplied, period: period, at: now)
    }

    private mutating func finish(hasReplied: Bool?, period: Duration, at now: Instant) {
        open = nil
        if hasReplied == true { succeed(at: now) }
        if hasReplied == false, isPolled, failure?.cause != .unreachable {
            missCount += 1
            if missCount >= Self.missLimit { fail(.unreachable, at: now) }
        }
        let isUnsettled = missCount > 0 || failure.map { $0.cause != .recovering && !$0.isOverdue } ?? false
        // A host that replies by another link may stay so for days.
        let isLasting = links.isUnplugged && missCount == 0
        askAt = askAt ?? now.advanced(by: isUnsettled && !isLasting ? Self.shortPause : period)
        resultDueAt = askAt?.advanced(by: Self.questionLimit)
    }

    private mutating func succeed(at now: Instant) {
        (missCount, verdictAt) = (0, nil)
        if failure?.cause == .unreachable { fail(.recovering, at: now) }
    }

    private mutating func fail(_ cause: Failure.Cause, at now: Instant) {
        incident.enter(cause, daemon: daemon, at: now)
        (verdictAt, missCount) = (nil, 0)
    }
}
