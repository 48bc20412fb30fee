import ARP
import Balancer
import Config
import Discovery
import EventLoop
import Heartbeat
import KubeWatch
import NetLink
import Reporting
import SWIM
import System
import Wire

/// This daemon's communication with the other daemons: the gossip, with its secrets and the address of this node, the
/// heartbeats that detect a lost owner within a fifth of a second, and the other direct messages. All of it goes
/// through one port.
final class Gossip {
    /// How long the secret may be unknown before that is reported.
    private static let missingSecretTimeout = Duration.seconds(30)
    /// The longest that this node delays joining the group while it is not ready to announce.
    private static let maximumJoinDelay = Duration.seconds(10)
    /// How often to check whether the default route has changed, and whether some gossip could not be read.
    private static let tickPeriod = Duration.seconds(10)
    /// The most `admittedDaemons`. The heartbeats of further ones are checked each time.
    private static let admittedLimit = 64
    /// How long after a heartbeat this node is not woken for others. It is longer than the heartbeat interval, so a
    /// node that sends heartbeats reads the others when it wakes for its own.
    private static let multicastReadPause = Heartbeat.Timing().interval.scaled(5, over: 4)

    private let settings: Configuration.Gossip
    /// The families of the addresses that can be reached from where this node listens.
    private let families: [AddressFamily]
    private let node: String
    private let hasCluster: Bool
    private let secretName: () -> ObjectKey
    private let loop: Loop
    private let report: Reporter
    private let save: ([UInt8]) -> Void
    private let deliver: (Balancer.Event) -> Void
    private let startedAt: Instant
    private var timer: EventLoop.Timer?

    private(set) var secrets: GossipSecrets
    private var rendezvous: MemberDiscovery
    private var outsiders: ForeignHosts
    /// The daemons at the cluster's own addresses whose heartbeats need no further check. Emptied whenever `outsiders`
    /// or `rendezvous` may have another opinion.
    private var admittedDaemons: [(instance: UInt64, source: SocketAddress)] = []
    private var kept: SavedGossipState
    private var links: [Link] = []
    /// The InternalIPs of this node's Node. Until they are known, this is the address that the others were given before
    /// the boot.
    private var nodeAddresses: [IPAddress]
    private var transport: SWIM.Transport?
    /// The address that the others are given for this node; nil while this host has none.
    private var address: IPAddress?
    /// Whether this node must stay out of the group, because another host has its name. It keeps probing that host.
    var isWithdrawn = false {
        didSet {
            // Not immediately: the message that caused this may have come through the port that is to be closed.
            guard isWithdrawn != oldValue else { return }
            (isPortOutdated, admittedDaemons) = (true, [])
            timer?.arm(at: loop.now)
        }
    }
    /// Whether the port is to be opened anew, without any members.
    private var isPortOutdated = false
    private let duplicateNames: DuplicateNameProber
    private var unreadable = UnreadableGossip()
    /// Whether this node stays out of the group until it is ready to announce. MetalLB's speakers give addresses up as
    /// soon as a new member appears, even one that does not announce yet.
    private var waitsUntilReady: Bool

    /// Called with each client message from another daemon, and that daemon's address.
    var onClientMessage: (ClientMessage, SocketAddress) -> Void = { _, _ in }
    /// Called with the known addresses of the cluster's nodes, at once and when they change.
    var onHosts: (Set<IPAddress>) -> Void = { _ in } {
        didSet { onHosts(hosts) }
    }
    private var hosts: Set<IPAddress> = [] {
        didSet { onHosts(hosts) }
    }

    let heartbeats: HeartbeatDriver

