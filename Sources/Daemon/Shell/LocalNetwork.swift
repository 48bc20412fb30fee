import ARP
import Balancer
import Config
import EventLoop
import NetLink
import Reporting
import System
import Wire

/// This node's interfaces: announces on them the addresses that the Balancer takes, places these addresses, and probes
/// other hosts.
final class LocalNetwork {
    private static let connectTimeout = Duration.milliseconds(500)

    /// The settings `interfaces`.
    var patterns: InterfacePatterns {
        didSet { if let interfaces { propagateInterfaceChange(interfaces) } }
    }

    private let loop: Loop
    private let report: Reporter
    private let deliver: (Balancer.Event) -> Void
    private let mode: Placement.Mode
    private let hostAddresses: Set<IPAddress>
    private let placement: PlacementTransport
    let announcer: AnnouncerTransport
    private let senders: ConntrackReader
    private let resolver: ResolverTransport
    private let vendorLookups: VendorLookupQueue
    private let prober: ProberTransport
    private var connections: [SocketAddress: TCPProbe] = [:]
    private var podProbes: [SocketAddress: TCPProbe] = [:]
    private var monitor: MonitorTransport?
    private var onLinks: ([Link]?) -> Void = { _ in }
    /// All interfaces; nil until they are known.
    private var interfaces: [Interface]?

    /// Events go to `deliver`.
    ///
    /// - Throws: `Errno` if the kernel gives no socket, or the loop cannot add a source.
    init(
        _ configuration: Configuration, loop: Loop, report: Reporter, deliver: @escaping (Balancer.Event) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.report = report
        self.deliver = deliver
        patterns = configuration.interfaces
        mode = configuration.placement
        let isSupported = PlacementTransport.isSupported
        hostAddresses = Set(configuration.hostAddresses.flatMap(\.addresses))
        placement = try PlacementTransport(
            isSupported ? mode : .none, hostAddresses: isSupported ? hostAddresses : [], loop: loop)
        announcer = try AnnouncerTransport(loop: loop, refreshInterval: .seconds(configuration.refreshSeconds))
        senders = try ConntrackReader(for: announcer, loop: loop)
        resolver = try ResolverTransport(loop: loop) { deliver(.asked($0)) }
        let vendorLookups = try VendorLookupQueue(
            loop: loop, onVendor: { deliver(.vendor($0, $1)) }, deliver: { deliver(.probed($0)) })
        self.vendorLookups = vendorLookups
        prober = try ProberTransport(loop: loop) { [unowned vendorLookups] in vendorLookups.deliverAfterLookup($0) }
        announcer.onTrouble = { [unowned self] in report.problem(.answering, responderErrorMessage($0)) }
        placement.onProblem = { report.problem(.placement, $0) }
    }

    /// Takes over a socket that the previous daemon left.
    func adoptInheritedSocket(_ descriptor: consuming FileDescriptor, storedAs name: String) {
        if ProberTransport.isStored(as: name) {
            prober.adopt(descriptor, storedAs: name)
        } else {
            announcer.adopt(descriptor, storedAs: name)
        }
    }

