import EventLoop
import Model
import Netfilter
import Reporting
import System
import Wire

/// Finds out whether this node forwards its clients' traffic: it takes the readings for `Instance`, and carries out its
/// directives.
package final class ForwardingWatch {
    /// How much later a reading may be taken, so that the process need not wake for it alone.
    private static let slack = Duration.milliseconds(500)
    private static let unusedParts: Set<ViewPart> = [
        .leadership, .ingresses, .announced, .owned, .namesLease, .forwardsLease,
    ]

    private let loop: Loop
    private let report: Reporter
    private let view: () -> any ClusterView
    private let deliver: (Diagnosis?) -> Void
    private let worker: Worker
    /// nil on a kernel without netfilter. The loop uses it only while the worker does not.
    private let tables = try? NFTables.open()
    private var timer: Timer?
    private var instance: Instance?
    private var isProxyHealthy = false
    private var isOutdated = true
    private var uplinks: [AddressFamily: Set<UInt32?>] = [:]
    /// What the kernel has; nil if that is unknown.
    private var observer: Observer?
    private var attempts: [SocketAddress: Attempt] = [:]
    private var isDeleting = false
    private var hasComplained = false

    /// `deliver` gets each change of the diagnosis.
    package init(
        loop: Loop, report: Reporter, view: @escaping () -> any ClusterView, deliver: @escaping (Diagnosis?) -> Void
    )
        throws(Errno)
    {
        (self.loop, self.report, self.view, self.deliver) = (loop, report, view, deliver)
        worker = try Worker(loop: loop)
        timer = try loop.timer(slack: Self.slack) { [unowned self] in look() }
    }

    /// Notes kube-proxy's health. The watch begins once it is healthy: what takes its place, as Cilium does, may need
    /// neither the kernel's forwarding nor its routes.
    package func note(isProxyHealthy: Bool) {
        self.isProxyHealthy = isProxyHealthy
        // It may have another mode now.
        isOutdated = true
        guard isProxyHealthy, instance == nil else { return }
        instance = Instance(nodeName: view().nodeName)
        timer?.arm(at: loop.now)
    }

    /// Notes that these parts of the view have changed.
    package func update(_ changes: Set<ViewPart>) {
        if !changes.isSubset(of: Self.unusedParts) { isOutdated = true }
    }

    /// Removes the tables, because the process is about to end.
    package func stop() {
        timer?.disarm()
        guard observer?.frontends.isEmpty == false, let tables = try? NFTables.open() else { return }
        _ = Kernel.install(Observer(), tables)
    }

    private func look() {
        if let observer, let tables, Kernel.isFlushed(observer, tables) { (self.observer, isOutdated) = (nil, true) }
        guard isOutdated, case let view = view(), view.phase == .current else { return read() }
        isOutdated = false
        let (name, signals, port) = (view.nodeName, view.signals, view.gossipPort)
        let live = view.liveNodes.filter { $0 == name || signals[$0] == .alive }
        worker.run { [services = view.services, slices = view.routing.slices, hosts = view.nodes] in
            Targets(services, slices: slices.values, hosts: hosts, liveNodes: live, nodeName: name, gossipPort: port)
        } completion: { [unowned self] in
            adopt($0)
        }
    }

    private func adopt(_ targets: Targets) {
        let view = view()
        handle(.targets(targets))
        uplinks = [:]
        for address in targets.addresses { uplinks[address.family, default: []].insert(view.interface(near: address)) }
        var wanted = Observer()
        if !targets.frontends.isEmpty, !view.interfaces.isEmpty, !Kernel.usesIPVS {
            wanted = Observer(
                frontends: targets.frontends, interfaces: Set(view.interfaces.keys.compactMap(Kernel.name)),
                networks: Set(view.networks))
        }
        guard wanted != observer, let tables else { return read() }
        worker.run { [wanted] in
            Kernel.install(wanted, tables)
        } completion: { [unowned self] error in
            observer = error == nil ? wanted : nil
            if let error, !hasComplained {
                hasComplained = true
                report.inform("\(error): lbd does not notice if clients get no replies through this node")
            }
            read()
        }
    }

    private func read() {
        timer?.arm(at: loop.now.advanced(by: Instance.period))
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
        for directive in instance?.handle(event, at: loop.now) ?? [] {
            switch directive {
            case .report(let diagnosis): deliver(diagnosis)
            case .connect(let address): attempts[address] = Attempt(address)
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