    /// `number` distinguishes this process from earlier and later ones, and `kept` is the gossip state from before the
    /// boot. Events go to `deliver`, and the state to persist goes to `save`. `secretName` says which Secret has the
    /// key.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop cannot add a timer.
    init(
        _ configuration: Configuration, number: UInt64, kept: SavedGossipState, loop: Loop, report: Reporter,
        save: @escaping ([UInt8]) -> Void, secretName: @escaping () -> ObjectKey,
        deliver: @escaping (Balancer.Event) -> Void
    ) throws(Errno) {
        settings = configuration.gossip
        node = configuration.node
        hasCluster = configuration.kubernetes.isEnabled
        self.secretName = secretName
        self.loop = loop
        self.report = report
        self.save = save
        self.deliver = deliver
        self.kept = kept
        nodeAddresses = kept.address.map { [$0] } ?? []
        startedAt = loop.now
        secrets = GossipSecrets(kept: kept.secrets, takesClusterSecret: settings.takesClusterSecret, at: loop.now)
        families =
            settings.bind.family == .ipv6 && settings.bind.rawValue == 0 ? [.ipv4, .ipv6] : [settings.bind.family]
        rendezvous = MemberDiscovery(
            node: node, configured: settings.join, port: settings.port, families: families, remembered: kept.peers,
            at: loop.now)
        outsiders = ForeignHosts(kept: hasCluster ? kept.outsiders : [:])
        heartbeats = try HeartbeatDriver(name: node, instance: number, loop: loop) { deliver(.heartbeat($0)) }
        duplicateNames = try DuplicateNameProber(name: node, instance: number, loop: loop)
        waitsUntilReady = hasCluster && (kept.peers.isEmpty || kept.hasSpeakers)
        timer = try loop.timer { [unowned self] in runPeriodicTasks() }
        duplicateNames.send = { [unowned self] bytes, address in transport?.sendDirectly(bytes, to: address) }
        heartbeats.send = { [unowned self] bytes, audience in sendDatagram(bytes, to: audience) }
        heartbeats.readMulticast = { [unowned self] in transport?.receiveMulticast() }
        heartbeats.readAll = { [unowned self] in transport?.receiveAll() }
        runPeriodicTasks()
        loadSecretFromFile()
    }

    // MARK: Input from files, the cluster and the interfaces

    /// Reads the secret's file, if one is set.
    func loadSecretFromFile() {
        guard settings.isEncrypted, let path = settings.secretFile else { return }
        do throws(Errno) {
            guard secrets.set(fromFile: try File.read(path, limit: SecretRotation.maximumLength), at: loop.now) else {
                return report.problem(.gossipSecret, "\(path) is empty: write the gossip secret into it")
            }
            report.problem(.gossipSecret, nil)
            runPeriodicTasks()
        } catch { report.problem(.gossipSecret, "\(error): keeping the previous gossip secret") }
    }

    /// Handles a change of the Nodes, the Leases or the Secret from the API server.
    func updateSeedsAddressAndSecret(from change: Change) {
        let addresses = outsiders.clusterAddresses
        defer { if outsiders.clusterAddresses != addresses { admittedDaemons = [] } }
        for (host, name) in outsiders.recordChangeAndUnblockHosts(change, at: loop.now) {
            if let event = rendezvous.addSeed(forNode: name, at: host) { transport?.handle(event) }
        }
        if let event = rendezvous.recordPeerAddresses(fromClusterChange: change) { transport?.handle(event) }
        switch change {
        case .upserted(.node(let object)) where object.metadata.key.name == node:
            nodeAddresses = object.internalAddresses
            updateAddressAndJoinIfReady()
        case .upserted(.secret(let secret)):
            guard let bytes = secret.secretKey, !bytes.isEmpty, bytes.count <= SecretRotation.maximumLength else {
                let problem = "the Secret \(secretName()) has no key \"secretkey\": keeping the previous gossip secret"
                return report.problem(.gossipSecret, problem)
            }
            guard settings.isEncrypted else { return }
            secrets.set(fromCluster: bytes, at: loop.now)
            if settings.takesClusterSecret { report.problem(.gossipSecret, nil) }
            runPeriodicTasks()
        default: break
        }
    }

    /// Sets the current interfaces.
    func setInterfacesAndJoin(_ fresh: [Link]) {
        links = fresh
        rendezvous.recordOwnAddressesAndLinks(fresh)
        transport?.hear(on: rendezvous.multicastInterfaces)
        updateAddressAndJoinIfReady()
    }

    // MARK: Directives of the Balancer

