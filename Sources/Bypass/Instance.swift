import ARP
import KubeWatch
import Reporting
import Wire

/// Decides which nodes have failed, and when their endpoints can be used again. What follows for each Service is a
/// `Plan`, which takes too long for the loop: it is made and applied on another thread, one at a time.
struct Instance {
    enum Event {
        case surroundings(Surroundings)
        /// A Service, an EndpointSlice or an Ingress has changed.
        case routingChanged
        /// What became of a `Directive.ask`.
        case resolved(Resolver.Report)
        /// What became of a `Directive.connect`.
        case connected(SocketAddress, ConnectOutcome)
        /// The end of a `Directive.apply`.
        case applied(Outcome)
        case timer
    }

    enum Directive: Hashable {
        case wake(at: Instant)
        /// Ask for this address by ARP or NDP.
        case ask(ScopedAddress)
        /// Try a TCP connection, which the table must not redirect.
        case connect(SocketAddress)
        /// Make the plan for these failures, and apply it.
        case apply([String: Failure])
        case log(String, MessageID)
        /// Write a Kubernetes Event.
        case warn(about: ObjectKey, reason: String, message: String)
    }

    /// The time between two questions to a host that sends no heartbeats.
    private static let pollPeriod = Duration.seconds(1)
    /// The same for all such hosts together, since each question is a broadcast.
    private static let pollGap = Duration.milliseconds(100)
    /// When a plan is tried again that the kernel has refused.
    private static let retryDelay = Duration.seconds(5)
    /// How long the API server may refuse lbd before its endpoints are too old to redirect to. A server that is
    /// starting refuses everybody for a moment.
    private static let refusalLimit = Duration.seconds(60)

    private(set) var surroundings: Surroundings
    private var hosts: [String: Host]
    private var probes = Probes()
    private(set) var report = Report()
    /// The failures of the last `Directive.apply`.
    private var requested: [String: Failure] = [:]
    private var isApplying = false
    /// When to apply a plan although the failures are the same.
    private var replanAt: Instant?
    /// When the refusal has lasted too long.
    private var staleAt: Instant?
    private var wakeAt: Instant?

    /// The instance of the node `nodeName`, which continues with the `failures` that the previous daemon knew.
    init(nodeName: String, failures: [String: Failure] = [:], at now: Instant) {
        surroundings = Surroundings(nodeName: nodeName)
        hosts = failures.mapValues { Host($0, at: now) }
    }

    /// The failed nodes.
    var failures: [String: Failure] { hosts.compactMapValues(\.failure) }

    /// Why nothing is bypassed, whatever happens; nil if all is set.
    func problem(at now: Instant) -> String? {
        guard surroundings.hasKubeProxy else { return "no kube-proxy has answered at 127.0.0.1:10256" }
        guard surroundings.hasKubeProxyRules else { return "netfilter on this node has no rules of kube-proxy" }
        return staleAt.flatMap { $0 <= now ? "the API server refuses to tell lbd the endpoints" : nil }
    }

    /// Handles an event and returns what to do about it, in order. The first event is `surroundings`.
    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .surroundings(let new):
            follow(new, at: now)
        case .routingChanged:
            guard !requested.isEmpty else { return [] }
            replanAt = now
        case .resolved(.answered(let address, by: _)):
            for name in hosts.keys { hosts[name]?.hearReply(to: .neighbour(address), at: now) }
        case .resolved(.ended(let address, answers: let answers)):
            end(.neighbour(address), isMiss: answers.isEmpty, at: now)
        case .resolved(.failed(let address)):
            end(.neighbour(address), isMiss: false, at: now)
        case .connected(let address, let result):
            for name in hosts.keys where result != .failed { hosts[name]?.hearReply(to: .connect(address), at: now) }
            end(.connect(address), isMiss: result == .failed, at: now)
            if let node = probes.finish(address, result) { hosts[node]?.restore(address) }
        case .applied(let outcome):
            directives = finish(outcome, at: now)
        case .timer:
            wakeAt = nil
        }
        return directives + act(at: now)
    }

    private mutating func follow(_ new: Surroundings, at now: Instant) {
        if !requested.isEmpty, new.nodes != surroundings.nodes || new.uplinks != surroundings.uplinks { replanAt = now }
        surroundings = new
        staleAt = new.isRefused ? staleAt ?? now.advanced(by: Self.refusalLimit) : nil
        let before = hosts
        hosts = [:]
        for name in new.nodes.keys where name != new.nodeName {
            hosts[name] = before[name] ?? Host(askAt: now.advanced(by: Self.pollPeriod))
        }
    }

    private mutating func end(_ question: Host.Question, isMiss: Bool, at now: Instant) {
        let period = max(Self.pollPeriod, Self.pollGap * hosts.values.count(where: \.isPolled))
        for name in hosts.keys { hosts[name]?.end(question, isMiss: isMiss, period: period, at: now) }
    }

    private mutating func finish(_ outcome: Outcome, at now: Instant) -> [Directive] {
        isApplying = false
        if outcome.problem != nil, !requested.isEmpty { replanAt = replanAt ?? now.advanced(by: Self.retryDelay) }
        probes.targets = outcome.targets
        let awaited = Set(outcome.targets.values.lazy.map(\.node))
        for (name, failure) in requested where failure.cause == .recovering && !awaited.contains(name) {
            if hosts[name]?.failure == failure { hosts[name]?.recover() }
        }
        return report.adopt(outcome, of: requested, writesEvents: isReporter)
    }

    /// Whether this node writes the Events: the first by name that lives. One that has lost several others and hears
    /// none is more likely cut off itself.
    private var isReporter: Bool {
        let living = hosts.filter { !$0.value.isPolled }.keys
        return living.allSatisfy { surroundings.nodeName < $0 } && (!living.isEmpty || surroundings.signals.count <= 1)
    }

    private mutating func act(at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        if problem(at: now) != nil { hosts = [:] }
        for name in hosts.keys.sorted() {
            hosts[name]?.follow(name, in: surroundings, at: now)
            switch hosts[name]?.advance(to: now) {
            case .neighbour(let address): directives.append(.ask(address))
            case .connect(let address): directives.append(.connect(address))
            case nil: break
            }
        }
        directives += probes.takeDue(at: now).map(Directive.connect)
        let failures = failures
        if !isApplying, failures != requested || replanAt.map({ $0 <= now }) ?? false {
            (requested, isApplying, replanAt) = (failures, true, nil)
            directives.insert(.apply(failures), at: 0)
        }
        let deadlines =
            hosts.values.map(\.nextDeadline) + [
                probes.nextDeadline, isApplying ? nil : replanAt, hosts.isEmpty ? nil : staleAt,
            ]
        if let next = deadlines.compactMap({ $0 }).min(), next != wakeAt {
            wakeAt = next
            directives.append(.wake(at: next))
        }
        return directives
    }
}
