import Apps
import Balancer
import Bypass
import Config
import Connections
import DHCP
import EventLoop
import FeatureAPI
import Forwarding
import KubeWatch
import MDNS
import Netfilter
import Notifications
import Ping
import PortMapping
import Reporting
import Rescheduling
import System
import Web
import Wire
import YAMLParser

/// The Shell: owns the Balancer's sockets, timers and files, passes their events to it, executes its directives, and
/// then calls the features. The Balancer decides about addresses; the Shell decides only about its own I/O, such as
/// when to join the gossip (`waitsUntilReady` in `Gossip`), and the simulation does not cover that.
package final class Daemon: FeatureHost {
    package let loop: Loop
    package let report: Reporter
    private let supervision: Supervision
    private let monitor: StatusEndpoints
    private let state: StateFolder
    private let files: FileWriter
    private var configuration: Configuration
    private var balancer: Balancer.LoadBalancer
    private var rng: PRNG
    private var events = Mailbox<Balancer.Event>()

    // These call back into the daemon, so they are made after its initializer.
    private var deadline: EventLoop.Timer?
    private var network: LocalNetwork?
    private var cluster: ClusterConnection?
    private var gossip: Gossip?
    private var clients: ClientTableSync?
    private var bgpSessions: BGPSessions?
    private var dhcp: DHCP.ClientTransport?
    private var proxyHealth: KubeProxyHealth?
    private var hostChecks: [HostCheck] = []
    private var poolsFile: PoolsFile?
    private var poolResources: PoolResources?
    private var features: [any Feature] = []

    /// Prepares the daemon of one node.
    ///
    /// - Throws: `DaemonError` if it cannot start at all.
    package init(_ configuration: Configuration) throws(DaemonError) {
        guard Capabilities.mayUseNetwork else { throw .unprivileged }
        self.configuration = configuration
        state = try StateFolder(configuration.state)
        do throws(Errno) {
            loop = try Loop()
            report = Reporter(loop: loop)
            supervision = try Supervision(loop: loop, report: report)
            files = try FileWriter(loop: loop)
            monitor = try StatusEndpoints(state: state, files: files, loop: loop)
            rng = PRNG(seed: try Random.seed())
            balancer = Balancer.LoadBalancer(
                configuration.balancerSettings(installationID: state.installationID, instance: try Random.seed()))
        } catch { throw .system(error) }
        report.history = monitor.history
    }

    /// Runs until a signal ends it; the result is the process's exit status. SIGHUP reads the settings at `path` again.
    package func run(settingsAt path: String?) throws(DaemonError) -> Int32 {
        supervision.enableRealTimeAndLockMemory()
        do throws(Errno) {
            try supervision.watchSignals(
                deliver: { [unowned self] in runBalancerAndFeatures(on: $0) },
                reload: { [unowned self] in reloadSettings(path) })
            // This timer runs before everything else that is ready. A leader that wakes past its deadline must close
            // its connections before their sockets are served.
            deadline = try loop.timer(priority: -100) { [unowned self] in
                self.network?.readQueuedARPReplies()
                runBalancerAndFeatures(on: .timer)
            }
            report.problem(.state, state.problem)
            let handover = RuntimeFolder(configuration.runtime).readAndDeleteHandover()
            let network = try LocalNetwork(configuration, loop: loop, report: report) { [unowned self] in
                runBalancerAndFeatures(on: $0)
            }
            self.network = network
            var tables: NFTables?
            ServiceManager.takeStored { (name: String, descriptor: consuming FileDescriptor) in
                if name == NFTables.storedName {
                    tables = NFTables(adopting: descriptor)
                } else {
                    network.adoptInheritedSocket(descriptor, storedAs: name)
                }
            }
            let gossip = try startGossip()
            self.gossip = gossip
            clients = ClientTableSync(network.announcer, gossip, kept: state.clients, loop: loop) { [unowned self] in
                queueStateFileWrite($0, at: state.clientsPath, "the list of clients is")
            }
            bgpSessions = try BGPSessions(
                loop: loop, listenAt: configuration.bgpListen, report: report, isRestart: handover != nil,
                handovers: handover?.watches ?? [:],
                readSecret: { [unowned self] name in cluster?.requestSecret(named: name) }
            ) { [unowned self] in runBalancerAndFeatures(on: .peering($0)) }
            // Before the previous daemon's addresses are taken: checks run more often for announced addresses.
            try startHostChecks(network)
            runBalancerAndFeatures(on: .started(saved: state.saved, handover: handover))
            if configuration.kubernetes.isEnabled {
                // Without encryption, any host could make this node rewrite connections.
                if configuration.gossip.isEncrypted { features.append(try ConnectionMover(host: self)) }
                features.append(try ForwardingWatch(host: self))
                let rules = KubeProxyRules(loop: loop) { [unowned self] in
                    for feature in features { feature.update([.kubeProxy]) }
                }
                proxyHealth = try KubeProxyHealth(loop: loop, rules: rules) { [unowned self] in
                    runBalancerAndFeatures(on: .kubeProxy(isHealthy: $0))
                }
                proxyHealth?.onDelay = { [unowned self] in runBalancerAndFeatures(on: .kubeProxyDelay(isLate: $0)) }
            }
            try network.startPlacementAndLinkMonitor { [unowned self] links in
                if let links { gossip.setInterfacesAndJoin(links) }
                monitor.web?.ownAddress = balancer.ownAddress
                supervision.notifySystemdReady()
            }
            if configuration.kubernetes.isEnabled {
                try startKubernetesComponents()
                if configuration.bypasses { features.append(try Bypasser(host: self, inherited: tables)) }
            }
            try startAppReporterAndNotifier()
            // Otherwise an inherited table would stay although the bypass is switched off now.
            tables = nil
            features.append(
                try PingResponder(host: self, hostAddresses: configuration.hostAddresses.flatMap(\.addresses)))
            openStatusSocket()
            if let metrics = configuration.metrics { try startWebServer(metrics) }
            try supervision.startWatchdog()
            return try loop.run()
        } catch { throw .system(error) }
    }

    private func startAppReporterAndNotifier() throws(Errno) {
        let apps = try AppReporter(host: self, hasCluster: configuration.kubernetes.isEnabled) { [unowned self] in
            baseStatusBuilder
        }
        features.append(apps)
        if let notifier = try Notifier(host: self, configuration.notifications) {
            apps.onIncidents = { [weak notifier] in notifier?.updateIncidents($0, nowSeconds: $1) }
            features.append(notifier)
        }
    }

    private var apps: AppReporter? { features.lazy.compactMap { $0 as? AppReporter }.first }

    private func openStatusSocket() {
        let status = { [unowned self] () -> @Sendable () -> NodeStatus in
            { [account = fullStatusBuilder] in account().status }
        }
        report.problem(
            .statusSocket, monitor.openSocketAndReturnProblem(in: configuration.runtime, loop: loop, status: status))
    }

    /// A closure that builds the whole status, and the availability history of the apps and nodes.
    private var fullStatusBuilder: @Sendable () -> (status: NodeStatus, past: Availability) {
        { [facts = baseStatusBuilder, account = apps?.account] in
            var status = facts { _ in true }
            let past = account?(&status) ?? Availability()
            return (status, past)
        }
    }

    /// A closure that builds the input of `fullStatusBuilder`. It works on a copy: with thousands of Services it takes
    /// too long for the loop.
    private var baseStatusBuilder: StatusBuilder {
        let (node, hasCluster) = (configuration.node, configuration.kubernetes.isEnabled)
        let (balancer, loads, now) = (balancer, network?.announcer.loads ?? [:], loop.now)
        let (problems, lastError, page) = (report.problemTexts, report.lastError, report.page)
        let (placement, traffic, peers) = (network?.placementStatus, gossip?.traffic, bgpSessions?.statuses ?? [])
        let parts = features.map(\.statusPart)
        return { isIncluded in
            let overview = balancer.overview(at: now, loads: loads, including: isIncluded)
            var status = NodeStatus(
                node: node, hasCluster: hasCluster, overview: overview,
                shellProblems: problems, lastError: lastError, placement: placement, gossipTraffic: traffic,
                peers: peers, page: page)
            // Without the setting there is no feature to say so.
            status.notifies = false
            for part in parts { part(&status) }
            return status
        }
    }

    /// A closure that builds the metrics, also from a copy.
    private var metricsBuilder: @Sendable () -> Figures {
        let (account, balancer, counts) = (fullStatusBuilder, balancer, monitor.counts)
        let (tallies, conflicts) = (network?.announcer.tallies ?? [:], network?.announcer.conflictCount ?? 0)
        let (bgpUpdates, missedCount) = (bgpSessions?.updates ?? [:], gossip?.missedHeartbeats ?? 0)
        let dropped = [
            "arp": network?.announcer.droppedCount, "bfd": bgpSessions?.droppedCount, "gossip": gossip?.droppedCount,
            "kubernetes": cluster?.droppedCount,
            "mdns": features.compactMap { $0 as? NamePublisher }.first?.droppedCount,
        ].compactMapValues { $0 }
        let rescheduling = features.compactMap { $0 as? Rescheduler }.first?.counts ?? [:]
        return {
            let (status, past) = account()
            var figures = Figures(status: status)
            (figures.pools, figures.shortage) = (balancer.poolStatuses, balancer.shortage)
            (figures.isConfigured, figures.isStale) = (balancer.hasPools, balancer.hasRefusedPools)
            (figures.counts, figures.tallies, figures.conflicts) = (counts, tallies, conflicts)
            (figures.bgpUpdates, figures.missedHeartbeats, figures.dropped) = (bgpUpdates, missedCount, dropped)
            (figures.availability, figures.rescheduling) = (past, rescheduling)
            return figures
        }
    }

    private func startWebServer(_ metrics: Configuration.Metrics) throws(Errno) {
        monitor.web = try WebServer(
            metrics, node: configuration.node, loop: loop, worker: monitor.worker, report: report,
            networks: { [unowned self] in
                (own: network?.networks ?? [], pods: balancer.podNetworks, mdns: view.networks)
            }, served: { [unowned self] in network?.announcer.tallies.keys.map { $0 } ?? [] },
            figures: { [unowned self] in metricsBuilder }, history: { [history = monitor.history] in history.entries })
        monitor.web?.ownAddress = balancer.ownAddress
    }

    private func startGossip() throws(Errno) -> Gossip {
        try Gossip(
            configuration, number: balancer.settings.instance, kept: state.gossip, loop: loop, report: report,
            save: { [unowned self] contents in
                queueStateFileWrite(contents, at: state.gossipPath, "the gossip members and secret are")
            }, secretName: { [unowned self] in cluster?.gossipSecret ?? configuration.kubernetes.gossipSecret },
            deliver: { [unowned self] event in
                if case .posted(let bytes) = event, features.contains(where: { $0.receive(bytes) }) { return }
                if case .heartbeat(.silent) = event { network?.readQueuedARPReplies() }
                runBalancerAndFeatures(on: event)
            })
    }

    private func startHostChecks(_ network: LocalNetwork) throws(Errno) {
        let isOwn = { [unowned network] (address: IPAddress) in network.hasAddress(address) }
        let ours = Set(configuration.hostAddresses.flatMap(\.addresses))
        let path = configuration.kubernetes.kubeconfig
        for (number, entry) in configuration.hostAddresses.enumerated() {
            let check = try HostCheck(
                entry, loop: loop, isOwn: isOwn,
                findPort: {
                    APIServerPort.find(server: try? Kubeconfig.load(path).server) { isOwn($0) || ours.contains($0) }
                }, onResult: { [unowned self] in runBalancerAndFeatures(on: .checked($0, entry: number)) })
            if let check { hostChecks.append(check) }
        }
    }

    private func startKubernetesComponents() throws(Errno) {
        let kubernetes = configuration.kubernetes
        let poolsFile = try PoolsFile(
            configuration.pools, mirroring: kubernetes.configMapName, loop: loop, files: files,
            report: report, deliver: { [unowned self] event in runBalancerAndFeatures(on: event) })
        self.poolsFile = poolsFile
        poolsFile.reloadOrRestoreMirror(force: true)
        poolResources = try PoolResources(
            loop: loop, onRead: { resources in poolsFile.enqueueForParsing(.resources(resources)) },
            onConfigMap: { [unowned self] change in dispatchClusterChange(change) })
        let cluster = ClusterConnection(
            kubernetes, allocation: configuration.allocate, watchesSecret: configuration.gossip.isEncrypted, loop: loop,
            report: report, onChange: { [unowned self] change in dispatchClusterChange(change) },
            onOutcome: { [unowned self] number, outcome in
                monitor.counts.finish(number, outcome, at: loop.now)
                runBalancerAndFeatures(on: .wrote(WriteID(number), outcome))
            })
        self.cluster = cluster
        cluster.reconnectIfKubeconfigChanged()
        if configuration.publishesNames {
            features.append(try NamePublisher(host: self, leaseNamespace: balancer.settings.leaseNamespace))
        }
        features.append(try PortMapper(host: self, isAllowed: configuration.forwardsPorts))
        features.append(try Rescheduler(host: self))
    }

    /// SIGHUP: reads all files again. Of the settings only `interfaces` takes effect at once, and the others at the
    /// next start.
    private func reloadSettings(_ path: String?) {
        ServiceManager.reloading(monotonicMicroseconds: loop.monotonicMicroseconds)
        monitor.worker.run {
            Result { () throws(ConfigurationError) in try Configuration.load(path) }
        } completion: { [unowned self] settings in
            applySettingsAndRereadFiles(settings)
        }
    }

    private func applySettingsAndRereadFiles(_ settings: Result<Configuration, ConfigurationError>) {
        do {
            let fresh = try settings.get()
            if fresh.needsRestart(after: configuration) {
                report.warn(
                    "some of the changed settings take effect only after `systemctl restart lbd`", .settingsNeedRestart)
            }
            configuration.interfaces = fresh.interfaces
            network?.patterns = fresh.interfaces
            report.problem(.settings, nil)
        } catch {
            let first = error.diagnostics.first?.description ?? "\(error)"
            report.problem(.settings, "keeping the previous settings: \(first)")
        }
        openStatusSocket()
        poolsFile?.reloadOrRestoreMirror(force: true)
        gossip?.loadSecretFromFile()
        cluster?.reconnectIfKubeconfigChanged()
        ServiceManager.ready()
    }

    private func dispatchClusterChange(_ change: Change) {
        monitor.counts.countChange(change)
        if poolResources?.storeResourceOrDeferConfigMap(change) == true { return }
        if case .upserted(.secret(let secret)) = change, secret.metadata.key != cluster?.gossipSecret {
            bgpSessions?.updatePassword(from: secret)
            return
        }
        gossip?.updateSeedsAddressAndSecret(from: change)
        if change.kind == .configMap {
            poolsFile?.enqueueForParsing(.configMap(change))
        } else {
            runBalancerAndFeatures(on: .change(change))
        }
    }

    private func runBalancerAndFeatures(on event: Balancer.Event) {
        events.append(event)
        var changes: Set<ViewPart> = []
        while let event = events.begin() {
            let directives = balancer.handle(event, at: loop.now, using: &rng, changes: &changes)
            network?.addAddressesToInterfaces(for: directives)
            for directive in directives { execute(directive) }
            events.end()
        }
        // Last, so that no feature delays a failover.
        guard !changes.isEmpty else { return }
        for feature in features { feature.update(changes) }
    }

    private func execute(_ directive: Directive) {
        switch directive {
        case .write(let id, let write):
            monitor.counts.begin(id.rawValue, at: loop.now)
            cluster?.sendAPIWrite(id.rawValue, write)
        case .createSecret(let id, _): cluster?.createGossipSecret(id.rawValue, gossip?.secrets.fileSecret)
        case .gossip(let event): gossip?.forwardToSWIM(event)
        case .withdraw(let isWithdrawn): gossip?.isWithdrawn = isWithdrawn
        case .heartbeat(let event): gossip?.heartbeats.handle(event)
        case .post(let bytes, to: let audience): gossip?.sendDatagram(bytes, to: audience)
        case .beat(on: let interfaces): gossip?.setHeartbeatInterfaces(interfaces)
        case .fetchConnections(let request): for feature in features { feature.prepare(request) }
        case .dhcp(let event): forwardToDHCPClient(event)
        case .speak(let speaking): bgpSessions?.executeDirective(speaking)
        case .network(let directive):
            network?.execute(directive)
            for check in hostChecks { check.adjustCheckRate(for: directive) }
            if case .listen = directive { monitor.web?.ownAddress = balancer.ownAddress }
        case .dropConnections(let reason): cluster?.dropConnections(reason: reason)
        case .wake(let instant): deadline?.arm(at: instant, yieldingFrom: loop.now)
        case .mirror(let source): poolsFile?.writeMirror(of: source)
        case .record(let record): report.record(record)
        case .moved(let move):
            monitor.history.recordMove(move)
            monitor.counts.countTakeover(move, at: configuration.node)
        case .status(let text):
            report.status(text)
            apps?.scheduleUpdate()
        case .save(let saved): saveBalancerState(saved)
        case .bequeath(let handover): handOverToNextProcess(handover)
        case .exit:
            network?.removePlacedAddresses()
            stopFeatures(isRestart: false)
            monitor.history.save()
            clients?.saveIfChanged()
            files.flush(within: .seconds(2))
            loop.exit(0)
        }
    }

    /// Passes an event to the DHCP client, which the first event creates.
    private func forwardToDHCPClient(_ event: DHCP.Client.Event) {
        do throws(Errno) {
            if dhcp == nil {
                let client = try DHCP.ClientTransport(loop: loop) { [unowned self] report in
                    runBalancerAndFeatures(on: .dhcp(report))
                }
                client.onProblem = { [report] error in
                    report.problem(.dhcp, error.map { "\($0): cannot request DHCP leases" })
                }
                dhcp = client
            }
            dhcp?.handle(event)
        } catch { report.problem(.dhcp, "\(error): cannot request DHCP leases") }
    }

    private func handOverToNextProcess(_ handover: RestartHandover) {
        network?.handOverToNextProcess()
        ServiceManager.synchronize(within: .milliseconds(500))
        var handover = handover
        handover.watches = bgpSessions?.handovers ?? [:]
        do {
            try RuntimeFolder(configuration.runtime).writeHandover(handover)
        } catch {
            report.warn("\(error); after the restart, no address is announced until the API server responds")
        }
        stopFeatures(isRestart: true)
    }

    private func stopFeatures(isRestart: Bool) {
        for feature in features { feature.stop(isRestart: isRestart) }
        features = []
    }

    package var view: any ClusterView { balancer.view }

    package var hasKubeProxyRules: Bool { proxyHealth?.rules?.areFound == true }
    package var wereKubeProxyRulesMissing: Bool { proxyHealth?.rules?.wereMissing == true }

    package func watchRoutes() { cluster?.startWatchingWebRoutes() }

    package func call(_ call: APICall, completion: @escaping (Reply?) -> Void) {
        cluster?.sendFeatureRequest(call, completion: completion)
    }

    package func reportToBalancer(_ report: FeatureReport) { runBalancerAndFeatures(on: .feature(report)) }

    package func scheduleAppsUpdate() { apps?.scheduleUpdate() }

    package func sendDatagram(_ bytes: [UInt8], to node: String) { gossip?.sendDatagram(bytes, to: .member(node)) }

    package func isShareNode(for client: IPAddress, at address: IPAddress) -> Bool? {
        network?.announcer.isShareNode(for: client, at: address)
    }

    package var runtimeFolder: String { configuration.runtime }

    package func savedTable(_ key: String) -> [String: [String]] { state.tables[key] ?? [:] }

    package func save(_ table: [String: [String]], as key: String) {
        state.tables[key] = table.isEmpty ? nil : table
        saveBalancerState(balancer.saved)
    }

    private func saveBalancerState(_ saved: Saved) {
        queueStateFileWrite(state.encodeSavedState(saved), at: state.savedPath, "the list of announced addresses is")
    }

    /// Writes a file of the state folder. `subject` names the contents in the message about a failure.
    private func queueStateFileWrite(_ contents: [UInt8], at path: String, _ subject: String) {
        guard state.problem == nil else { return }
        files.write(path: path, contents: contents, mode: 0o600) { [unowned self] result in
            if case .failure(let error) = result {
                report.problem(.state, "\(error); \(subject) lost on restart")
            } else {
                report.problem(.state, nil)
            }
        }
    }
}