    /// Passes an event to the gossip protocol.
    func forwardToSWIM(_ event: SWIM.Event) {
        rendezvous.cacheOwnGossipState(from: event)
        if case .metadata(let bytes) = event, waitsUntilReady, Balancer.LoadBalancer.takesPart(by: bytes) {
            waitsUntilReady = false
            updateAddressAndJoinIfReady()
        }
        guard let transport else {
            if event == .leave { deliver(.gossip(.hasLeft)) }
            return
        }
        transport.handle(event)
    }

    /// Sends a direct message.
    func sendDatagram(_ bytes: [UInt8], to audience: Audience) {
        guard let transport, !isWithdrawn else { return }
        // The usual heartbeat needs no list of destinations.
        if case .network = audience, rendezvous.isMulticastEnough {
            return transport.sendToNetwork(bytes, by: rendezvous.heartbeatInterfaces)
        }
        for destination in rendezvous.destinations(for: audience, at: loop.now) {
            switch destination {
            case .links(let interfaces): transport.sendToNetwork(bytes, by: interfaces)
            case .member(let address):
                if recordNamesAndCheckAdmission(address) { transport.sendDirectly(bytes, to: address) }
            }
        }
    }

    /// Sends heartbeats on these interfaces from now on.
    func setHeartbeatInterfaces(_ interfaces: [UInt32]) { rendezvous.heartbeatInterfaces = Set(interfaces) }

    /// Records a heartbeat of an admitted daemon that repeats its last one, and returns whether `bytes` are one.
    private func recordIfRepeatedHeartbeat(
        _ bytes: UnsafeRawBufferPointer, from source: SocketAddress, ageNanoseconds: Int64
    ) -> Bool {
        guard let heartbeat = UnnamedHeartbeat(bytes),
            admittedDaemons.contains(where: { $0.instance == heartbeat.instance && $0.source == source })
        else { return false }
        return heartbeats.recordIfRepeated(heartbeat, ageNanoseconds: ageNanoseconds)
    }

    /// Handles a direct message that came from `source` and waited for `age`.
    private func dispatchDirectMessage(_ bytes: [UInt8], from source: SocketAddress, age: Duration) {
        let packet = try? Heartbeat.Packet(bytes)
        if let packet {
            recordNodeNameClaim(to: packet.sender, by: packet.instance, at: source.address)
            guard packet.sender != node else { return confirmAndReportDuplicateName(packet, from: source) }
        }
        guard recordNamesAndCheckAdmission(source) else { return }
        guard let packet else {
            let message = try? ClientMessage(bytes, at: loop.now)
            return message.map { onClientMessage($0, source) } ?? deliver(.posted(bytes))
        }
        if let event = rendezvous.recordSenderAddress(packet.sender, at: source) { transport?.handle(event) }
        admittedDaemons.removeAll { $0.source == source }
        if outsiders.clusterAddresses.contains(source.address), admittedDaemons.count < Self.admittedLimit {
            admittedDaemons.append((packet.instance, source))
        }
        heartbeats.handle(.received(packet, age: age))
    }

    /// Records the node names that `peer` claims in `members`, and returns whether to exchange gossip with it.
    private func recordNamesAndCheckAdmission(_ peer: SocketAddress, members: [Alive] = []) -> Bool {
        if let own = members.first(where: { $0.address.address == peer.address }) {
            recordNodeNameClaim(
                to: own.node, by: Balancer.LoadBalancer.daemon(inMetadata: own.metadata), at: peer.address)
        }
        for member in members where member.node == node && !rendezvous.ownAddresses.contains(member.address.address) {
            guard let daemon = Balancer.LoadBalancer.daemon(inMetadata: member.metadata) else { continue }
            duplicateNames.scheduleProbes(ofDaemon: daemon, at: member.address)
        }
        return !isWithdrawn && !outsiders.isBlocked(peer.address, at: loop.now)
    }

    /// Records that the `daemon` at `host` claims to be the node `name`.
    private func recordNodeNameClaim(to name: String, by daemon: UInt64?, at host: IPAddress) {
        guard !rendezvous.ownAddresses.contains(host) else { return }
        outsiders.recordNodeNameClaim(name, daemon: daemon, at: host, now: loop.now)
    }

