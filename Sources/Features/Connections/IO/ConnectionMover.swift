import EventLoop
import FeatureAPI
import Model
import Netfilter
import Reporting
import System
import Wire

/// Hands open connections over between nodes: it carries out the directives of `HandoverController`.
package final class ConnectionMover: Feature {
    private unowned let host: any FeatureHost
    private let worker: Worker
    private let kernel = Kernel()
    private let takeoverTable = KernelTable("lbd-takeover", isOwned: true)
    private var instance: HandoverController
    private var events = Mailbox<HandoverController.Event>()
    private var timer: Timer?
    private var probes: [SocketAddress: TCPProbe] = [:]
    private var isStarted = false

    /// Does nothing until kube-proxy is healthy.
    package init(host: any FeatureHost) throws(Errno) {
        self.host = host
        worker = try Worker(loop: host.loop)
        instance = HandoverController(
            nodeName: host.view.nodeName, number: UInt32(truncatingIfNeeded: try Random.seed()))
        timer = try host.loop.timer { [unowned self] in handle(.timer) }
    }

    /// Checks the kernel, once, and reports if it supports handovers. After a takeover it follows the other nodes.
    package func update(_ changes: Set<ViewPart>) {
        if isStarted, !changes.isDisjoint(with: [.hosts, .owned]),
            let surroundings = instance.takeovers.surroundings(in: host.view)
        {
            handle(.surroundings(surroundings))
        }
        // Without kube-proxy, as with Cilium, the connections are not in conntrack.
        guard !isStarted, changes.contains(.kubeProxy), host.view.isKubeProxyHealthy, host.hasKubeProxyRules else {
            return
        }
        isStarted = true
        worker.run { [kernel] in
            kernel.check()
        } completion: { [unowned self] problem in
            guard let problem else { return host.reportToBalancer(.handover(.supported)) }
            host.report.notify("\(problem): open connections break when an address moves", .cannotMoveConnections)
        }
    }

    /// Carries out the Balancer's request.
    package func prepare(_ request: HandoverRequest) { handle(.fetch(request)) }

    /// Handles a direct message of another daemon. Returns false if it is not about a handover.
    package func receive(_ bytes: [UInt8]) -> Bool {
        guard bytes.first == Message.kind else { return false }
        if let message = try? Message(bytes) { handle(.received(message)) }
        return true
    }

    private func handle(_ event: HandoverController.Event) {
        events.append(event)
        while let event = events.begin() {
            for directive in instance.handle(event, at: host.loop.now) { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: HandoverController.Directive) {
        switch directive {
        case .send(let message, to: let node): host.sendDatagram(message.bytes, to: node)
        case .list(let addresses, for: let node):
            let (uplinks, slices) = (Set(host.view.interfaces.keys), host.view.routing.slices)
            run { .listed($0.list(addresses, uplinks: uplinks, slices: slices), for: node) }
        case .connect(let endpoint):
            let probe = TCPProbe(endpoint)
            probes[endpoint] = probe
            probe.wait(on: host.loop, timeout: Leftovers.timeout) { [unowned self] result in
                probes[endpoint] = nil
                handle(.connected(endpoint, ConnectOutcome(result)))
            }
        case .examine(let connections, let participants, let donor):
            let view = host.view
            run { [slices = view.routing.slices, hosts = view.hosts, name = view.nodeName] kernel in
                let plan = Plan(connections, slices: slices, participants: participants, hosts: hosts)
                return .installed(kernel.examine(plan, on: name, donor: donor))
            }
        case .check(let entries, for: let node): run { .checked(areKnown: $0.knows(entries), for: node) }
        case .install(let connections, let participants, let mode):
            let view = host.view
            run { [slices = view.routing.slices, hosts = view.hosts, name = view.nodeName] kernel in
                let plan = Plan(connections, slices: slices, participants: participants, hosts: hosts)
                return .installed(kernel.install(plan, on: name, mode))
            }
        case .redirect(let connections, for: let node):
            run {
                $0.redirect(connections)
                return .changed(for: node)
            }
        case .expire(let connections, for: let node):
            run {
                $0.expire(connections)
                return .changed(for: node)
            }
        case .hold: worker.run({ [kernel] in _ = try? kernel.hold() }, completion: { _ in })
        case .release: worker.run({ [kernel] in kernel.release() }, completion: { _ in })
        case .holdUnknown(let held): hold(held)
        case .findPods(of: let addresses):
            run { [routing = host.view.routing, silent = host.view.nodesMissingDaemon] _ in
                .foundPods(routing.ports(of: addresses, onlyOn: silent))
            }
        case .report(let news): host.reportToBalancer(.handover(news))
        case .log(let text, let id): host.report.notify(text, id)
        case .wake(at: let instant): timer?.arm(at: instant)
        }
    }

    private func hold(_ held: Takeovers.Held) {
        worker.run { [takeoverTable] in
            Result { () throws(Errno) in
                if held == Takeovers.Held() { return takeoverTable.release() }
                try takeoverTable.replace { Ruleset.takeover(held, $0) }
            }
        } completion: { [unowned self] (result: Result<Void, Errno>) in
            if case .failure(let error) = result {
                host.report.notify("\(error): this failover may reset open connections", .cannotMoveConnections)
            }
            handle(.held)
        }
    }

    private func run(_ job: @escaping @Sendable (Kernel) -> HandoverController.Event) {
        worker.run({ [kernel] in job(kernel) }, completion: { [unowned self] in handle($0) })
    }
}
