import KubeWatch
import Reporting
import Wire

/// Tracks the failed nodes, and decides when their endpoints can be used again. What follows for each Service is a
/// `Plan`, which takes too long for the loop: it is made and applied on another thread, one at a time.
struct BypassController {
    enum Event {
        case surroundings(Surroundings)
        /// A Service, an EndpointSlice or a route has changed.
        case routingChanged
        /// What became of a `Directive.connect`.
        case connected(SocketAddress, ConnectOutcome)
        /// The end of a `Directive.apply`.
        case applied(Outcome)
        case timer
    }

    enum Directive: Hashable {
        case wake(at: Instant)
        /// Try a TCP connection, which the table must not redirect.
        case connect(SocketAddress)
        /// Tell the Balancer whether this node has just booted.
        case justBooted(Bool)
        /// Make the plan for these failures and the `history`, and apply it.
        case apply([String: Failure])
        case log(String, MessageID)
        /// Write a Kubernetes Event.
        case warn(about: ObjectKey, reason: String, message: String)
    }

    /// When a plan is tried again that the kernel has refused.
    private static let retryDelay = Duration.seconds(5)
    /// How long the API server may refuse lbd before its endpoints are too old to redirect to. A server that is
    /// starting refuses everybody for a moment.
    private static let refusalLimit = Duration.seconds(60)
    /// How long kube-proxy may take to find a returned API server. client-go waits for up to a minute before it
    /// watches again, and as long again before it lists.
    private static let reconnectionLimit = Duration.seconds(130)

    private(set) var surroundings: Surroundings
    private var hosts: [String: Host]
    private var probes = Probes()
    private(set) var report = Report()
    private(set) var history: History
    /// Whether this node's own pods have been suspected, which happens once after a boot.
    private var hasSuspectedOwnPods = false
    /// The last `Directive.justBooted`.
    private var hasJustBooted = false
    /// The failures of the last `Directive.apply`.
    private var requested: [String: Failure] = [:]
    private var isApplying = false
    /// When to apply a plan although the failures are the same.
    private var replanAt: Instant?
    /// When the refusal has lasted too long.
    private var staleAt: Instant?
    /// When kube-proxy will have the API server back after its last outage.
    private var reconnectedAt = Instant.zero
    private var wakeAt: Instant?

    /// The controller of the node `nodeName`, which continues with what the previous daemon knew.
    init(nodeName: String, after handover: Handover? = nil, at now: Instant) {
        surroundings = Surroundings(nodeName: nodeName)
        hosts = handover?.failures.mapValues { Host($0, at: now) } ?? [:]
        history = handover?.history ?? History()
    }

    /// The failed nodes.
    var failures: [String: Failure] { hosts.compactMapValues(\.failure) }

    /// Why nothing is bypassed, whatever happens; nil if all is set.
    func problem(at now: Instant) -> String? {
        guard surroundings.hasKubeProxy else { return "no kube-proxy has answered at 127.0.0.1:10256" }
        guard surroundings.hasKubeProxyRules else { return "netfilter on this node has no rules of kube-proxy" }
        return isStale(at: now) ? "the API server refuses to tell lbd the endpoints" : nil
    }

    private func isStale(at now: Instant) -> Bool { staleAt.map { $0 <= now } ?? false }

    /// Handles an event and returns what to do about it, in order. The first event is `surroundings`.
    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .surroundings(let new):
            updateSurroundings(new, at: now)
        case .routingChanged:
            guard !requested.isEmpty else { return [] }
            replanAt = now
        case .connected(let address, let result):
            if let target = probes.finish(address) {
                hosts[target.node]?.incident.recordProbeResult(result, from: address, target)
            }
        case .applied(let outcome):
            directives = finish(outcome, at: now)
        case .timer:
            wakeAt = nil
        }
        return directives + act(at: now)
    }

    private mutating func updateSurroundings(_ new: Surroundings, at now: Instant) {
        let old = surroundings
        if !requested.isEmpty,
            (new.nodes, new.uplinks, new.hasKubeProxyRules) != (old.nodes, old.uplinks, old.hasKubeProxyRules)
        {
            replanAt = now
        }
        surroundings = new
        if new.isUpToDate, !old.isUpToDate { reconnectedAt = now.advanced(by: Self.reconnectionLimit) }
        staleAt = new.isRefused ? staleAt ?? now.advanced(by: Self.refusalLimit) : nil
        let before = hosts
        hosts = before.filter { $0.key == new.nodeName }
        for name in new.nodes.keys where name != new.nodeName {
            hosts[name] = before[name] ?? Host()
        }
        guard new.mayHaveBooted, new.hasKubeProxy, !hasSuspectedOwnPods, hosts[new.nodeName] == nil else { return }
        hasSuspectedOwnPods = true
        hosts[new.nodeName] = Host(Failure(cause: .recovering, since: now, isPresumed: true, isRouted: true), at: now)
    }

    private mutating func finish(_ outcome: Outcome, at now: Instant) -> [Directive] {
        isApplying = false
        if outcome.problem != nil, !requested.isEmpty { replanAt = replanAt ?? now.advanced(by: Self.retryDelay) }
        (probes.targets, history) = (outcome.targets, outcome.history)
        for name in outcome.newDrops { hosts[name]?.incident.recordDroppedEndpoint(at: now) }
        for (name, failure) in requested where failure.cause == .recovering && !outcome.awaited.contains(name) {
            guard hosts[name]?.failure == failure else { continue }
            if !outcome.lagging.contains(name) {
                hosts[name]?.incident.end()
            } else if let daemon = hosts[name]?.liveProcess {
                hosts[name]?.incident.confirm(daemon: daemon)
            }
        }
        return report.adopt(outcome, of: requested, writesEvents: isReporter)
    }

    /// Whether this node writes the Events: the first by name that lives. One that has lost several others and hears
    /// none is more likely cut off itself.
    private var isReporter: Bool {
        let living = hosts.filter(\.value.isAlive).keys
        let daemonCount = surroundings.hosts.values.count { $0.daemon != .absent }
        return living.allSatisfy { surroundings.nodeName < $0 } && (!living.isEmpty || daemonCount <= 1)
            && !surroundings.isUnplugged
    }

    private mutating func act(at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        let own = surroundings.nodeName
        // After a boot, this node's pods are probed while kube-proxy starts.
        if problem(at: now) != nil { hosts = hosts.filter { $0.key == own && !isStale(at: now) } }
        let reconnectedAt = surroundings.isUpToDate ? reconnectedAt : nil
        for name in hosts.keys {
            hosts[name]?.updateState(surroundings.hosts[name], reconnectedAt: reconnectedAt, at: now)
        }
        if hosts[own]?.failure == nil { hosts[own] = nil }
        if hasJustBooted != (hosts[own]?.failure?.isPresumed == false) {
            hasJustBooted.toggle()
            directives.append(.justBooted(hasJustBooted))
        }
        directives += probes.drainDue(at: now).map(Directive.connect)
        let failures = failures
        if !isApplying, failures != requested || replanAt.map({ $0 <= now }) ?? false {
            (requested, isApplying, replanAt) = (failures, true, nil)
            directives.insert(.apply(failures), at: 0)
        }
        let deadlines =
            hosts.values.map(\.incident.nextDeadline) + [
                probes.nextDeadline, isApplying ? nil : replanAt, hosts.isEmpty ? nil : staleAt,
            ]
        if let next = deadlines.compactMap({ $0 }).min(), next != wakeAt {
            wakeAt = next
            directives.append(.wake(at: next))
        }
        return directives
    }
}
