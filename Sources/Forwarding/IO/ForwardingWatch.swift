import EventLoop
import FeatureAPI
import Model
import Netfilter
import Reporting
import System
import Wire

/// Finds out whether this node forwards its clients' traffic: it takes the readings for `Instance`, and carries out its
/// directives.
package final class ForwardingWatch: Feature {
    /// How much later a reading may be taken, so that the process need not wake for it alone.
    private static let slack = Duration.milliseconds(500)
    private static let parts: Set<ViewPart> = [
        .phase, .services, .endpoints, .nodes, .liveNodes, .signals, .networks, .kubeProxy,
    ]

    private unowned let host: any FeatureHost
    private let worker: Worker
    private let table = KernelTable(Observer.tableName, isOwned: false)
    /// For the readings; nil on a kernel without netfilter.
    private let tables = try? NFTables.open()
    private var timer: Timer?
    private var instance: Instance?
    private var isProxyHealthy = false
    private var isOutdated = true
    private var uplinks: [AddressFamily: Set<UInt32?>] = [:]
    /// What the kernel has; nil if that is unknown.
    private var observer: Observer?
    private var attempts: [SocketAddress: TCPProbe] = [:]
    private var isDeleting = false
    private var hasComplained = false

    /// Does nothing until kube-proxy is healthy.
    package init(host: any FeatureHost) throws(Errno) {
        self.host = host
        worker = try Worker(loop: host.loop)
        timer = try host.loop.timer(slack: Self.slack) { [unowned self] in look() }
    }

    /// The watch begins once kube-proxy is healthy: what takes its place, as Cilium does, may need neither the kernel's
    /// forwarding nor its routes. After a change of its health, it may have another mode.
    package func update(_ changes: Set<ViewPart>) {
        if !changes.isDisjoint(with: Self.parts) { isOutdated = true }
        if changes.contains(.kubeProxy) { isProxyHealthy = host.view.isKubeProxyHealthy }
        guard isProxyHealthy, instance == nil else { return }
        instance = Instance(nodeName: host.view.nodeName)
        timer?.arm(at: host.loop.now)
    }

    /// Removes the tables, because the process is about to end.
    package func stop(isRestart: Bool) {
        timer?.disarm()
        if instance != nil { table.stop() }
    }

    private func look() {
        if observer != nil, table.isFlushed { (observer, isOutdated) = (nil, true) }
        guard isOutdated, case let view = host.view, view.phase == .current else { return read() }
        isOutdated = false
        let (name, signals, port) = (view.nodeName, view.signals, view.gossipPort)
        let live = view.liveNodes.filter { $0 == name || signals[$0] == .alive }
        worker.run { [services = view.services, slices = view.routing.slices, hosts = view.nodes] in
            Targets(services, slices: slices, hosts: hosts, liveNodes: live, nodeName: name, gossipPort: port)
        } completion: { [unowned self] in
            adopt($0)
        }
    }

    private func adopt(_ targets: Targets) {
        let view = host.view
        handle(.targets(targets))
        uplinks = [:]
        for address in targets.addresses { uplinks[address.family, default: []].insert(view.interface(near: address)) }
        var wanted = Observer()
        if !targets.frontends.isEmpty, !view.interfaces.isEmpty, !Kernel.usesIPVS {
            wanted = Observer(
                frontends: targets.frontends, interfaces: Set(view.interfaces.keys.compactMap(Kernel.name)),
                networks: Set(view.networks))
        }
        guard wanted != observer, tables != nil else { return read() }
        worker.run { [table, wanted] in
            Result { () throws(Errno) in try table.replace(by: wanted.ruleset) }
        } completion: { [unowned self] (result: Result<Void, Errno>) in
            observer = if case .success = result { wanted } else { nil }
            if case .failure(let error) = result, !hasComplained {
                hasComplained = true
                host.report.inform("\(error): lbd does not notice if clients get no replies through this node")
            }
            read()
        }
    }

    private func read() {
        timer?.arm(at: host.loop.now.advanced(by: Instance.period))
        guard let targets = instance?.targets, var reading = try? Kernel.read(targets, uplinks: uplinks, tables) else {
            return
        }
        (reading.isProxyHealthy, reading.outcomes) = (isProxyHealthy, attempts.mapValues(\.outcome))
        attempts = [:]
        // kube-proxy's change to IPVS can be too quick for its health check.
        if !reading.asked.isEmpty, Kernel.usesIPVS { isOutdated = true }
        handle(.read(reading))
    }

    private func handle(_ event: Instance.Event) {
        for directive in instance?.handle(event, at: host.loop.now) ?? [] {
            switch directive {
            case .report(let diagnosis): host.tell(.diagnosis(diagnosis))
            case .connect(let address): attempts[address] = TCPProbe(address)
            case .deleteUntranslated(let addresses):
                guard !isDeleting else { continue }
                isDeleting = true
                worker.run {
                    Kernel.deleteUntranslated(to: addresses)
                } completion: { [unowned self] in
                    isDeleting = false
                }
            }
        }
    }
}
