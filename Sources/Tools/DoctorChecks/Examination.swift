import ClusterSetup
import Config
import DHCP
import EventLoop
internal import Glibc
import KubeWatch
import Model
import NetLink
import Reporting
import System
import Wire
import YAMLParser

/// Gathers the evidence for the checks of `lbd doctor`. The slow parts run at the same time, for some ten seconds at
/// most, or twenty while a DHCP server is needed and none answers.
package final class Examination {
    /// How long all questions to other hosts may take together.
    private static let limit = Duration.milliseconds(9_500)
    /// How long after the start a question to the API server may still begin.
    private static let clusterLimit = Duration.seconds(5)
    /// How long the kernel may take to list the interfaces.
    private static let listingLimit = Duration.seconds(2)
    /// How long the daemon may take for each step of an answer.
    private static let daemonLimitSeconds = 2

    private let configuration: Configuration
    private let loop: Loop
    private let vendors = Vendors()
    private var interfaces: [Interface]?
    private var offers: SurveyTransport.Result?
    private var serverVersion: String?
    private var alarm: EventLoop.Timer?

    /// An examination of the node that `configuration` describes.
    package init(_ configuration: Configuration) throws(Errno) {
        self.configuration = configuration
        loop = try Loop()
        alarm = try loop.timer {}
    }

    /// Makes all checks.
    ///
    /// - Throws: `Errno` if the kernel gives no timer or netlink socket.
    package func run() throws(Errno) -> Diagnosis {
        signal(SIGPIPE, SIG_IGN)
        let daemon = fetchDaemonStatus()
        let status: NodeStatus? = if case .status(let status) = daemon { status } else { nil }
        let source = readPools()
        let links = configuration.interfaces.links(for: try listInterfaces())
        let surroundings = Surroundings(
            node: configuration.node, links: links, others: addresses(of: status), gateways: gateways(links))
        let usable = surroundings.usable

        let needsServer = self.leasing(source.pools, status, hasAddresses: false)?.hasLeases == false
        let survey = try SurveyTransport(loop: loop, needsServer: needsServer) { [unowned self] in offers = $0 }
        survey.start(
            on: Dictionary(
                uniqueKeysWithValues: usable.compactMap { link in
                    link.interface.macAddress.map { (link.interface.index, $0) }
                }))
        let group = Group(status, configuration, usable)
        let contacts = Contacts(loop: loop)
        contacts.start(group.peers.compactMap(\.address))
        let addresses = Addresses(status, node: configuration.node, usable)
        let inquiry = try Inquiry(loop: loop)
        inquiry.start(addresses.questions, from: addresses.addressesByInterface)
        let begun = loop.now
        // A daemon that has just started without the API server knows no Services.
        let informed = status.flatMap { $0.servicesCurrent == false && $0.services.isEmpty ? nil : $0 }
        let visit = ClusterVisit(
            configuration, loop: loop, deadline: begun.advanced(by: Self.clusterLimit), listsServices: informed == nil,
            isStarting: status?.problems.contains { $0.contains(Remedy.patience) } ?? false)
        serverVersion = visit.serverVersion
        let targetPorts = TargetPortCheck(visit.routing, routes: status?.routes ?? [], node: configuration.node)
        // Only a refusal counts, and that comes at once.
        contacts.start(targetPorts.addresses, timeout: .milliseconds(500))
        // A node does not hear its own answers, so silence means something only if no daemon runs here.
        var orphans: [ScopedAddress] = []
        if case .absent = daemon {
            let hasServiceLB: Bool = visit.k3s?.enabledServers.isEmpty == false
            let listed = (visit.listed ?? []).filter { !hasServiceLB || $0.loadBalancerClass != nil }
            orphans = Addresses.questions(for: layer2Addresses(of: listed, in: source.pools), on: usable)
            inquiry.start(orphans, from: addresses.addressesByInterface)
        }
        try wait(until: begun.advanced(by: Self.limit)) { offers != nil && contacts.isDone && inquiry.isDone }
        if needsServer { try wait(until: begun.advanced(by: DHCP.Survey.longPatience + Self.limit)) { offers != nil } }

        let nodeServices = nodeServices(visit, status, links)
        let pooled = Set(
            source.pools.flatMap(\.ranges).flatMap { surroundings.interfaces(for: $0) }.map(\.interface.index))
        let hasCluster = configuration.kubernetes.isEnabled
        let hostAddresses = configuration.hostAddresses.flatMap(\.addresses)
        let offered = offers ?? SurveyTransport.Result(offers: [], unasked: usable.map(\.interface.index))
        let names = Dictionary(uniqueKeysWithValues: usable.map { ($0.interface.index, $0.interface.name) })
        let hasAddresses = visit.ingresses?.values.contains { !$0.isEmpty } ?? true
        let leasing = self.leasing(source.pools, status, hasAddresses: hasAddresses)
        let (answers, peers) = (addresses.evidence(inquiry), group.evidence(contacts))
        let unanswered =
            answers.answers.filter { $0.owner != configuration.node && $0.macAddresses == [] }.map(\.address)
            + orphans.filter { inquiry.answers[$0] == [] }.map(\.address)
        let seen = ServicesCheck.Observations(
            unanswered: Set(unanswered.map(\.description)),
            lacksDHCPServer: leasing?.hasLeases == false && DHCPCheck.isSilent(offered, names: names))
        let role = K3s.role()
        let serviceLB = ServiceLBCheck.Evidence(
            role: role, nodeServices: nodeServices, cluster: visit.k3s,
            configuredClass: configuration.kubernetes.loadBalancerClass)
        var kernel = KernelFacts.gather(usable, all: interfaces ?? [], pools: source.pools, hasCluster: hasCluster)
        kernel.isK3sWaiting = role != .none && visit.way.isAwaited
        let isStale = status?.isStale ?? false
        let knowsNodes = !isStale || status?.members.isEmpty == false
        var first: [Finding] = DaemonCheck.findings(daemon) + firewall(usable, isAlone: status != nil && peers.isEmpty)
        first += AppsCheck.incidents(status)
        if hasCluster {
            first += informed.map { ServicesCheck.findings($0, seen) } ?? ServicesCheck.findings(visit.listed, seen)
            first += targetPorts.findings(refused: Set(contacts.outcomes.filter { $0.value == .refused }.keys))
            first += AppsCheck.findings(status, mayReschedule: visit.way.isOpen && !visit.reschedules)
        }
        first += NotificationsCheck.findings(status, isEnabled: configuration.notifications != nil)
        first += hostFindings()
        let nameServers = NameServers { try? File.read($0, limit: NameServers.fileLimit) }
        let ofCluster =
            !hasCluster
            ? []
            : PoolsCheck.findings(source, surroundings, isInCluster: visit.hasPools, knowsNodes: knowsNodes)
                + PoolsCheck.findings(isMetalLBHoldingPools: visit.hasPools && visit.hasMetalLB)
                + BypassCheck.findings(status, isEnabled: configuration.bypasses)
                + ReschedulingCheck.findings(status, isEnabled: visit.reschedules, tainted: visit.tainted)
                + ResolverCheck.findings(nameServers, visit.routing)
                + ForwardsCheck.findings(status, isEnabled: configuration.forwardsPorts)
                + BGPCheck.findings(status?.peers ?? [])
                + ClusterCheck.findings(visit.way, certificateSecondsLeft: visit.certificateSecondsLeft)
                + PermissionCheck.findings(visit.verdicts, reason: visit.reason)
                + ServiceLBCheck.findings(serviceLB)
        return Diagnosis(
            node: configuration.node,
            findings: first + ofCluster
                + DHCPCheck.findings(
                    offered, names: names, pooled: pooled, pools: source.pools, leasing: leasing,
                    naming: vendors.describe)
                + AnswersCheck.findings(status == nil ? nil : answers, naming: vendors.describe)
                + HostAddressCheck.findings(hostAddresses, conflictingFiles: ConflictingAnnouncers.find(hostAddresses))
                + KernelCheck.findings(kernel) + linkFindings(usable, visit.routing, hasDaemon: status != nil)
                + WirelessCheck.findings(radios(usable, status))
                + GossipCheck.findings(
                    peers, port: configuration.gossip.port, from: gossiper(status, visit),
                    hasCluster: visit.way.isOpen || !hasCluster,
                    strangers: status?.gossipTraffic?.strangers ?? [],
                    unreached: status?.gossipTraffic?.unreached ?? [],
                    areStale: isStale && !(knowsNodes && visit.way.isOpen), causes: Causes(status))
                + ClockCheck.findings(
                    isSynchronized: WallClock.isSynchronized, differenceSeconds: visit.clockDifferenceSeconds))
    }

    /// The `diagnosis` from `run`, with all else that a maintainer needs. `path` is that of the settings.
    package func report(_ diagnosis: Diagnosis, settingsAt path: String) -> String {
        let read: (String) -> [UInt8]? = { try? TextFile.read($0, limit: YAML.maximumLength) }
        let links: [String] = configuration.interfaces.links(for: interfaces ?? []).filter(\.isUsable)
            .map(\.interface.name)
        return BugReport(
            diagnosis: diagnosis, system: SystemFacts(interfaces: links, serverVersion: serverVersion, read: read),
            settings: read(path) ?? [],
            status: try? StatusClient.fetchStatus(
                folder: configuration.runtime, timeoutSeconds: Self.daemonLimitSeconds),
            history: fetchHistory()
        ).text
    }

    /// Checks the firewall alone. That needs no daemon and sends nothing.
    ///
    /// - Throws: `Errno` if the kernel gives no netlink socket.
    package func firewall() throws(Errno) -> [Finding] {
        let links = configuration.interfaces.links(for: try listInterfaces())
        return firewall(Surroundings(node: configuration.node, links: links, others: [:], gateways: []).usable)
    }

    private func firewall(_ links: [Link], isAlone: Bool = false) -> [Finding] {
        let web = configuration.metrics.map(\.address).flatMap { $0.address.isLoopback ? nil : $0.port }
        return FirewallCheck.findings(
            Firewall.read(for: links), gossipPort: configuration.gossip.port, webPort: web, isAlone: isAlone,
            hasProfile: access(FirewallCheck.profile, R_OK) == 0)
    }

    private func hostFindings() -> [Finding] {
        let read: (String) -> [UInt8]? = { try? File.read($0, limit: YAML.maximumLength) }
        let list: (String) -> [String] = { (try? Folder.names(in: $0)) ?? [] }
        return HostCheck.findings(HostFacts(read: read, list: list))
    }

    private func linkFindings(_ usable: [Link], _ routing: Routing, hasDaemon: Bool) -> [Finding] {
        let history = hasDaemon ? fetchHistory() : []
        let names = (interfaces ?? []).map(\.name)
        let podInterfaces = LinkManager.podInterfaces(in: routing)
        return LinkCheck.findings(flapping: names, in: history, nowSeconds: WallClock.now)
            + usable.map(\.interface).filter { podInterfaces.contains($0.index) }.compactMap { interface in
                LinkManager.read(of: interface.index).map { LinkCheck.finding(interface.name, losingAddressesTo: $0) }
            }
    }

    /// The addresses of `services` that no pool announces by BGP, nor another class of load balancer in its own way.
    private func layer2Addresses(of services: [ServicesCheck.Listed], in pools: [Pool]) -> [IPAddress] {
        services.filter {
            Settings.servesClass($0.loadBalancerClass, configured: configuration.kubernetes.loadBalancerClass)
        }
        .flatMap(\.ingress).compactMap { IPAddress($0) }
        .filter { address in !pools.contains { $0.announcementProtocol == .bgp && $0.contains(address) } }
    }

    /// The pool that needs a DHCP server, if there is one.
    private func leasing(_ pools: [Pool], _ status: NodeStatus?, hasAddresses: Bool) -> DHCPCheck.Leasing? {
        guard configuration.kubernetes.isEnabled else { return nil }
        if let pool = status?.pools.first(where: { $0.addresses.first == "dhcp" }) {
            return DHCPCheck.Leasing(pool: pool.name, hasLeases: pool.used > 0)
        }
        return pools.first(where: \.isLeased).map { DHCPCheck.Leasing(pool: $0.name, hasLeases: hasAddresses) }
    }

    private func gossiper(_ status: NodeStatus?, _ visit: ClusterVisit) -> GossipCheck.Node {
        guard let status else { return .absent }
        return status.gossipTraffic == nil ? .silent(hasSpeaker: visit.hasMetalLB) : .gossiping
    }

    private func fetchDaemonStatus() -> DaemonCheck.Answer {
        do throws(StatusClient.Failure) {
            return .status(
                try StatusClient.fetchStatus(folder: configuration.runtime, timeoutSeconds: Self.daemonLimitSeconds))
        } catch {
            return error.isAbsent
                ? .absent(socket: "\(configuration.runtime)/\(StatusInterface.socketName)")
                : .silent(reason: error.message)
        }
    }

    private func fetchHistory() -> [HistoryEntry] {
        (try? StatusClient.history(folder: configuration.runtime, timeoutSeconds: Self.daemonLimitSeconds)) ?? []
    }

    private func readPools() -> PoolsCheck.Source {
        let path = configuration.pools
        let bytes: [UInt8]
        do throws(Errno) {
            bytes = try TextFile.read(path, limit: YAML.maximumLength + 1)
        } catch {
            guard error.code != ENOENT else {
                return .missing(path: path, configMap: configuration.kubernetes.configMapName)
            }
            return .refused(problem: "\(error)")
        }
        do throws(ConfigurationError) {
            return .pools(try PoolsReader.read(bytes, file: path))
        } catch {
            return .refused(problem: error.diagnostics.first?.description ?? "\(error)")
        }
    }

    private func listInterfaces() throws(Errno) -> [Interface] {
        let monitor = try MonitorTransport(loop: loop) { [unowned self] list in interfaces = list }
        try wait(until: loop.now.advanced(by: Self.listingLimit)) { interfaces != nil }
        return withExtendedLifetime(monitor) { interfaces ?? [] }
    }

    private func gateways(_ links: [Link]) -> [IPAddress] {
        // If the routes cannot be read, no gateway is known, and there is nothing more to say.
        ((try? Routes.gateways(on: links.map(\.interface.index))) ?? []).map { .v4($0.address) }
    }

    /// The addresses of the other nodes, by their names.
    private func addresses(of status: NodeStatus?) -> [String: [Prefix]] {
        let members = (status?.members ?? []).filter { $0.name != configuration.node }
        return Dictionary(members.map { ($0.name, $0.addresses.compactMap { Prefix($0) }) }) { $1 }
    }

    private func radios(_ usable: [Link], _ status: NodeStatus?) -> [WirelessCheck.Radio] {
        usable.filter(\.isWireless).map { link in
            let name = link.interface.name
            let count = status?.services.flatMap(\.addresses).count { $0.interfaces.contains(name) }
            return WirelessCheck.Radio(name: name, addressCount: count, savesPower: Wireless.savesPower(name))
        }
    }

    /// The Services that have addresses of nodes, ascending; nil if that is not known.
    private func nodeServices(_ visit: ClusterVisit, _ status: NodeStatus?, _ links: [Link]) -> [String]? {
        let told = status.map { status in
            Dictionary(
                status.services.map {
                    ("\($0.namespace)/\($0.name)", $0.addresses.compactMap { IPAddress($0.address) })
                }
            ) { $1 }
        }
        guard let ingresses = visit.ingresses ?? told else { return nil }
        let own = links.flatMap(\.interface.addresses).map(\.address)
        let nodes = Set(own + addresses(of: status).values.joined().map(\.address))
        let found = ingresses.filter { !nodes.isDisjoint(with: $0.value) }.keys.sorted()
        return found.isEmpty && visit.ingresses == nil && status?.isStale == true ? nil : found
    }

    /// Runs the loop until `isDone`, or until `deadline`.
    private func wait(until deadline: Instant, _ isDone: () -> Bool) throws(Errno) {
        alarm?.arm(at: deadline)
        while !isDone(), loop.now < deadline { try loop.turn() }
    }
}
