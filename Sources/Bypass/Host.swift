import Model
import Wire

/// Finds out whether the host of another node is reachable. Its daemon's silence is only the reason to ask: the
/// evidence has to come from its kernel, which also replies while lbd is stopped, hung or not installed.
///
/// ```
///  up ──► shuttingDown ──► unreachable ◄──► recovering ──► up
///   └──────────────────────────┘
/// ```
struct Host {
    /// How to ask the host's kernel.
    enum Question: Hashable {
        /// By ARP or NDP, which no ordinary firewall drops.
        case neighbour(ScopedAddress)
        /// For a host behind a router, by TCP to the gossip's port. A refusal is a reply too.
        case connect(SocketAddress)
    }

    /// How long to wait for a reply once no node receives its heartbeats: time for two requests.
    static let confirmationTime = Duration.milliseconds(80)
    /// How long it may be unreachable before connections are reset. A cable that is back by then breaks nothing.
    static let resetDelay = NodeSignal.graceTime
    /// How long a recovering node's endpoints are probed. By then Kubernetes knows their state, and a NetworkPolicy may
    /// be what refuses the probes.
    static let recoveryLimit = Duration.seconds(120)
    /// How long a shutdown may take. A host that still replies has probably rebooted without lbd.
    static let shutdownLimit = Duration.seconds(300)
    /// How many questions in a row must go unanswered without the evidence of the heartbeats.
    private static let missLimit = 2
    /// How late a timer may be on a machine that is merely busy.
    private static let stallLimit = Duration.milliseconds(200)
    /// The pause between two questions while a change is expected.
    private static let shortPause = Duration.milliseconds(20)

    private(set) var failure: Failure?
    /// When the present cause has lasted too long.
    private var expiresAt: Instant?
    private var signal: NodeSignal?
    private var question: Question?
    /// The question whose end is awaited.
    private var open: Question?
    private var askAt: Instant?
    /// When it counts as unreachable unless it replies.
    private var verdictAt: Instant?
    private var missCount = 0

    /// A host that is first asked at `askAt`, unless its daemon is heard by then.
    init(askAt: Instant) { self.askAt = askAt }

    /// A host that had failed when the previous daemon ended.
    init(_ failure: Failure, at now: Instant) {
        (self.failure, askAt) = (failure, now)
        if !failure.isOverdue { expiresAt = now.advanced(by: Self.limit(of: failure.cause)) }
    }

    /// Whether nothing but questions shows that it is there.
    var isPolled: Bool { signal != .alive || failure.map { $0.cause != .recovering } ?? false }

    var nextDeadline: Instant? {
        [isPolled && open == nil && question != nil ? askAt : nil, verdictAt, expiresAt].compactMap { $0 }.min()
    }

    /// Follows what is known of the node `name`.
    mutating func follow(_ name: String, in surroundings: Surroundings, at now: Instant) {
        let new = surroundings.signals[name]
        // Only where lbd has run is its port known to be open in the firewall.
        let address = new != nil || failure != nil ? surroundings.nodes[name]?.first : nil
        let old = question
        question =
            surroundings.neighbours[name].map(Question.neighbour)
            ?? address.map { .connect(SocketAddress($0, port: surroundings.gossipPort)) }
        // This node's link has gone or come back, so the open question says nothing any more.
        if old != nil, question != old { (open, askAt) = (nil, now) }
        // Time without the API server does not count: Kubernetes learns nothing then.
        if failure?.cause == .recovering {
            expiresAt = surroundings.isUpToDate ? expiresAt ?? now.advanced(by: Self.recoveryLimit) : nil
        }
        // Nor does the time in which this node reaches nobody, since the fault may be its own.
        if failure?.cause == .unreachable, failure?.isOverdue == false {
            expiresAt = surroundings.isCutOff ? nil : expiresAt ?? now.advanced(by: Self.resetDelay)
        }
        guard new != signal else { return }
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
        if let due = expiresAt, due <= now {
            expiresAt = nil
            switch failure?.cause {
            // This process was stalled, and the host may be back by now.
            case .unreachable where due.duration(to: now) > Self.stallLimit:
                expiresAt = now.advanced(by: Self.stallLimit * 2)
            case .unreachable: failure?.isOverdue = true
            case .shuttingDown: fail(.recovering, at: now)
            case .recovering, nil: failure = nil
            }
        }
        guard isPolled, open == nil, let due = askAt, due <= now else { return nil }
        if question != nil { (open, askAt) = (question, nil) }
        return question
    }

    /// Notes a reply.
    mutating func hearReply(to asked: Question, at now: Instant) {
        guard asked == open else { return }
        (missCount, verdictAt) = (0, nil)
        if failure?.cause == .unreachable { fail(.recovering, at: now) }
    }

    /// Notes the end of a question. If nothing is about to change, the next one follows after `period`.
    mutating func end(_ asked: Question, isMiss: Bool, period: Duration, at now: Instant) {
        guard asked == open else { return }
        open = nil
        if isMiss, isPolled, failure?.cause != .unreachable {
            missCount += 1
            if missCount >= Self.missLimit { fail(.unreachable, at: now) }
        }
        let isUnsettled = missCount > 0 || failure.map { $0.cause != .recovering && !$0.isOverdue } ?? false
        askAt = askAt ?? now.advanced(by: isUnsettled ? Self.shortPause : period)
    }

    /// Notes that an endpoint accepts connections.
    mutating func restore(_ endpoint: SocketAddress) {
        if failure?.cause == .recovering { failure?.restored.insert(endpoint) }
    }

    /// Ends the recovery: no endpoint is left to wait for.
    mutating func recover() { (failure, expiresAt) = (nil, nil) }

    private mutating func fail(_ cause: Failure.Cause, at now: Instant) {
        failure = Failure(cause: cause, since: failure?.since ?? now)
        (expiresAt, verdictAt, missCount) = (now.advanced(by: Self.limit(of: cause)), nil, 0)
    }

    private static func limit(of cause: Failure.Cause) -> Duration {
        switch cause {
        case .unreachable: resetDelay
        case .shuttingDown: shutdownLimit
        case .recovering: recoveryLimit
        }
    }
}
