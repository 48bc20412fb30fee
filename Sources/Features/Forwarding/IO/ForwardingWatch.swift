import EventLoop
import FeatureAPI
import Model
import Netfilter
import Reporting
import System
import Wire

/// Finds out whether this node forwards its clients' traffic: it takes the readings for `DataPathChecker`, and carries
/// out its directives.
package final class ForwardingWatch: Feature {
    /// The name of its nftables table, which outlives the process.
    package static let tableName = Observer.tableName
    /// How much later a reading may be taken, so that the process need not wake for it alone.
    private static let slack = Duration.milliseconds(500)
    private static let parts: Set<ViewPart> = [
        .phase, .services, .endpoints, .nodes, .liveNodes, .hosts, .networks, .kubeProxy,
    ]

    private unowned let host: any FeatureHost
    private let nodeName: String
    private let worker: Worker
    private let table = KernelTable(Observer.tableName, isOwned: false)
    /// For the readings; nil on a kernel without netfilter.
    private let tables = try? NFTables.open()
    private let reader = KernelReader()
    private var timer: Timer?
    private var instance: DataPathChecker?
    private var isProxyHealthy = false
    private var isOutdated = true
    private var uplinks: [AddressFamily: Set<UInt32?>] = [:]
    /// What the kernel has; nil if that is unknown.
    private var observer: Observer?
    private var attempts: [SocketAddress: TCPProbe] = [:]
    private var translations: [SocketAddress: Bool] = [:]
    private var tracing: Set<SocketAddress> = []
    private var isDeleting = false
    private var hasComplained = false
    /// For the status.
    private var silent: (services: Set<String>, pods: Set<String>) = ([], [])

    /// Does nothing until kube-proxy is healthy.
    package init(host: any FeatureHost) throws(Errno) {
        (self.host, nodeName) = (host, host.view.nodeName)
        worker = try Worker(loop: host.loop)
        timer = try host.loop.timer(slack: Self.slack) { [unowned self] in poll() }
    }

    /// The watch begins once kube-proxy is healthy: what takes its place, as Cilium does, may need neither the kernel's
    /// forwarding nor its routes. After a change of its health, it may have another mode.
    package func update(_ changes: Set<ViewPart>) {
        if !changes.isDisjoint(with: Self.parts) { isOutdated = true }
        if changes.contains(.kubeProxy) { isProxyHealthy = host.view.isKubeProxyHealthy }
        guard isProxyHealthy, instance == nil else { return }
        instance = DataPathChecker(nodeName: nodeName)
        timer?.arm(at: host.loop.now)
    }

    /// Handles the questions and replies about paths.
    package func receive(_ bytes: [UInt8]) -> Bool {
        guard bytes.first == Message.kind else { return false }
        if let message = try? Message(bytes) { handle(.received(message)) }
        return true
    }

    /// Adds the warnings from the clients' traffic.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        { [symptoms = instance?.warnings.current ?? [], silent] status in
            (status.unansweredServices, status.hungPods) = silent
            status.trafficWarnings = symptoms.isEmpty ? nil : symptoms.map(\.warning)
        }
    }

    /// Removes the tables, because the process is about to end.
    package func stop(isRestart: Bool) {
        timer?.disarm()
        if instance != nil { table.stop() }
    }

    private func poll() {
        if observer != nil, table.isFlushed { (observer, isOutdated) = (nil, true) }
        guard isOutdated, case let view = host.view, view.phase == .current else { return read() }
        isOutdated = false
        let (name, hosts, port) = (view.nodeName, view.hosts, view.gossipPort)
        let live = view.liveNodes.filter { $0 == name || hosts[$0]?.daemon == .alive }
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
        timer?.arm(at: host.loop.now.advanced(by: DataPathChecker.period))
        guard let targets = instance?.targets,
            var reading = try? reader.read(targets, nodeName: nodeName, uplinks: uplinks, tables)
        else { return }
        (reading.isProxyHealthy, reading.outcomes) = (isProxyHealthy, attempts.compactMapValues(\.outcome))
        (reading.translations, translations, attempts) = (translations, [:], [:])
        // kube-proxy's change to IPVS can be too quick for its health check.
        if !reading.asked.isEmpty, Kernel.usesIPVS { isOutdated = true }
        handle(.read(reading))
    }

    private func trace(_ address: SocketAddress) {
        attempts[address] = TCPProbe(address)
        guard let source = attempts[address]?.localAddress, tracing.insert(address).inserted else { return }
        worker.run {
            Kernel.isTranslated(from: source, to: address)
        } completion: { [unowned self] in
            tracing.remove(address)
            translations[address] = $0
        }
    }

    private func updateSilent() {
        guard let instance else { return }
        let fresh = (Set(instance.unansweredServices.map(\.description)), Set(instance.hungPods.map(\.description)))
        guard fresh != silent else { return }
        silent = fresh
        host.scheduleAppsUpdate()
    }

    private func handle(_ event: DataPathChecker.Event) {
        let before = instance?.warnings.current ?? []
        let directives = instance?.handle(event, at: host.loop.now) ?? []
        for symptom in before where instance?.warnings.current.contains(symptom) != true {
            host.report.dismiss(symptom.warning)
        }
        updateSilent()
        for directive in directives {
            switch directive {
            case .report(let diagnosis): host.reportToBalancer(.diagnosis(diagnosis))
            case .reportLostRoutes(let areLost): host.reportToBalancer(.lostPodRoutes(areLost))
            case .connect(let address): attempts[address] = TCPProbe(address)
            case .trace(let address): trace(address)
            case .post(let message, let node): host.sendDatagram(message.bytes, to: node)
            case .warn(let symptom):
                host.report.warn(symptom.warning, .clientsUnanswered)
                guard let service = symptom.service else { continue }
                let text = "on node \"\(nodeName)\": \(symptom.warning)"
                host.reportToBalancer(.warning(about: service, reason: "NoReplies", message: text))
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
