import ARP
import Model
import Wire

/// Finds out whether the kernel of another host replies. It also does while lbd is stopped, hung or not installed.
struct HostProbe {
    enum Target: Hashable {
        /// By ARP or NDP, which no ordinary firewall drops.
        case neighbour(ScopedAddress)
        /// Behind a router, by TCP to the gossip's port. A refusal is a reply too.
        case routed(IPAddress)
    }

    private enum Step: Equatable {
        case idle
        case resolving
        /// The host is behind a router, or its reply proves too little: see `HostLinks` and `ProxyARPGuard`.
        case toConnect
        /// One of these addresses has to reply.
        case connecting(Set<SocketAddress>)
    }

    /// How long to wait for a reply if no node receives the host's heartbeats: time for two requests.
    private static let confirmationTime = Duration.milliseconds(80)
    /// How many rounds in a row must go unanswered without the evidence of the heartbeats.
    private static let missLimit = 2
    /// How long a round takes at most.
    private static let roundLimit = Duration.seconds(1)
    /// The pause between two rounds while a change is expected.
    private static let shortPause = Duration.milliseconds(20)

    private(set) var reachability: HostState.Reachability
    /// When the host last became unreachable.
    private(set) var failedAt = Instant.zero
    private(set) var target: Target?
    /// Until when a change is expected, so that the rounds follow each other closely.
    var fastProbingUntil = Instant.zero
    var proxyGuard = ProxyARPGuard()
    private var links = HostLinks()
    private var isDaemonAlive = false
    private var step = Step.idle
    private var dueAt: Instant?
    /// When the last round began, and the last one that an unreachable host has missed.
    private(set) var roundStartedAt = Instant.zero
    private(set) var missedRound: Instant?
    /// Whether to run one round although all is well.
    private var isRequested = false
    /// The last reply to ARP or NDP, also to a request of another part of the daemon.
    private var reply: (at: Instant, isDoubtful: Bool)?
    /// When the host counts as unreachable unless it replies.
    private var replyDeadline: Instant?
    private(set) var missCount = 0
    /// When the next round will have ended, unless this process is stalled.
    private var resultDueAt: Instant?
    /// Whether the last result is old, because this process was stalled or the daemon is back.
    private(set) var isStale = false

    /// A probe whose first round is at `dueAt`, unless the daemon is alive by then.
    init(_ reachability: HostState.Reachability = .unknown, dueAt: Instant) {
        (self.reachability, self.dueAt) = (reachability, dueAt)
    }

    /// Whether nothing but this probe shows that the host is there.
    var isPolling: Bool { !isDaemonAlive || links.isUnplugged || reachability == .unreachable }
    var isRunning: Bool { step != .idle }

    /// False if the last result is old, or only TCP gets no reply, which a firewall or a NetworkPolicy could cause.
    var isCertain: Bool { !isStale && !proxyGuard.suspectsProxy && (!links.isUnplugged || links.lastRepliers.isEmpty) }

    /// When the next round begins.
    var nextRound: Instant? { (isPolling || isRequested) && step == .idle && target != nil ? dueAt : nil }
    var nextDeadline: Instant? {
        [replyDeadline, reachability == .unreachable ? resultDueAt : nil].compactMap { $0 }.min()
    }

    mutating func setTarget(_ new: Target?, isUnplugged: Bool, now: Instant) {
        // This node's link has gone or come back, so the present round says nothing any more.
        if target != nil, new != target { (step, dueAt) = (.idle, now) }
        if isUnplugged != links.isUnplugged { (links.isUnplugged, dueAt) = (isUnplugged, now) }
        target = new
        if new == nil { (reachability, replyDeadline) = (isDaemonAlive ? .reachable : .unknown, nil) }
    }

    /// Runs one round, also if the daemon is alive.
    mutating func requestRound(at now: Instant) {
        if step == .idle { (isRequested, dueAt) = (true, now) }
    }

    /// The daemon is alive again.
    mutating func markDaemonAlive(at now: Instant) {
        (isDaemonAlive, dueAt, replyDeadline) = (true, now, nil)
        proxyGuard.stopRequiringTCPReply()
        // The next silence needs a request by ARP or NDP at once.
        if case .connecting = step, !isPolling { step = .idle }
        if reachability == .unreachable { isStale = true } else { (reachability, missCount) = (.reachable, 0) }
    }

    /// The daemon is not alive. `isSudden` says that its heartbeats have stopped, on a link that delays no reply.
    mutating func markDaemonLostAndScheduleProbe(isSudden: Bool, at now: Instant) {
        let start = step == .resolving ? roundStartedAt : now
        // The resolver joins a request to one that is still open, and does not report that one's reply again.
        let recent = reply.flatMap { start.advanced(by: .zero - Resolver.patience) <= $0.at ? $0 : nil }
        defer { (isDaemonAlive, dueAt) = (false, now) }
        if isDaemonAlive { proxyGuard.recordSilentDaemon() }
        replyDeadline = nil
        guard reachability != .unreachable else { return }
        if isDaemonAlive { reachability = recent?.isDoubtful == false ? .reachable : .unknown }
        if case .connecting = step, proxyGuard.requiresTCPReply { return }
        if isSudden, recent == nil, case .neighbour = target {
            replyDeadline = start.advanced(by: Self.confirmationTime)
        }
    }

    /// Handles the deadlines that have passed.
    mutating func markUnreachableOrStaleIfDue(at now: Instant) {
        if let due = replyDeadline, due <= now { markUnreachable(at: now) }
        guard let due = resultDueAt, due <= now, reachability == .unreachable else { return }
        (resultDueAt, isStale, fastProbingUntil) = (nil, true, now.advanced(by: HostState.graceTime))
    }

