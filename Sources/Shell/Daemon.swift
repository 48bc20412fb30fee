import Balancer
import Config
import DHCP
import EventLoop
internal import Glibc
import KubeWatch
import Reporting
import System
import Web
import Wire

/// The Shell: owns every socket, timer and file of the daemon, passes their events to the Balancer, and carries out its
/// directives. The Balancer decides about addresses; the Shell decides only about its own I/O, such as when to join the
/// gossip (`waitsToAnswer` in `Gossip`), and the simulation does not cover that.
package final class Daemon {
    private let loop: Loop
    private let report: Reporter
    private let state: StateFolder
    private let runtime: RuntimeFolder
    private let files: FileWriter
    private let worker: Worker
    private let configurationPath: String?
    private var configuration: Configuration
    private var balancer: Balancer.Instance
    private var rng: PRNG

    // These call back into the daemon, so they are made after its initializer.
    private var network: LocalNetwork?
    private var cluster: ClusterConnection?
    private var gossip: Gossip?
    private var clients: ClientKeeper?
    private var peers: Peers?
    private var dhcp: DHCP.ClientTransport?
    private var avahi: Avahi?
    private var proxyHealth: ProxyHealth?
    private var hostChecks: [HostCheck] = []
    /// A random number that distinguishes this process from earlier and later ones.
    private let number: UInt64
    private var poolsFile: PoolsFile?
    private var poolResources: PoolResources?
    private var deadline: EventLoop.Timer?
    private var signals: [SignalSource] = []
    private var statusServer: StatusServer?
    private let history: HistoryKeeper
    private var counts = Counts()
    private let startedAt = WallClock.now
    private var web: WebServer?
    private var watchdog: Watchdog?
    private let heap: HeapTrimmer
    private var isReady = false

    private var events = Mailbox<Balancer.Event>()

    /// Prepares the daemon of one node.
    ///
    /// - Throws: `DaemonError` if it cannot start at all.
    package init(_ configuration: Configuration, path configurationPath: String?) throws(DaemonError) {
        self.configuration = configuration
        self.configurationPath = configurationPath
        do throws(Errno) {
            loop = try Loop()
        } catch {
            throw .system(error)
        }
        report = Reporter(loop: loop)
        state = try StateFolder(configuration.state)
        runtime = RuntimeFolder(configuration.runtime)
        do throws(Errno) {
            heap = try HeapTrimmer(loop: loop)
            files = try FileWriter(loop: loop)
            worker = try Worker(loop: loop)
            rng = PRNG(seed: try Random.seed())
            number = try Random.seed()
        } catch {
            throw .system(error)
        }
        history = HistoryKeeper(folder: state.historyPath, loop: loop) { [files, state] path, contents in
            // The Balancer's data, in the same folder, show whether it can be written.
            if state.problem == nil { files.write(path: path, contents: contents, mode: 0o600) { _ in } }
        }
        report.history = history
        balancer = Balancer.Instance(
            configuration.balancerSettings(installationID: state.installationID, instance: number))
    }

    /// Runs until a signal ends it; the result is the process's exit status.
    package func run() throws(DaemonError) -> Int32 {
        avoidDelays()
        do throws(Errno) {
            try watchSignals()
            // This timer runs before everything else that is ready. A leader that wakes past its deadline must close
            // its connections before their sockets are served.
            deadline = try loop.timer(priority: -100) { [unowned self] in handle(.timer) }
            report.problem(.state, state.problem)
            let handover = runtime.takeHandover()
            let network = try LocalNetwork(configuration, loop: loop, report: report) { [unowned self] in handle($0) }
            self.network = network
            let gossip = try startGossip()
            self.gossip = gossip
            clients = ClientKeeper(network.announcer, gossip, kept: state.clients, loop: loop) { [unowned self] in
                keep($0, at: state.clientsPath, "the list of clients is")
            }
            peers = try Peers(
                loop: loop, listenAt: configuration.bgpListen, report: report, isRestart: handover != nil,
                handovers: handover?.watches ?? [:],
                readSecret: { [unowned self] name in cluster?.readSecret(name) }
            ) { [unowned self] in handle(.peering($0)) }
            // Before the addresses of the previous daemon are taken: what this node answers for is checked more often.
            try startHostChecks(network)
            handle(.started(saved: state.saved, handover: handover))
            if configuration.kubernetes.isEnabled {
                proxyHealth = try ProxyHealth(loop: loop) { [unowned self] in handle(.kubeProxy(isHealthy: $0)) }
            }
            try network.start { [unowned self] links in
                if let links { gossip.linksChanged(links) }
                web?.ownAddress = balancer.ownAddress
                becomeReady()
            }
            if configuration.kubernetes.isEnabled { try startFilesAndCluster() }
            openStatus()
            if let metrics = configuration.metrics { try startWeb(metrics) }
            try startWatchdog()
            return try loop.run()
        } catch {
            throw .system(error)
        }
    }

    /// Asks for real-time scheduling, so that the daemon does not wait on a busy machine. It also works without.
    private func avoidDelays() {
        do throws(Errno) {
            try Scheduling.becomeRealTime()
        } catch {
            report.inform("\(error): on a busy machine, the other nodes may consider this one dead")
        }
    }

    private func watchSignals() throws(Errno) {
        signal(SIGPIPE, SIG_IGN)
        for number in [SIGTERM, SIGINT] {
            signals.append(
                try loop.watch(signal: number) { [unowned self] in
                    ServiceManager.stopping()
                    handle(.stop)
                })
        }
        signals.append(try loop.watch(signal: SIGUSR1) { [unowned self] in handle(.restart) })
        signals.append(try loop.watch(signal: SIGHUP) { [unowned self] in reload() })
    }

    /// Tells the service manager that the daemon is ready. This is when the interfaces are known, or cannot be; the
    /// files have been read by then.
    private func becomeReady() {
        guard !isReady else { return }
        isReady = true
        ServiceManager.ready()
    }

    private func startWatchdog() throws(Errno) {
        guard let limit = ServiceManager.watchdogLimit else { return }
        watchdog = try Watchdog(
            loop: loop, limit: limit, feed: ServiceManager.feedWatchdog,
            onChange: { [unowned self] stuck in
                let text =
                    "no progress in \(stuck.joined(separator: ", ")): systemd will restart lbd unless it recovers"
                report.problem(.progress, stuck.isEmpty ? nil : text)
            })
    }

    /// Opens the socket for `lbd status`, unless it is open.
    private func openStatus() {
        guard statusServer == nil else { return }
        do throws(Errno) {
            statusServer = try StatusServer(
                folder: configuration.runtime, loop: loop, worker: worker, status: { [unowned self] in status },
                history: { [history] in history.entries })
            report.problem(.statusSocket, nil)
        } catch {
            report.problem(
                .statusSocket, "\(error); `lbd status` cannot reach the daemon: check `runtime` in lbd.yaml")
        }
    }

    /// Makes the status from a copy of all that it tells of: with thousands of Services that takes too long for the
    /// loop.
    private var status: @Sendable () -> NodeStatus {
        let (node, hasCluster) = (configuration.node, configuration.kubernetes.isEnabled)
        let (balancer, loads, now) = (balancer, network?.announcer.loads ?? [:], loop.now)
        let (problems, lastError, page) = (report.problemTexts, report.lastError, report.page)
        let (placement, traffic, peers) = (network?.placementStatus, gossip?.traffic, peers?.statuses ?? [])
        return {
            NodeStatus(
                node: node, hasCluster: hasCluster, overview: balancer.overview(at: now, loads: loads),
                shellProblems: problems, lastError: lastError, placement: placement, gossipTraffic: traffic,
                peers: peers, page: page)
        }
    }

    /// Makes the figures in the same way.
    private var figures: @Sendable () -> Figures {
        let (status, balancer, counts, startedAt) = (status, balancer, counts, startedAt)
        let (tallies, conflicts) = (network?.tallies ?? [:], network?.conflicts ?? 0)
        let (bgpUpdates, missedBeats) = (peers?.updates ?? [:], gossip?.missedBeats ?? 0)
        let dropped = [
            "arp": network?.announcer.droppedCount, "bfd": peers?.droppedCount, "gossip": gossip?.droppedCount,
            "kubernetes": cluster?.droppedCount,
        ].compactMapValues { $0 }
        return {
            var figures = Figures(status: status())
            (figures.pools, figures.shortage) = (balancer.poolStatuses, balancer.shortage)
            (figures.isConfigured, figures.isStale) = (balancer.hasPools, balancer.hasRefusedPools)
            (figures.counts, figures.tallies, figures.conflicts) = (counts, tallies, conflicts)
            (figures.bgpUpdates, figures.missedBeats) = (bgpUpdates, missedBeats)
            (figures.dropped, figures.startedAt) = (dropped, startedAt)
            return figures
        }
    }

    private func startWeb(_ metrics: Configuration.Metrics) throws(Errno) {
        web = try WebServer(
            metrics, node: configuration.node, loop: loop, worker: worker, report: report,
            networks: { [unowned self] in (own: network?.networks ?? [], pods: balancer.podNetworks) },
            served: { [unowned self] in network?.tallies.keys.map { $0 } ?? [] },
            figures: { [unowned self] in figures }, history: { [history] in history.entries })
        web?.ownAddress = balancer.ownAddress
    }

    private func startGossip() throws(Errno) -> Gossip {
        try Gossip(
            configuration, number: number, kept: state.gossip, loop: loop, report: report,
            save: { [unowned self] contents in
                keep(contents, at: state.gossipPath, "the gossip members and secret are")
            },
            secretName: { [unowned self] in cluster?.gossipSecret ?? configuration.kubernetes.gossipSecret },
            deliver: { [unowned self] event in handle(event) })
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
                },
                onResult: { [unowned self] in handle(.checked($0, entry: number)) })
            if let check { hostChecks.append(check) }
        }
    }

    private func startFilesAndCluster() throws(Errno) {
        let kubernetes = configuration.kubernetes
        let poolsFile = PoolsFile(
            configuration.pools, mirroring: kubernetes.configMapName, loop: loop, files: files,
            report: report, deliver: { [unowned self] event in handle(event) })
        self.poolsFile = poolsFile
        poolsFile.read(again: true)
        poolResources = try PoolResources(
            loop: loop, onRead: { [unowned self] resources in handle(poolsFile.event(for: resources)) },
            onConfigMap: { [unowned self] change in clusterChanged(change) })
        let cluster = ClusterConnection(
            kubernetes, allocation: configuration.allocate, watchesSecret: configuration.gossip.isEncrypted,
            loop: loop, report: report,
            onChange: { [unowned self] change in clusterChanged(change) },
            onOutcome: { [unowned self] number, outcome in
                counts.finish(WriteID(number), outcome, at: loop.now)
                handle(.wrote(WriteID(number), outcome))
            })
        self.cluster = cluster
        cluster.read()
        if configuration.publishesNames { avahi = try Avahi(loop: loop) { [unowned self] in handle(.responder($0)) } }
    }

    /// SIGHUP: reads all files again. Of the settings only `interfaces` takes effect at once, and the others at the
    /// next start.
    private func reload() {
        ServiceManager.reloading(monotonicMicroseconds: loop.monotonicMicroseconds)
        do {
            let fresh = try Configuration.load(configurationPath)
            if fresh.needsRestart(after: configuration) {
                report.warn(
                    "some of the changed settings take effect only after `systemctl restart lbd`", .settingsNeedRestart
                )
            }
            configuration.interfaces = fresh.interfaces
            network?.patterns = fresh.interfaces
            report.problem(.settings, nil)
        } catch {
            let first = error.diagnostics.first?.description ?? "\(error)"
            report.problem(.settings, "keeping the previous settings: \(first)")
        }
        openStatus()
        poolsFile?.read(again: true)
        gossip?.readSecretFile()
        cluster?.read()
        ServiceManager.ready()
    }

    private func clusterChanged(_ change: Change) {
        counts.note(change)
        if poolResources?.holdsBack(change) == true { return }
        if case .upserted(.secret(let secret)) = change, secret.metadata.key != cluster?.gossipSecret {
            peers?.adopt(secret)
            return
        }
        gossip?.follow(change)
        switch change {
        case .upserted(.configMap(let configMap)):
            if let event = poolsFile?.event(for: configMap) { handle(event) }
        case .deleted(.configMap, _):
            poolsFile?.configMapDeleted()
            handle(.change(change))
        default:
            handle(.change(change))
        }
    }

    private func handle(_ event: Balancer.Event) {
        events.append(event)
        while let event = events.begin() {
            let directives = balancer.handle(event, at: loop.now, using: &rng)
            network?.place(directives)
            for directive in directives { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: Directive) {
        switch directive {
        case .write(let id, let write):
            counts.begin(id, at: loop.now)
            cluster?.write(id.rawValue, write)
        case .createSecret(let id, _): cluster?.createSecret(id.rawValue, gossip?.fileSecret)
        case .gossip(let event): gossip?.handle(event)
        case .withdraw(let isWithdrawn): gossip?.isWithdrawn = isWithdrawn
        case .heartbeat(let event): gossip?.handle(event)
        case .post(let bytes, to: let audience): gossip?.post(bytes, to: audience)
        case .beat(on: let interfaces): gossip?.beat(on: interfaces)
        case .dhcp(let event): askServers(event)
        case .publish(let records): avahi?.publish(records)
        case .speak(let speaking): peers?.handle(speaking)
        case .network(let directive):
            network?.carryOut(directive)
            for check in hostChecks { check.heed(directive) }
            if case .listen = directive { web?.ownAddress = balancer.ownAddress }
        case .dropConnections(let reason): cluster?.dropConnections(reason: reason)
        case .wake(let instant): deadline?.arm(at: instant, yieldingFrom: loop.now)
        case .mirror(let source): poolsFile?.mirror(source)
        case .record(let record): report.record(record)
        case .moved(let move):
            history.note(move)
            counts.note(move, at: configuration.node)
        case .status(let text): report.status(text)
        case .save(let saved): save(saved)
        case .bequeath(let handover): bequeath(handover)
        case .exit:
            network?.end()
            history.save()
            clients?.save()
            files.flush(within: .seconds(2))
            loop.exit(0)
        }
    }

    /// Hands an event to the DHCP client, which exists from the first one on.
    private func askServers(_ event: DHCP.Client.Event) {
        do throws(Errno) {
            if dhcp == nil {
                let client = try DHCP.ClientTransport(loop: loop) { [unowned self] report in handle(.dhcp(report)) }
                client.onProblem = { [report] error in
                    report.problem(.dhcp, error.map { "\($0): cannot request DHCP leases" })
                }
                dhcp = client
            }
            dhcp?.handle(event)
        } catch {
            report.problem(.dhcp, "\(error): cannot request DHCP leases")
        }
    }

    private func bequeath(_ handover: RestartHandover) {
        network?.bequeath()
        ServiceManager.synchronize(within: .milliseconds(500))
        var handover = handover
        handover.watches = peers?.handovers ?? [:]
        do {
            try runtime.leave(handover)
        } catch {
            report.warn("\(error); after the restart, no address is announced until the API server responds")
        }
    }

    private func save(_ saved: Saved) {
        keep(StateFolder.encode(saved), at: state.savedPath, "the list of announced addresses is")
    }

    /// Writes a file of the state folder. `subject` names the contents in the message about a failure.
    private func keep(_ contents: [UInt8], at path: String, _ subject: String) {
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
