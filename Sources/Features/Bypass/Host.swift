import Model
import Wire

/// Turns the verdicts about a host into the course of its `Incident`.
struct Host {
    var incident = Incident()
    private var state: HostState?

    init() {}

    /// A host that had failed when the previous daemon ended, or this node's own.
    init(_ failure: Failure, at now: Instant) { incident = Incident(failure, at: now) }

    var failure: Failure? { incident.failure }

    /// The process of its daemon, while that is alive.
    var liveProcess: UInt64? { state?.daemon == .alive ? state?.process : nil }

    /// Whether its daemon is alive, and its pods are within reach.
    var isAlive: Bool { state?.daemon == .alive && state?.reachability == .reachable }

    /// Applies the verdict, which is nil for this node. Until `reconnectedAt`, kube-proxy may lack the API server.
    mutating func updateState(_ new: HostState?, reconnectedAt: Instant?, at now: Instant) {
        if let new, let cause = cause(after: new) { incident.enter(cause, daemon: new.process, at: now) }
        if new?.pods == .gone { incident.recordLostPods() }
        state = new
        if let liveProcess { incident.recordLiveDaemon(liveProcess, at: now) }
        incident.updateTimers(reconnectedAt: reconnectedAt, mayReset: new?.isCertain == true, at: now)
        incident.advance(to: now)
    }

    /// The new cause of the failure; nil if it stays.
    private func cause(after new: HostState) -> Failure.Cause? {
        if new.reachability == .unreachable { return failure?.cause == .unreachable ? nil : .unreachable }
        if new.pods != .noKnownFault { return failure?.cause == .unresponsive ? nil : .unresponsive }
        if failure?.cause == .unreachable { return .recovering }
        if failure?.cause == .unresponsive { return new.daemon == .shuttingDown ? .shuttingDown : .recovering }
        guard new.daemon != state?.daemon else { return nil }
        if new.daemon == .shuttingDown { return .shuttingDown }
        return new.daemon == .alive && failure?.cause == .shuttingDown ? .recovering : nil
    }
}