    /// Starts the round that is due. Returns the address to resolve by ARP or NDP.
    mutating func startRound(at now: Instant) -> ScopedAddress? {
        (dueAt, isRequested, roundStartedAt, step) = (nil, false, now, .toConnect)
        guard case .neighbour(let address) = target else { return nil }
        step = .resolving
        return address
    }

    /// Connects to the gossip's `port`, which no NetworkPolicy covers, and to the host's `pods`, in case a firewall
    /// drops that port. An unplugged host would reply at the port by its other link.
    mutating func startTCPProbes(
        to pods: () -> Set<SocketAddress>, port: UInt16, period: Duration, at now: Instant
    ) -> [SocketAddress] {
        guard step == .toConnect, let target else { return [] }
        let addresses: Set<SocketAddress> =
            switch target {
            case .neighbour where links.isUnplugged: pods()
            case .neighbour(let host) where proxyGuard.requiresTCPReply && !proxyGuard.suspectsProxy:
                [SocketAddress(host.address, port: port)]
            case .neighbour(let host): pods().union([SocketAddress(host.address, port: port)])
            case .routed(let host) where missCount == 0 && reachability != .unreachable:
                [SocketAddress(host, port: port)]
            case .routed(let host): pods().union([SocketAddress(host, port: port)])
            }
        if addresses.isEmpty {
            finishRound(hasReplied: nil, period: period, at: now)
        } else {
            step = .connecting(addresses)
        }
        return addresses.sorted()
    }

    /// Handles a reply to ARP or NDP, or the end of a round. The next is after `period`, unless a change is expected.
    mutating func recordNeighborProbeResult(_ report: Resolver.Report, period: Duration, at now: Instant) {
        guard target == .neighbour(report.question) else { return }
        switch report {
        case .answered(_, by: let sender):
            let isDoubtful = links.mayHaveLostLink(repliesFrom: [sender])
            (reply, replyDeadline) = ((now, isDoubtful), nil)
            if !isDoubtful, !proxyGuard.suspectsProxy { markReachable() }
        case .ended(_, answers: [])
        where step == .resolving && roundStartedAt.duration(to: now) < Self.confirmationTime:
            // The resolver has joined this round to an older request. The gateway, which is asked in the same round,
            // has had no time to reply, and would count as lost.
            (step, dueAt, isRequested) = (.idle, now, !isPolling)
        case .ended(_, answers: let list) where step == .resolving:
            let answers = Set(list)
            links.recordReplies(from: answers, isAllWell: !isPolling)
            proxyGuard.recordNeighborRound(hasReply: !answers.isEmpty, isDaemonAlive: isDaemonAlive)
            // A reply by another link comes from the host itself.
            let mayHaveLostLink = links.mayHaveLostLink(repliesFrom: answers)
            if mayHaveLostLink, !answers.isEmpty { proxyGuard.stopRequiringTCPReply() }
            let isInconclusive = mayHaveLostLink || proxyGuard.requiresTCPReply
            if isPolling, answers.isEmpty ? isDaemonAlive && links.isUnplugged : isInconclusive {
                step = .toConnect
            } else {
                finishRound(hasReplied: !answers.isEmpty, period: period, at: now)
            }
        case .failed where step == .resolving: finishRound(hasReplied: nil, period: period, at: now)
        case .ended, .failed: break
        }
    }

    /// Handles the outcome of a connection attempt.
    mutating func recordTCPProbeResult(
        _ outcome: ConnectOutcome, from address: SocketAddress, period: Duration, at now: Instant
    ) {
        let isHost = if case .neighbour(let host) = target { host.address == address.address } else { false }
        if isHost {
            proxyGuard.recordHostOutcome(outcome, isDaemonAlive: isDaemonAlive)
        }
        guard case .connecting(let addresses) = step, addresses.contains(address) else { return }
        if outcome != .failed, proxyGuard.suspectsProxy, !isHost { proxyGuard.stopRequiringTCPReply() }
        guard outcome != .failed || addresses.count == 1 else {
            step = .connecting(addresses.subtracting([address]))
            return
        }
        if outcome != .failed { links.acceptLastRepliersAsUsual() }
        proxyGuard.recordTCPRound(hasReply: outcome != .failed)
        finishRound(hasReplied: outcome != .failed, period: period, at: now)
    }

    private mutating func finishRound(hasReplied: Bool?, period: Duration, at now: Instant) {
        (step, isStale) = (.idle, false)
        if hasReplied == true { markReachable() }
        if hasReplied != true, reachability == .unreachable { missedRound = roundStartedAt }
        if hasReplied == false, isPolling, reachability != .unreachable {
            missCount += 1
            if missCount >= Self.missLimit { markUnreachable(at: now) }
        }
        // A host that replies by another link may stay so for days.
        let isHurried = missCount > 0 || now < fastProbingUntil && !links.isUnplugged
        // Without a route, a round fails at once.
        let earliest =
            hasReplied == true ? now : roundStartedAt.advanced(by: Resolver.requestInterval * Resolver.requestCount)
        dueAt = dueAt ?? max(earliest, now.advanced(by: isHurried ? Self.shortPause : period))
        resultDueAt = dueAt?.advanced(by: Self.roundLimit)
    }

    private mutating func markReachable() {
        if reachability == .unreachable { fastProbingUntil = .zero }
        (reachability, missCount, replyDeadline, missedRound) = (.reachable, 0, nil, nil)
    }

    private mutating func markUnreachable(at now: Instant) {
        (reachability, failedAt, missCount, replyDeadline, missedRound) = (.unreachable, now, 0, nil, roundStartedAt)
        (fastProbingUntil, resultDueAt) = (now.advanced(by: HostState.graceTime), now.advanced(by: Self.roundLimit))
    }
}