    private func confirmAndReportDuplicateName(_ packet: Heartbeat.Packet, from source: SocketAddress) {
        guard let address, !rendezvous.ownAddresses.contains(source.address) else { return }
        let own = SocketAddress(address, port: settings.port)
        guard let other = duplicateNames.answerProbeOrConfirmDuplicate(packet, from: source, own: own) else { return }
        // Without a Node the lower address keeps the name, so both hosts have to compare the same two.
        if !hasCluster { deliver(.gossip(.changed(Member(name: node, listeningAt: own)))) }
        deliver(.gossip(.nameTaken(by: other)))
    }

    // MARK: Clients

    /// Sends these messages to all other daemons, or to the one that listens at `address`.
    func sendClientTableMessages(_ messages: [ClientMessage], to address: SocketAddress? = nil) {
        for bytes in messages.map({ $0.bytes(at: loop.now) }) {
            if let address { transport?.sendDirectly(bytes, to: address) } else { sendDatagram(bytes, to: .group) }
        }
    }

    /// Updates the set of node addresses, and requests the client table from each daemon once.
    private func refreshHostsAndRequestClientTables() {
        if hosts != rendezvous.hosts { hosts = rendezvous.hosts }
        for address in rendezvous.markAndReturnUnaskedDaemons() { sendClientTableMessages([.wanted], to: address) }
    }

    // MARK: Membership

    /// Makes the changes and checks that are due.
    private func runPeriodicTasks() {
        if isPortOutdated { transport = nil }
        isPortOutdated = false
        secrets.rotation.promoteAndExpireSecrets(at: loop.now)
        updateAddressAndJoinIfReady()
        if mayGossip { applySecretsToTransport() }
        saveStateIfChanged()
        refreshHostsAndRequestClientTables()
        if transport == nil, startedAt.advanced(by: Self.missingSecretTimeout) <= loop.now {
            reportMissingSecretOrAddress()
        }
        reportUnreadableGossip()
        let nextTick = loop.now.advanced(by: Self.tickPeriod)
        timer?.arm(at: min(secrets.rotation.nextDeadline ?? nextTick, nextTick))
    }

    private func applySecretsToTransport() {
        transport?.use(secrets.current, accepting: secrets.accepted, alongside: secrets.ofOtherNodes)
    }

    private func updateAddressAndJoinIfReady() {
        guard let fresh = advertisedAddress, fresh != address || transport == nil else { return }
        address = fresh
        let there = SocketAddress(fresh, port: settings.port)
        if let transport { return transport.handle(.address(there)) }
        // Without the interfaces it is not known which address is this host's.
        guard mayGossip, !links.isEmpty, !waitsUntilReady || startedAt.advanced(by: Self.maximumJoinDelay) <= loop.now
        else { return }
        do throws(Errno) {
            let transport = try SWIM.Transport(
                loop: loop, name: node, address: there, listeningAt: SocketAddress(settings.bind, port: settings.port),
                secret: secrets.current, accepting: secrets.accepted, networkRest: Self.multicastReadPause,
                // A node that sends heartbeats wakes up this often anyway.
                timerSlack: Heartbeat.Timing().interval)
            self.transport = transport
            applySecretsToTransport()
            for event in rendezvous.ownMetadataAndStateEvents() { transport.handle(event) }
            transport.onDirect = { [unowned self] bytes, source, age in
                dispatchDirectMessage(bytes, from: source, age: age)
            }
            transport.intercept = { [unowned self] bytes, source, age in
                recordIfRepeatedHeartbeat(bytes, from: source, ageNanoseconds: age)
            }
            transport.admits = { [unowned self] peer, members in recordNamesAndCheckAdmission(peer, members: members) }
            transport.hear(on: rendezvous.multicastInterfaces)
            transport.onReport = { [unowned self] report in recordAndForwardSWIMReport(report) }
            transport.onTrouble = { [report, deliver] error in
                report.problem(.gossipPort, error.map { "\($0): no gossip; trying again" })
                deliver(.gossipPort(isOpen: error == nil))
            }
            transport.open()
            transport.handle(rendezvous.refreshSeedsAndMakeJoinEvent())
        } catch { report.problem(.gossipPort, "\(error): no gossip") }
    }

    /// Whether the secret is known, or none is needed.
    private var mayGossip: Bool { secrets.current != nil || !settings.isEncrypted }