    /// Starts to place addresses, and to watch the interfaces. The previous daemon's claims that go on have been taken
    /// by now. `onLinks` gets all interfaces after each change, once the Balancer knows them; nil if they cannot be
    /// read at present.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    func startPlacementAndLinkMonitor(onLinks: @escaping ([Link]?) -> Void) throws(Errno) {
        self.onLinks = onLinks
        placement.start()
        logPlacementWarnings()
        let monitor = try MonitorTransport(loop: loop) { [unowned self] in propagateInterfaceChange($0) }
        monitor.onProblem = { [report] text in
            report.warn(text)
            onLinks(nil)
        }
        monitor.onNotifyPeers = { [announcer] in announcer.announceAll() }
        self.monitor = monitor
    }

    /// Whether `address` is this host's own.
    func hasAddress(_ address: IPAddress) -> Bool {
        (interfaces ?? []).contains { $0.addresses.contains { $0.address == address } }
    }

    private func propagateInterfaceChange(_ fresh: [Interface]) {
        let used = senders.uplinks
        interfaces = fresh
        let links = patterns.links(for: fresh)
        for interface in fresh where !interface.isUp && used.contains(interface.index) {
            report.notifyAndKeep(HistoryEntry.linkLoss(of: interface.name), .linkLost)
        }
        announcer.update(
            interfaces: links.compactMap { link in
                guard link.interface.isUp, let address = link.interface.macAddress else { return nil }
                return AnnouncerTransport.Interface(
                    index: link.interface.index, hardwareAddress: address, isWireless: link.isWireless)
            })
        senders.uplinks = Set(links.filter(\.isUsable).map(\.interface.index))
        placement.update(interfaces: fresh)
        var upInterfaces: [UInt32: Resolver.LocalInterface] = [:]
        for interface in fresh where interface.isUp {
            guard let address = interface.macAddress else { continue }
            upInterfaces[interface.index] = Resolver.LocalInterface(address, addresses: interface.addresses)
        }
        resolver.update(interfaces: upInterfaces)
        prober.update(interfaces: upInterfaces.mapValues(\.hardwareAddress))
        deliver(.links(links.withoutDeadRoutes))
        onLinks(links)
    }

    // MARK: Directives of the Balancer

    /// Places the addresses that these directives take, before they are announced to any other host.
    func addAddressesToInterfaces(for directives: [Directive]) {
        for case .network(.take(let claim)) in directives { placement.take(claim.address, on: claim.interfaceIndex) }
        placement.settle()
    }

    /// Executes a directive.
    func execute(_ directive: NetworkDirective) {
        switch directive {
        case .take(let claim):
            // Placed again: the same event may have released the address before it took it.
            placement.take(claim.address, on: claim.interfaceIndex)
            announcer.take(claim.address, on: claim.interfaceIndex)
        case .release(let claim):
            announcer.release(claim.address, on: claim.interfaceIndex)
            placement.release(claim.address, on: claim.interfaceIndex)
            guard hostAddresses.contains(claim.address) else { break }
            placement.settle()
            // If that fails, the programs find out by their own time-outs.
            try? OwnConnections.abort(to: claim.address)
        case .share(let address, let share): announcer.share(address, share)
        case .proxy(let address, let proxy): announcer.proxy(address, proxy)
        case .checkKernel:
            deliver(
                .kernel(isAnswering: KernelSettings.kernelRepliesForServices(patterns.links(for: interfaces ?? []))))
        case .answer(let isOn): setARPAndNDPEnabled(isOn)
        case .answerWaiting: announcer.replyToQueuedRequests()
        case .announceAll: announcer.announceAll()
        case .defend(let claim): announcer.defend(claim.address, on: claim.interfaceIndex)
        case .findGateways(on: let interfaces): reportGatewaysAndClients(on: interfaces)
        case .ask(let target): resolver.resolve(target)
        case .connect(let address): startTCPProbe(to: address)
        case .probePod(let address): startPodProbe(to: address)
        case .probe(let probe): prober.probe(probe)
        case .watch(on: let interfaces): prober.watched = Set(interfaces)
        case .listen(for: let ranges):
            announcer.listen(for: ranges)
            prober.listen(for: ranges)
            resolver.overheard = ranges
        }
    }

    /// The bypass does not redirect connections with these.
    private static var probeOptions: TCPOptions {
        var options = TCPOptions()
        options.priority = HostState.probePriority
        return options
    }

    private func startPodProbe(to address: SocketAddress) {
        let probe = TCPProbe(awaitingCloseBy: address, options: Self.probeOptions)
        podProbes[address] = probe
        probe.wait(on: loop, timeout: PodProbeOutcome.timeout) { [unowned self] result in
            let isConnected = podProbes.removeValue(forKey: address)?.isConnected == true
            deliver(.podProbed(address, PodProbeOutcome(result, isConnected: isConnected)))
        }
    }

    private func startTCPProbe(to address: SocketAddress) {
        let probe = TCPProbe(address, options: Self.probeOptions)
        connections[address] = probe
        probe.wait(on: loop, timeout: Self.connectTimeout) { [unowned self] result in
            connections[address] = nil
            deliver(.connected(address, ConnectOutcome(result)))
        }
    }

    /// Reads the queued ARP and NDP replies, so that no host counts as unreachable because of an unread one.
    func readQueuedARPReplies() { resolver.receiveWaiting() }

    private func setARPAndNDPEnabled(_ isOn: Bool) {
        if isOn {
            placement.answer(true)
            placement.settle()
        }
        announcer.isMuted = !isOn
        // The kernel would go on replying for the placed addresses.
        if !isOn { placement.answer(false) }
    }

    private func reportGatewaysAndClients(on interfaces: [UInt32]) {
        do throws(Errno) {
            deliver(.gateways(try Routes.gateways(on: interfaces), hosts: recentClientsToProbe(on: interfaces)))
        } catch {
            report.warn("\(error): this node does not know its gateways")
            deliver(.gateways([]))
        }
    }

    /// How many clients are probed to check this node's connectivity.
    private static let clientCount = 8

    /// The most recently seen clients on these interfaces, as targets for ARP requests.
    private func recentClientsToProbe(on indexes: [UInt32]) -> [ScopedAddress] {
        var targets: [ScopedAddress] = []
        for client in announcer.clients where targets.count < Self.clientCount && client.id.host.family == .ipv4 {
            let near = interfaces?.first { interface in
                indexes.contains(interface.index) && interface.addresses.contains { $0.contains(client.id.host) }
            }
            guard let near else { continue }
            let target = ScopedAddress(client.id.host, on: near.index)
            if !targets.contains(target) { targets.append(target) }
        }
        // If all of those are asleep, a new client must still be able to show that this node is connected.
        return targets + (resolver.lastAsker.map { targets.isEmpty || targets.contains($0) ? [] : [$0] } ?? [])
    }

    /// Leaves the placed addresses and the sockets to the next daemon.
    func handOverToNextProcess() {
        placement.keep()
        announcer.storeSocketsForRestart()
        prober.storeSocketsForRestart()
    }

    /// Removes the placed addresses for good.
    func removePlacedAddresses() { placement.end() }

    // MARK: Status and metrics

    /// The addresses of this host's interfaces, with their networks.
    var networks: [Prefix] { (interfaces ?? []).flatMap(\.addresses) }

    /// The placed addresses; nil if none are to be placed.
    var placementStatus: NodeStatus.Placement? {
        mode == .none ? nil : NodeStatus.Placement(mode: mode.rawValue, addresses: placement.held.map(\.description))
    }

    private func logPlacementWarnings() {
        let warning =
            "if lbd is killed or hangs, this node's kernel keeps answering ARP for its addresses for up to "
            + "\(Placement.lifetimeSeconds) s, while their new owner answers too"
        switch mode {
        case .none where hostAddresses.isEmpty: break
        case _ where !PlacementTransport.isSupported:
            report.problem(.placement, "placement needs Linux 5.18 or newer: no address is added to an interface")
        case .interface, .none: report.inform("\(warning): see placement in lbd.yaml(5)", .placedAnswers)
        case .dummy:
            report.inform(
                "\(warning), unless net.ipv4.conf.all.arp_ignore is 1: see placement in lbd.yaml(5)", .placedAnswers)
        }
    }

    private func responderErrorMessage(_ errors: [UInt32: Errno]) -> String? {
        guard !errors.isEmpty else { return nil }
        return errors.sorted { $0.key < $1.key }.map { index, error in
            let name = interfaces?.first { $0.index == index }?.name ?? "interface \(index)"
            return "cannot answer ARP or NDP requests on \(name): \(error)"
        }.joined(separator: "; ")
    }
}
