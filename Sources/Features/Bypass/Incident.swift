import Model
import Wire

/// The course of a node's failure, and the times at which it changes by itself.
///
/// ```
///  up ──► shuttingDown ──► unreachable ◄──► recovering ──► up
///   ├──────────────────────────┘ ▲             ▲
///   └────────► unresponsive ◄────┴─────────────┘
/// ```
struct Incident {
    /// How long a host may be unreachable before connections are reset. A cable that is back by then breaks nothing.
    private static let resetDelay = HostState.graceTime
    /// How long a recovering node's endpoints are probed. By then Kubernetes knows their state, and a NetworkPolicy may
    /// be what refuses the probes.
    private static let recoveryLimit = Duration.seconds(120)
    /// How long kube-proxy and ingress controllers may take to hear of a change.
    private static let lagLimit = Duration.seconds(60)
    /// How long a shutdown may take. A host that still replies has probably rebooted without lbd.
    private static let shutdownLimit = Duration.seconds(300)
    /// How long either kernel may still drop packets after a link is back. One that has sent its last ARP or NDP
    /// request in vain waits for a second, and then discards all that it has queued for that neighbour. lbd's own
    /// question ends this only for one address family.
    private static let neighbourLimit = Duration.milliseconds(1_500)
    /// How late a timer may be on a machine that is merely busy.
    private static let stallLimit = Duration.milliseconds(200)

    /// nil while the node is up.
    private(set) var failure: Failure?
    /// When the present cause has lasted too long.
    private var expiresAt: Instant?
    /// When kube-proxy will have caught up.
    private var lagEndsAt: Instant?
    /// Until when only a probe shows that an endpoint can be reached, even if the host has not rebooted.
    private var settlesAt: Instant?

    init() {}

    init(_ failure: Failure, at now: Instant) {
        self.failure = failure
        if !failure.isOverdue { expiresAt = Self.limit(of: failure.cause).map(now.advanced) }
    }

    var nextDeadline: Instant? { [expiresAt, lagEndsAt, settlesAt].compactMap { $0 }.min() }

    /// Begins a failure, or changes its cause. `daemon` is the node's last known process.
    mutating func enter(_ cause: Failure.Cause, daemon: UInt64?, at now: Instant) {
        settlesAt = cause == .recovering && failure?.cause == .unreachable ? now.advanced(by: Self.neighbourLimit) : nil
        // A node that returns replaces its endpoints, and may bring the API server back.
        let isLagging = cause == .recovering || failure?.isLagging == true
        failure = Failure(
            cause: cause, since: failure?.since ?? now, daemon: failure.map(\.daemon) ?? daemon, isLagging: isLagging)
        expiresAt = Self.limit(of: cause).map(now.advanced)
        if cause == .recovering { lagEndsAt = now.advanced(by: Self.lagLimit) }
    }

    /// Ends the recovery: no endpoint is left to wait for.
    mutating func end() { self = Incident() }

    /// Stops and starts the timers. Time without the API server does not count, since Kubernetes learns nothing then;
    /// `reconnectedAt` is nil meanwhile, and otherwise when kube-proxy will have the server back.
    mutating func updateTimers(reconnectedAt: Instant?, mayReset: Bool, at now: Instant) {
        func deadline(_ running: Instant?, _ limit: Duration) -> Instant? {
            reconnectedAt.map { max($0, running ?? now.advanced(by: limit)) }
        }
        lagEndsAt = failure?.isLagging == true ? deadline(lagEndsAt, Self.lagLimit) : nil
        if failure?.cause == .recovering { expiresAt = deadline(expiresAt, Self.recoveryLimit) }
        if failure?.cause == .unreachable, !mayReset { failure?.isOverdue = false }
        if failure?.cause == .unreachable, failure?.isOverdue == false {
            expiresAt = mayReset ? expiresAt ?? now.advanced(by: Self.resetDelay) : nil
        }
    }

    /// Does what is due.
    mutating func advance(to now: Instant) {
        if let due = settlesAt, due <= now { settlesAt = nil }
        if let due = lagEndsAt, due <= now {
            lagEndsAt = nil
            failure?.isLagging = false
        }
        guard let due = expiresAt, due <= now else { return }
        expiresAt = nil
        switch failure?.cause {
        // This process was stalled, so the verdict may be about to change.
        case .unreachable where due.duration(to: now) > Self.stallLimit:
            expiresAt = now.advanced(by: Self.stallLimit * 2)
        case .unreachable: failure?.isOverdue = true
        case .shuttingDown: enter(.recovering, daemon: nil, at: now)
        case .unresponsive: break
        case .recovering, nil: end()
        }
    }

    /// Records that this process is heard on the node.
    mutating func recordLiveDaemon(_ daemon: UInt64, at now: Instant) {
        if let due = settlesAt, now < due { return }
        if failure?.cause == .recovering, failure?.daemon == daemon { failure?.isIntact = true }
    }

    /// Records that the node's pods have ended while its daemon ran on, so that this process says nothing about them.
    mutating func recordLostPods() { failure?.daemon = nil }

    /// Records that no listed endpoint is avoided any more while this process runs on the node.
    mutating func confirm(daemon: UInt64) { if failure?.isRouted == true { failure?.daemon = daemon } }

    /// Records how the probe of an endpoint has ended.
    mutating func recordProbeResult(_ result: ConnectOutcome, from endpoint: SocketAddress, _ target: Probes.Target) {
        guard var changed = failure, changed.cause == .recovering else { return }
        switch result {
        // No NetworkPolicy keeps a node from its own pods, so this one is gone.
        case .failed where changed.isPresumed: (changed.isPresumed, changed.restored) = (false, [])
        case .failed: return
        case .accepted, .refused:
            if !target.isOnHostNetwork { changed.isRouted = true }
            if result == .accepted || target.mayRefuse || changed.isPresumed { changed.restored.insert(endpoint) }
        }
        failure = changed
    }

    /// Records that Kubernetes has dropped an endpoint.
    mutating func recordDroppedEndpoint(at now: Instant) {
        failure?.isLagging = true
        lagEndsAt = nil
        if failure?.cause == .recovering { expiresAt = expiresAt.map { max($0, now.advanced(by: Self.lagLimit)) } }
    }

    private static func limit(of cause: Failure.Cause) -> Duration? {
        switch cause {
        case .unreachable: resetDelay
        case .shuttingDown: shutdownLimit
        case .recovering: recoveryLimit
        case .unresponsive: nil
        }
    }
}
