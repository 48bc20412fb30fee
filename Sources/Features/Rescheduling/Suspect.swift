import Model
import Wire

/// Finds out whether a node is lost. While its host is unreachable, each round reads its kubelet's Lease.
struct Suspect {
    enum State {
        case unknown
        /// Its kernel replies, so only lbd has failed there.
        case replying
        /// Its kernel does not reply.
        case silent
        /// Its kernel does not reply, but its kubelet reaches the API server.
        case renewing
        /// Neither has been heard for long enough.
        case lost
    }

    /// How long a host must be unreachable.
    static let waitSeconds = 10
    /// How late a kubelet's renewal may be. It adds up to 4 % of jitter itself.
    private static let renewalMargin = Duration.milliseconds(1_500)
    /// The time between two rounds: until the node is lost, and from then on.
    private static let (shortPeriod, longPeriod) = (Duration.seconds(1), Duration.seconds(2))
    /// How long the evidence of a round counts. It outlasts a period, or an eviction could have to wait for a round.
    private static let freshTime = Duration.seconds(3)

    private(set) var state = State.unknown
    /// When the next round begins; nil during one.
    private(set) var roundAt: Instant? = .zero
    private var begunAt = Instant.zero
    /// The Lease's renewTime, and since when every round has found it. No two clocks are compared.
    private var lease: (renewTime: String, since: Instant)?
    private var leaseProblem: String?
    private var confirmedAt = Instant.zero
    /// When to look at its pods next.
    var reviewAt = Instant.zero
    /// Whether its Node has the taint. Another node that removes it has seen it alive, so that needs new evidence.
    var isTainted = false { didSet { if oldValue, !isTainted { restartWait() } } }

    var isSilent: Bool { state != .unknown && state != .replying }
    var isAlive: Bool { state == .replying || state == .renewing }
    private var period: Duration { state == .lost ? Self.longPeriod : Self.shortPeriod }

    /// Why an unreachable host does not count as lost, however long that lasts.
    var objection: String? {
        leaseProblem.map { "cannot read its kubelet's Lease: \($0)" }
            ?? (state == .renewing ? "its kubelet still renews its Lease" : nil)
    }

    /// Whether a round has just found it lost.
    func isConfirmed(at now: Instant) -> Bool { state == .lost && confirmedAt.duration(to: now) < Self.freshTime }

    /// Returns whether to read the Lease now.
    mutating func beginRound(at now: Instant) -> Bool {
        guard isSilent, let due = roundAt, due <= now else { return false }
        // This process has stalled, and the host may have been back meanwhile.
        if begunAt.duration(to: now) > period + Self.freshTime { restartWait() }
        (roundAt, begunAt) = (nil, now)
        return true
    }

    /// Discards the evidence so far.
    mutating func restartWait() {
        (lease, reviewAt) = (nil, .zero)
        if state == .lost { state = .silent }
    }

    /// Applies the verdict about its host.
    mutating func updateHostState(_ host: HostState?) {
        if host?.reachability == .unreachable, host?.isCertain == true {
            if !isSilent { state = .silent }
            return
        }
        let new: State = host?.reachability == .reachable ? .replying : .unknown
        if new != state { restartWait() }
        state = new
    }

    /// Ends the round with the answer about the Lease.
    mutating func handleLeaseResponse(_ answer: Step.Answer, at now: Instant) {
        defer { roundAt = begunAt.advanced(by: period) }
        leaseProblem = if case .failed(_, let problem) = answer { problem } else { nil }
        guard case .lease(let new) = answer, isSilent else { return restartWait() }
        guard let lease, lease.renewTime == new.renewTime else {
            if lease != nil { state = .renewing }
            lease = (new.renewTime, now)
            return
        }
        // A kubelet renews four times in the Lease's duration.
        let interval = Duration.seconds(max(Self.waitSeconds, Int(new.leaseDurationSeconds) / 4))
        guard lease.since.duration(to: now) >= interval + Self.renewalMargin else { return }
        (state, confirmedAt) = (.lost, begunAt)
    }
}

/// The spec of a Lease in kube-node-lease.
struct KubeletLease: Decodable, Sendable {
    var renewTime: String
    var leaseDurationSeconds: Int32
}
