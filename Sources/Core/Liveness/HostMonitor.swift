import ARP
import Model
import Wire

/// Decides the state of each other host, and whether this node reaches the clients' network.
///
/// Pass it what happens, then call `updateStatesAndCollectProbes` and read `states`.
package struct HostMonitor: Sendable {
    /// The actions that the daemon is to carry out.
    package enum Directive: Hashable, Sendable {
        /// Resolve this address by ARP or NDP.
        case resolve(ScopedAddress)
        /// Try a TCP connection.
        case connect(SocketAddress)
        /// Find out whether the program in a pod accepts a connection.
        case probePod(SocketAddress)
        /// A partition has ended in which this node had no gateway. Announce nothing until the other side has sent its
        /// owner records.
        case resynchronize
    }

    /// What this node knows about itself.
    package struct LocalNode: Sendable {
        var networks = LocalNetworks()
        /// The InternalIPs of its Node.
        var addresses: [IPAddress] = []
        var port: UInt16 = 0
        /// What has become of the first of them.
        var address = NodeAddress()
        /// Whether the cluster is small enough to probe each host once for its MAC addresses.
        var isClusterSmall = true
        /// The ranges of the pools, which show the networks of the clients.
        package var pools: [AddressRange] = []
        /// The gateways on those networks.
        package var gateways: [ScopedAddress] = []
        /// Whether all daemons wait for a stalled owner. An older one would take its addresses regardless.
        package var waitsForOwners = false
        /// Whether the pods of a node in doubt are probed.
        package var checksPods = false

        init() {}

        /// A node with these `networks` and own `addresses`, in a group that gossips on `port`.
        package init(_ networks: LocalNetworks, addresses: [IPAddress], port: UInt16) {
            (self.networks, self.addresses, self.port) = (networks, addresses, port)
        }

        /// The first of a node's `addresses` that is in one of this node's networks.
        func firstOnLink(of addresses: [IPAddress]) -> IPAddress? {
            addresses.first { networks.scopedToInterfaceInSubnet($0) != nil }
        }
    }

    /// How long an owner keeps its addresses without a daemon. That is enough for the watchdog's restart, and a host
    /// with a dead SD card replies too.
    package static let graceLimit = Duration.seconds(15)
    /// The time between two rounds for a host that sends no heartbeats.
    private static let pollPeriod = Duration.seconds(1)
    /// The same for all such hosts together, since each request is a broadcast.
    private static let pollGap = Duration.milliseconds(100)
    /// The most probes at a time. The resolver needs room for other requests.
    private static let probeLimit = 64
    /// The most other nodes whose pods are probed at a time.
    private static let podCheckLimit = 8
    /// From this many other hosts on, the cluster is not small.
    private static let smallLimit = 10

    /// The state of each other host, as of the last `updateStatesAndCollectProbes`.
    package private(set) var states: [String: HostState] = [:]
    /// The owners whose daemons are unreachable or starting, and that keep their addresses meanwhile. Each has its MAC
    /// address on each of this node's interfaces.
    package private(set) var stalledOwners: [String: [UInt32: MACAddress]] = [:]
    /// Whether this node reaches the clients' network.
    package var isolation: IsolationDetector
    /// What this node knows about itself.
    private var localNode = LocalNode()
    /// Whether neither the gateway nor some other host replies, or did until just now.
    package private(set) var lacksGateway = false
    /// When `updateStatesAndCollectProbes` has something to do.
    package private(set) var nextDeadline: Instant?
    private var hosts: [String: MonitoredHost] = [:]
    private var ownPods = PodCheck()
    private var ownDoubt: PodCheck.Doubt?
    private var hasNewInput = false
    private var gatewayRepliedAt: Instant?
    private let nodeName: String
    private let mutations: Mutation

    /// A node that knows no other yet.
    package init(nodeName: String, mutations: Mutation = []) {
        (self.nodeName, self.mutations, isolation) = (nodeName, mutations, IsolationDetector(mutations: mutations))
    }

    /// Whether this node reaches the rest of the network.
    package var connectivity: Connectivity {
        isolation.isCutOff ? .cutOff : isolation.reachesNobody || lacksGateway ? .doubtful : .connected
    }

    /// Whether this node has lost the link with its address, and is still on that network by another.
    package var isUnplugged: Bool { localNode.address.isUnplugged }

    /// The nodes that have another address than Kubernetes knows, this one included.
    package var addressChanges: [String: AddressChange] {
        var changes = hosts.compactMapValues(\.address.change)
        changes[nodeName] = localNode.address.change
        return changes
    }

    /// Whether none of this node's own pods accepts connections.
    package var haveOwnPodsFailed: Bool { ownPods.hasFailed }

    /// What the verdict about the node `name` rests on, besides the probes.
    package func evidence(about name: String) -> NodeEvidence? { hosts[name]?.evidence }

    /// Whether the datagrams of the daemon on the node `name` arrive.
    package func isHeard(_ name: String) -> Bool { hosts[name]?.isHeard == true }

    private var period: Duration { max(Self.pollPeriod, Self.pollGap * hosts.values.count(where: \.probe.isPolling)) }

    /// Continues with the previous daemon's verdict that these hosts are unreachable.
    package mutating func restoreUnreachableHosts(_ names: Set<String>, at now: Instant) {
        for name in names { hosts[name] = MonitoredHost(HostProbe(.unreachable, dueAt: now)) }
        hasNewInput = true
    }

    /// Replaces the evidence about all other nodes.
    package mutating func updateEvidence(_ evidence: [String: NodeEvidence], in new: LocalNode, at now: Instant) {
        var address = localNode.address
        address.update(
            new.firstOnLink(of: new.addresses), among: new.networks.all.map(\.prefix),
            isWireless: new.networks.isWirelessOnly(for: new.pools))
        localNode = new
        localNode.address = address
        localNode.isClusterSmall = evidence.count < Self.smallLimit
        if hosts.keys.contains(where: { evidence[$0] == nil }) { hosts = hosts.filter { evidence[$0.key] != nil } }
        let firstRound = now.advanced(by: Self.pollPeriod)
        for (name, each) in evidence {
            hosts[name, default: MonitoredHost(HostProbe(dueAt: firstRound))].updateEvidence(
                each, in: localNode, at: now)
        }
        hasNewInput = true
    }

    /// Starts probes, because the heartbeats of the owner `name` are overdue.
    package mutating func scheduleProbesForLateHeartbeats(of name: String, at now: Instant) {
        hosts[name]?.scheduleProbesForLateHeartbeats(in: localNode, at: now)
        hasNewInput = true
    }

    /// Handles a reply to ARP or NDP, or the end of a request, also if another part of the daemon sent it.
    package mutating func recordNeighborProbeResult(_ report: Resolver.Report, at now: Instant) {
        if case .answered(let address, _) = report, localNode.gateways.contains(address) { gatewayRepliedAt = now }
        updateEachHost(at: now) { $0.recordNeighborProbeResult(report, period: $1, at: now) }
    }

    /// Handles the outcome of a `Directive.connect`.
    package mutating func recordTCPProbeResult(_ outcome: ConnectOutcome, from address: SocketAddress, at now: Instant)
    {
        updateEachHost(at: now) { $0.probe.recordTCPProbeResult(outcome, from: address, period: $1, at: now) }
    }

    /// Handles the outcome of a `Directive.probePod`.
    package mutating func recordPodProbeResult(_ outcome: PodProbeOutcome, from pod: SocketAddress) {
        ownPods.recordOutcome(outcome, from: pod)
        let isBlamed = outcome == .failed && mutations.contains(.blamesShieldedPods)
        for index in hosts.values.indices {
            hosts.values[index].pods.recordOutcome(isBlamed ? .queued : outcome, from: pod)
        }
        hasNewInput = true
    }

    /// Has this node's own pods probed while there is a reason for `doubt`, and afterwards until one accepts.
    package mutating func setDoubtAboutOwnPods(_ doubt: PodCheck.Doubt?) {
        if doubt != ownDoubt { (ownDoubt, hasNewInput) = (doubt, true) }
    }

    private mutating func updateEachHost(at now: Instant, _ change: (inout MonitoredHost, _ period: Duration) -> Void) {
        let period = period
        for index in hosts.values.indices {
            let wasPolling = hosts.values[index].probe.isPolling
            change(&hosts.values[index], period)
            if wasPolling { hosts.values[index].scheduleMACLearningProbe(in: localNode, at: now) }
        }
        hasNewInput = true
    }

    /// Whether this node has kept its gateway while it did not reach the node `name`, until just now at least. That
    /// node's claims to this one's addresses were then needless.
    package func shouldRejectOwnershipClaims(of name: String) -> Bool {
        hosts[name]?.partition?.rejectsClaims == true && !mutations.contains(.yieldsToAnyClaim)
    }

    /// Whether this node is still cut off from the node `name`, and has been without its gateway meanwhile.
    package func mayHaveClaimsRejected(by name: String) -> Bool {
        hosts[name]?.partition.map { $0.process != nil && !$0.hasKeptGateway } ?? false
    }

    /// Whether `updateStatesAndCollectProbes` may do or change anything.
    package func hasNewInputOrDueTimer(at now: Instant) -> Bool {
        hasNewInput || nextDeadline.map { $0 <= now } ?? false
    }

    /// Starts due probes, and updates `states`. A doubtful host is probed at its pods, which the `routing` lists.
    package mutating func updateStatesAndCollectProbes(at now: Instant, routing: Routing) -> [Directive] {
        let (isIsolated, hasGateways) = (isolation.reachesNobody, !usableGateways.isEmpty)
        let hasReadyPeers = hosts.values.contains {
            $0.isHeard && ($0.evidence.isParticipating || $0.evidence.isMetalLBSpeaker)
        }
        let isConnected =
            connectivity == .connected && (hasGateways || hosts.values.contains { $0.probe.reachability == .reachable })
        var mayHaveLost = false
        for index in hosts.values.indices {
            hosts.values[index].updateTimersAndDaemonState(
                at: now, isIsolated: isIsolated, hasReadyPeers: hasReadyPeers, isConnected: isConnected)
            if hosts.values[index].updatePartitionAndNeedsResync(
                hasGateways: hasGateways, gatewayRepliedAt: gatewayRepliedAt, at: now)
            {
                mayHaveLost = true
            }
        }
        let directives =
            (mayHaveLost ? [.resynchronize] : []) + collectDueProbes(routing, at: now)
            + collectDuePodProbes(routing, at: now)
        lacksGateway = hosts.values.contains { $0.partition?.lacksGateway == true }
        stalledOwners = hosts.compactMapValues(\.grace.ownerMACAddresses)
        states = hosts.mapValues { $0.state(isIsolated: isIsolated) }
        if mutations.contains(.waitsForProbe) {
            for (name, state) in states where state.daemon == .silent && state.reachability == .unknown {
                states[name]?.daemon = .stalled
            }
        }
        // A round that has found no room begins when another ends.
        nextDeadline = hosts.values.flatMap { [$0.nextDeadline, $0.probe.nextRound] }.compactMap { $0 }
            .filter { now < $0 }.min()
        if let due = ownPods.nextDeadline { nextDeadline = min(due, nextDeadline ?? due) }
        hasNewInput = false
        return directives
    }

    /// The gateways, without those that have never replied: a missing reply from those means nothing.
    private var usableGateways: [ScopedAddress] {
        localNode.gateways.filter { !isolation.isUnresponsiveGateway($0.address) }
    }

    /// Begins and continues the rounds that are due.
    private mutating func collectDueProbes(_ routing: Routing, at now: Instant) -> [Directive] {
        let (period, port) = (period, localNode.port)
        var requests = Set(hosts.values.indices.flatMap { hosts.values[$0].grace.drainAddressesToProbe() })
        let due = hosts.compactMap { name, host in host.probe.nextRound.flatMap { $0 <= now ? ($0, name) : nil } }
        let room = max(0, Self.probeLimit - hosts.values.count(where: \.probe.isRunning))
        for (_, name) in due.sorted(by: <).prefix(room) {
            if hosts[name]?.needsGatewayProbe == true { requests.formUnion(usableGateways) }
            if let address = hosts[name]?.probe.startRound(at: now) { requests.insert(address) }
        }
        var connections = hosts.values.indices.compactMap { hosts.values[$0].popTCPLearningProbe(port: port) }.sorted()
        if mutations.contains(.trustsProxyARP) { connections = [] }
        for name in hosts.filter(\.value.probe.isRunning).keys.sorted() {
            let pods = { [own = hosts[name]?.evidence.addresses] in
                Set(routing.podProbeTargets(on: name, excluding: own ?? [], mustAccept: false))
            }
            connections += hosts[name]?.probe.startTCPProbes(to: pods, port: port, period: period, at: now) ?? []
        }
        return requests.sorted().map(Directive.resolve) + connections.map(Directive.connect)
    }

    /// Continues the checks of the pods of the nodes in doubt, this one included.
    private mutating func collectDuePodProbes(_ routing: Routing, at now: Instant) -> [Directive] {
        let doubt = ownDoubt ?? (ownPods.hasFailed ? ownPods.doubt : nil)
        var probes = ownPods.updateAndCollectProbes(
            doubt: localNode.checksPods ? doubt : nil,
            pods: { [nodeName, own = localNode.addresses] in
                routing.podProbeTargets(on: nodeName, excluding: own, mustAccept: true)
            }, at: now)
        var room = localNode.checksPods ? Self.podCheckLimit : 0
        for name in hosts.filter({ $1.podDoubt != nil || $1.pods.doubt != nil }).keys.sorted() {
            probes += hosts[name]?.collectDuePodProbes(on: name, routing, isAllowed: room > 0, at: now) ?? []
            if hosts[name]?.pods.doubt != nil { room -= 1 }
        }
        return probes.map(Directive.probePod)
    }
}