    /// The address to give the others for this node.
    private var advertisedAddress: IPAddress? {
        let bind = settings.bind
        guard bind.rawValue == 0 else { return bind }
        let known = nodeAddresses.first { families.contains($0.family) && rendezvous.ownAddresses.contains($0) }
        if let known { return known }
        for family in families {
            if let address = try? SourceAddress.byDefaultRoute(family) { return address }
        }
        let usable = links.filter { $0.interface.isUp && !$0.isExcluded && !$0.interface.isLoopback }
        return usable.flatMap(\.interface.addresses).map(\.address).first { families.contains($0.family) }
    }

    private func recordAndForwardSWIMReport(_ report: SWIM.Report) {
        // That may be an old address of this very host. Only a reply to `duplicateNames` counts.
        if case .nameTaken = report { return }
        admittedDaemons = []
        if case .changed(let member) = report, member.name != node, member.status == .alive {
            secrets.rotation.markCurrentSecretInUse()
        }
        if let event = rendezvous.recordMemberChange(report, at: loop.now) { transport?.handle(event) }
        saveStateIfChanged()
        refreshHostsAndRequestClientTables()
        deliver(.gossip(report))
    }

    private func saveStateIfChanged() {
        let fresh = SavedGossipState(
            secrets: secrets.kept, peers: rendezvous.remembered,
            address: address ?? kept.address, hasSpeakers: rendezvous.hasSpeakers, outsiders: outsiders.kept)
        guard fresh != kept else { return }
        kept = fresh
        save(fresh.encoded)
    }

    // MARK: Status and metrics

    /// How often two heartbeats in a row of another node were missed.
    var missedHeartbeats: UInt64 { heartbeats.detector.inquiryCount }

    /// How many gossip messages and heartbeats were dropped.
    var droppedCount: UInt64 { heartbeats.detector.droppedCount + (transport?.droppedCount ?? 0) }

    /// The gossip's counters; nil while it is not running, as when another program has the port.
    var traffic: NodeStatus.GossipTraffic? {
        guard report.problems[.gossipPort] == nil, !isWithdrawn else { return nil }
        let unreached = rendezvous.isMulticastEnough ? heartbeats.detector.membersWithoutMulticast(at: loop.now) : []
        return transport.map { transport in
            NodeStatus.GossipTraffic(
                transport.counters, strangers: unreadable.unknownSenders.map(\.description), unreached: unreached)
        }
    }

    private func reportMissingSecretOrAddress() {
        if !mayGossip, report.problems[.gossipSecret] == nil {
            let problem =
                hasCluster
                ? "no gossip: the Secret \(secretName()) has not been read yet; the leader creates it if it is missing"
                : "no gossip: without a cluster the secret has to come from a file; set gossip.secretFile in lbd.yaml"
            report.problem(.gossipSecret, problem)
        }
        if address == nil {
            let kind = families == [.ipv4] ? "IPv4 address" : "address"
            report.problem(
                .gossipPort,
                "no gossip: this host has no \(kind) that the other nodes can use; check `bind` in lbd.yaml")
        }
    }

    /// A second cluster on the same network is reported once. A host of this group with another secret is a problem.
    private func reportUnreadableGossip() {
        guard let transport else { return }
        for host in unreadable.recordAndReturnNewOutsiders(
            transport.takeRefused(), isOfGroup: rendezvous.hosts.contains, at: loop.now)
        {
            report.inform(
                "\(unreadableGossipMessage(for: host)); that host is not a node of this cluster, so this is harmless",
                .gossipUnreadable)
        }
        report.problem(.gossipUnreadable, unreadable.member.map { unreadableGossipMessage(for: $0) + secretAdvice })
    }

    /// Two files can show the same text and yet differ, if editors have saved them in different encodings.
    private var secretAdvice: String {
        guard settings.isEncrypted, let path = settings.secretFile else { return "" }
        return "; copy \(path) to all nodes, since the same text in another encoding is a different secret"
    }

    private func unreadableGossipMessage(for host: IPAddress) -> String {
        let reason =
            settings.isEncrypted
            ? "it is unencrypted, or encrypted with a different secret"
            : "it is encrypted, but `gossip.encrypted` is false on this node"
        return "the gossip from \(host) cannot be read: \(reason)"
    }
}
