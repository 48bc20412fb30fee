import Reporting
import Wire

@testable import Balancer
@testable import Bypass

/// What a daemon's `Bypasser` holds.
final class BypassShell {
    /// Work that has finished in the background.
    enum Completion {
        case connected(SocketAddress, ConnectOutcome)
        case planned(Plan)
    }

    var instance: Bypass.BypassController
    /// Whether the daemon has started before kube-proxy.
    let mayHaveBooted: Bool
    var events = Mailbox<Bypass.BypassController.Event>()
    var handover: Bypass.Handover?
    /// Since when the lists are complete.
    var listedSince: Instant?
    /// The addresses whose connections have been reset.
    var overdue: Set<IPAddress> = []
    var sweeps = Sweeps()

    init(nodeName: String, handover: Bypass.Handover?, mayHaveBooted: Bool, at now: Instant) {
        (self.handover, self.mayHaveBooted) = (handover, mayHaveBooted)
        instance = Bypass.BypassController(nodeName: nodeName, after: handover, at: now)
    }

    func ports(for failures: [String: Failure], in view: any ClusterView) -> [ServicePort] {
        handover?.ports
            ?? ServicePort.all(in: view.routing, on: Set(failures.keys), after: instance.history, instance.surroundings)
    }
}

/// The bypass of each daemon, wired as `Bypasser` wires it, under a service manager that keeps the table over a
/// restart.
extension World {
    static let connectTimeout = Duration.milliseconds(500)

    mutating func startBypass(of daemon: Daemon) {
        guard scenario.hasPods else { return }
        let handover = daemon.bypassHandover.take().flatMap { Bypass.Handover($0, at: now) }
        if let handover { deliver(.feature(.inherited(unreachable: handover.unreachable)), to: daemon) }
        daemon.bypass = BypassShell(
            nodeName: daemon.name, handover: handover, mayHaveBooted: !machines[daemon.index].hasProxyListed, at: now)
        if handover == nil { machines[daemon.index].table = Plan.Table() }
    }

    func saveBypassHandover(of daemon: Daemon) {
        guard let shell = daemon.bypass, let view = daemon.balancer?.view else { return }
        let failures = shell.instance.failures
        guard !failures.isEmpty else { return }
        let (nodes, ports) = (shell.instance.surroundings.nodes, shell.ports(for: failures, in: view))
        daemon.bypassHandover =
            Bypass.Handover(nodes: nodes, ports: ports, history: shell.instance.history, failures: failures, at: now)
            .bytes
    }

    /// The kernel deletes the table with its owner's socket.
    func endBypass(of daemon: Daemon) {
        guard daemon.bypass.take() != nil, daemon.bypassHandover == nil else { return }
        machines[daemon.index].table = Plan.Table()
    }

    mutating func updateBypass(_ changes: Set<ViewPart>, of daemon: Daemon) {
        guard !changes.isEmpty, let shell = daemon.bypass, let view = daemon.balancer?.view else {
            return
        }
        let isNewlyListed = shell.listedSince == nil && view.phase == .current
        if isNewlyListed { (shell.listedSince, shell.handover) = (now, nil) }
        guard shell.listedSince != nil || shell.handover != nil && !view.interfaces.isEmpty else { return }
        if isNewlyListed || !changes.isDisjoint(with: [.phase, .nodes, .hosts, .networks]) {
            var surroundings = Surroundings(view, inherited: shell.handover?.nodes)
            surroundings.mayHaveBooted = shell.mayHaveBooted
            if surroundings != shell.instance.surroundings { bypass(.surroundings(surroundings), by: daemon) }
        }
        if isNewlyListed || !changes.isDisjoint(with: [.services, .endpoints, .routes]) {
            bypass(.routingChanged, by: daemon)
        }
    }

    mutating func fireBypassTimer(of daemon: Daemon) { bypass(.timer, by: daemon) }

