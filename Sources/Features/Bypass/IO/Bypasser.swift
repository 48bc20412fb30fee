import EventLoop
import FeatureAPI
internal import Glibc
import Model
import Netfilter
import Reporting
import System
import Wire

/// The feature that keeps traffic away from the pods of failed nodes. Carries out the `BypassController`'s directives.
package final class Bypasser: Feature {
    /// After the sockets, so that a reply that has arrived is read before its deadline is judged.
    private static let timerPriority: Int64 = 10

    private unowned let host: any FeatureHost
    private let worker: Worker
    private let plane: DataPlane
    private var instance: BypassController
    private var events = Mailbox<BypassController.Event>()
    private var timer: Timer?
    private var sweeps = Sweeps()
    private var sweepTimer: Timer?
    private var probes: [SocketAddress: TCPProbe] = [:]
    /// What the previous daemon knew. It stands in for the cluster's objects until they are listed.
    private var handover: Handover?
    private var isListed = false
    private var isKernelChecked = false
    private var kernelProblem: String?

    /// Continues what the previous daemon left in the runtime folder. `inherited` has its tables.
    package init(host: any FeatureHost, inherited: NFTables?) throws(Errno) {
        self.host = host
        let (loop, path) = (host.loop, Self.handoverPath(host))
        handover = (try? File.read(path, limit: AtomicFile.maximumLength)).flatMap { Handover($0, at: loop.now) }
        unlink(path)
        worker = try Worker(loop: loop)
        plane = DataPlane(inherited: handover == nil ? nil : inherited)
        instance = BypassController(nodeName: host.view.nodeName, after: handover, at: loop.now)
        timer = try loop.timer(priority: Self.timerPriority) { [unowned self] in handle(.timer) }
        sweepTimer = try loop.timer { [unowned self] in sweep() }
        if let handover { host.reportToBalancer(.inherited(unreachable: handover.unreachable)) }
        update([.networks])
    }

    private static func handoverPath(_ host: any FeatureHost) -> String { "\(host.runtimeFolder)/bypass.json" }

    /// Passes the changes on, once the lists are complete or a handover stands in for them.
    package func update(_ changes: Set<ViewPart>) {
        let isNewlyListed = !isListed && !changes.isDisjoint(with: [.phase, .routes]) && noticeLists()
        guard isListed || handover != nil && !host.view.interfaces.isEmpty else { return }
        if isNewlyListed || !changes.isDisjoint(with: [.phase, .nodes, .hosts, .networks, .kubeProxy]) {
            var surroundings = Surroundings(host.view, inherited: handover?.nodes)
            surroundings.hasKubeProxyRules = handover != nil || host.hasKubeProxyRules
            surroundings.mayHaveBooted = host.wereKubeProxyRulesMissing
            if surroundings != instance.surroundings { handle(.surroundings(surroundings)) }
            checkKernel()
            sweep()
        }
        if isNewlyListed || !changes.isDisjoint(with: [.services, .endpoints, .routes]) { handle(.routingChanged) }
    }

    /// Returns whether all lists are complete now. A plan from partial ones could drop an endpoint or a restriction.
    private func noticeLists() -> Bool {
        guard host.view.phase == .current else { return false }
        host.watchRoutes()
        guard host.view.routes != nil else { return false }
        (isListed, handover) = (true, nil)
        return true
    }

    private func checkKernel() {
        let surroundings = instance.surroundings
        guard !isKernelChecked, surroundings.hasKubeProxy, let own = surroundings.nodes[surroundings.nodeName] else {
            return
        }
        isKernelChecked = true
        worker.run { [plane] in
            plane.check(for: own)
        } completion: { [unowned self] problem in
            kernelProblem = problem
            if let problem { host.report.notify("\(problem): failed nodes are not bypassed", .cannotBypass) }
        }
    }

    /// Adds the Services with pods on failed nodes, and what prevents a bypass.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        let problem = instance.problem(at: host.loop.now) ?? kernelProblem
        return { [report = instance.report, now = host.loop.now] status in
            status.bypassProblem = problem
            report.describe(&status, at: now)
        }
    }

    /// Hands a bypass over at a restart. Otherwise the kernel removes the tables with the process.
    package func stop(isRestart: Bool) {
        let failures = instance.failures
        guard isRestart, !failures.isEmpty else { return }
        let left = Handover(
            nodes: instance.surroundings.nodes, ports: ports(for: failures)(), history: instance.history,
            failures: failures, at: host.loop.now)
        do throws(Errno) {
            try AtomicFile.write(path: Self.handoverPath(host), contents: left.bytes, mode: 0o600, isDurable: false)
            plane.bequeath()
        } catch {
            host.report.warn("\(error); after the restart, no node is bypassed until the API server responds")
        }
    }

    /// Reads the ports that these failures concern. The result can be called on another thread.
    private func ports(for failures: [String: Failure]) -> @Sendable () -> [ServicePort] {
        let (history, surroundings) = (instance.history, instance.surroundings)
        return { [inherited = handover?.ports, routing = host.view.routing] in
            inherited ?? ServicePort.all(in: routing, on: Set(failures.keys), after: history, surroundings)
        }
    }

    private func handle(_ event: BypassController.Event) {
        events.append(event)
        while let event = events.begin() {
            for directive in instance.handle(event, at: host.loop.now) { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: BypassController.Directive) {
        switch directive {
        case .wake(at: let instant): timer?.arm(at: instant)
        case .connect(let address): connect(to: address)
        case .justBooted(let hasJustBooted): host.reportToBalancer(.justBooted(hasJustBooted))
        case .apply(let failures):
            let (history, surroundings) = (instance.history, instance.surroundings)
            worker.run { [plane, ports = ports(for: failures)] in
                plane.apply(Plan(ports(), failures, after: history, surroundings))
            } completion: { [unowned self] in
                handle(.applied($0))
                sweeps.request()
                sweep()
            }
        case .log(let text, let id): host.report.notifyAndKeep(text, id)
        case .warn(about: let service, let reason, let message):
            host.reportToBalancer(.warning(about: service, reason: reason, message: message))
        }
    }

    /// Ends the connections that were redirected from pods that are back, if that is due.
    private func sweep() {
        guard isListed, instance.surroundings.hasKubeProxy else { return }
        guard sweeps.begin(at: host.loop.now) else {
            if let due = sweeps.nextDeadline { sweepTimer?.arm(at: due) }
            return
        }
        worker.run {
            [plane, slices = host.view.routing.slices, hosts = host.view.hosts, isOverdue = sweeps.isOverdue] in
            plane.sweep { Sweeps.Sweep(slices: slices, hosts: hosts, isOverdue: isOverdue) }
        } completion: { [unowned self] hasMore in
            sweeps.finish(hasMore: hasMore, at: host.loop.now)
            sweep()
        }
    }

    private func connect(to address: SocketAddress) {
        var options = TCPOptions()
        // The table does not redirect packets with this priority.
        options.priority = HostState.probePriority
        let probe = TCPProbe(address, options: options)
        probes[address] = probe
        probe.wait(on: host.loop, timeout: Probes.timeout) { [unowned self] result in
            probes[address] = nil
            handle(.connected(address, ConnectOutcome(result)))
        }
    }
}