    mutating func complete(_ completion: BypassShell.Completion, of daemon: Daemon) {
        // Checked when it is due: a process that is frozen while it applies a plan cannot take that back.
        if case .planned(let plan) = completion {
            checkResets(to: plan.overdue.subtracting(daemon.bypass?.overdue ?? []), by: daemon)
            daemon.bypass?.overdue = plan.overdue
        }
        guard daemon.frozenUntil == nil else { return daemon.inbox.append(.bypass(completion)) }
        switch completion {
        case .connected(let address, let result): bypass(.connected(address, result), by: daemon)
        case .planned(let plan):
            let machine = machines[daemon.index]
            if machine.table.routes.isEmpty, !plan.table.routes.isEmpty { requests.bypassCount += 1 }
            if !scenario.mutations.installsNoTable { machine.table = plan.table }
            resetIdleConnections(by: plan, on: daemon.index)
            daemon.bypass?.sweeps.request()
            bypass(.applied(plan.outcome), by: daemon)
        }
    }

    private mutating func bypass(_ event: Bypass.BypassController.Event, by daemon: Daemon) {
        guard let shell = daemon.bypass else { return }
        shell.events.append(event)
        while let event = shell.events.begin() {
            let directives = shell.instance.handle(event, at: now)
            for directive in traced(directives, of: daemon) { carryOut(directive, in: shell, of: daemon) }
            shell.events.end()
        }
    }

    private mutating func carryOut(
        _ directive: Bypass.BypassController.Directive, in shell: BypassShell, of daemon: Daemon
    ) {
        switch directive {
        case .wake(at: let instant): wake(.bypass, of: daemon, at: instant)
        case .connect(let address):
            let result = connect(to: address, from: daemon)
            let end = now.advanced(by: result == .failed ? Self.connectTimeout : delay() + delay())
            schedule.add(.bypass(daemon.index, process: daemon.process, .connected(address, result)), at: end)
        case .justBooted(let hasJustBooted): deliver(.feature(.justBooted(hasJustBooted)), to: daemon)
        case .apply(let failures):
            guard let view = daemon.balancer?.view else { return }
            Log.line("\(daemon.name) plans for \(Self.text(failures.mapValues(\.cause)))", at: now)
            checkEvidence(against: Set(failures.filter { !$0.value.isPresumed }.keys), at: daemon)
            let history = scenario.mutations.forgetsDroppedEndpoints ? Bypass.History() : shell.instance.history
            var ports = shell.ports(for: failures, in: view)
            for index in ports.indices { ports[index].isIngressBackend = scenario.hasOpenConnections }
            let made = Plan(ports, failures, after: history, shell.instance.surroundings)
            plan(.bypass(daemon.index, process: daemon.process, .planned(made)), within: .milliseconds(20))
        case .log(let text, _): Log.line("\(daemon.name): \(text)", at: now)
        case .warn(about: let service, let reason, let message):
            deliver(.feature(.warning(about: service, reason: reason, message: message)), to: daemon)
        }
    }

    /// How a TCP connection to a pod or a host ends. The address of a pod that is starting may not exist yet.
    mutating func connect(to address: SocketAddress, from daemon: Daemon) -> ConnectOutcome {
        let pod = replicas.first { $0.addresses.contains(address) }
        guard let node = pod?.node ?? daemons.firstIndex(where: { $0.address == address.address }),
            connects(daemon.index, node), !isLost(lan), !isLost(lan)
        else { return .failed }
        guard pod != nil || !dropsTCPProbes && losses.carries(.streams, from: daemon.index, to: node) else {
            return .failed
        }
        guard let pod else { return daemons[node].isAlive ? .accepted : .refused }
        guard node == daemon.index || machines[node].hasPodNetwork && !pod.dropsProbes else { return .failed }
        if scenario.hasPolicy, node != daemon.index, address == pod.listedAddress { return .refused }
        // lbd starts before the kubelet.
        guard address == pod.address, node != daemon.index || pod.listens(at: now) else { return .failed }
        return pod.listens(at: now) ? .accepted : Bool.random(using: &rng) ? .refused : .failed
    }

    /// How a probe of a pod's program ends.
    mutating func probePod(at address: SocketAddress, from daemon: Daemon) -> PodProbeOutcome {
        requests.podProbeCount += 1
        return switch connect(to: address, from: daemon) {
        case .accepted: replicas.contains { $0.address == address && $0.isHung } ? .queued : .accepted
        case .refused: .refused
        case .failed: .failed
        }
    }

    private static func text(_ values: [String: some Any]) -> String {
        "[" + values.map { "\($0.key) \($0.value)" }.sorted().joined(separator: ", ") + "]"
    }
}
