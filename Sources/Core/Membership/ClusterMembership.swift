import KubeWatch
internal import Liveness
import Wire

/// Which nodes are alive and which of them may announce addresses, this one included.
package struct ClusterMembership: Sendable {
    let ownName: String
    /// What the Leases show.
    var daemonLeases: DaemonLeases
    /// What the gossip and the heartbeats show.
    var memberTable: MemberTable
    /// The host states derived from both, and from the probes.
    var hosts: HostMonitor
    /// The addresses of hosts that the previous daemon knew. They count until the Nodes are listed.
    var inheritedAddresses: [String: [IPAddress]] = [:]
    /// Whether this node forwards the traffic that it attracts.
    package internal(set) var dataPath = DataPathHealth()
    /// Whether this node's view of the cluster is up to date.
    package internal(set) var freshness = ViewFreshness()
    /// Another host with this node's name.
    var duplicateName = DuplicateNodeName()
    /// Whether this node takes part although it may have no Lease: it started without the API server, or the server has
    /// deleted or refused its Lease.
    var lacksLease = false
    /// Whether this node may announce `hostAddresses`, which need no API server.
    var servesHostAddresses = false
    /// Whether the gateways are being looked up in order to probe them.
    var isAwaitingGateways = false
    /// What the other parts know about the nodes.
    package private(set) var table = NodeTable()
    package private(set) var election = Election()
    /// Whether the cluster has no Node of this node's name.
    package private(set) var lacksNodeObject = false
    /// What the features were last told besides the `table`.
    package private(set) var reported = Reported()

    /// See `ClusterView`.
    package struct Reported: Hashable, Sendable {
        package internal(set) var port: UInt16 = 7946
        package internal(set) var hasKubeProxy = false
        package internal(set) var participants: Set<String> = []
    }

    /// Since when each handover participant has been one.
    private var joinedAt: [String: Instant] = [:]

    package init(_ settings: Settings, mutations: Mutation = []) {
        ownName = settings.nodeName
        daemonLeases = DaemonLeases(settings)
        memberTable = MemberTable(nodeName: settings.nodeName)
        hosts = HostMonitor(nodeName: settings.nodeName, mutations: mutations)
    }

    /// Finds out whether this node is cut off.
    var isolation: IsolationDetector {
        get { hosts.isolation }
        set { hosts.isolation = newValue }
    }

    /// When something may be due although no event comes.
    package var nextDeadlines: [Instant?] {
        [
            duplicateName.nextDeadline, hosts.nextDeadline, dataPath.nextDeadline,
            freshness.nextDeadline, hosts.isolation.nextDeadline, memberTable.nextDeadline, daemonLeases.nextDeadline,
        ]
    }

    // MARK: Live nodes

    /// Whether the others count this node as alive.
    package var isAlive: Bool { table.live[ownName] != nil }

    /// Whether another node exchanges owner records.
    package var hasRecordPeers: Bool { table.hasOwnerRecordPeers(besides: ownName) }

    /// Makes the `table` anew from the verdicts. Returns its previous value. `own` is what this node publishes about
    /// itself.
    package mutating func updateNodeTable(own: NodeAttributes, _ state: ObservedState, in turn: inout Turn) -> NodeTable
    {
        let (before, leased) = (table, daemonLeases.alive[ownName])
        if state.lifecycle.isCurrent, leased != nil { lacksLease = false }
        // This node is alive by its Lease, which all nodes see at the same time. The others get its attributes sooner
        // by gossip, and its Lease may not have been written while it is cut off.
        let published = memberTable.hasReadyPeers || mustNotAnnounce ? memberTable.publishedMetadata?.attributes : nil
        table = NodeTable(
            hosts, nodeName: ownName, own: lacksLease ? own : leased.map { published ?? $0 },
            takesPart: state.lifecycle.isParticipating, after: before)
        if table.live.keys != before.live.keys { turn.changes.insert(.liveNodes) }
        if (table.hosts, table.connectivity, table.isUnplugged)
            != (before.hosts, before.connectivity, before.isUnplugged)
        {
            turn.changes.insert(.hosts)
        }
        logNewlyBlockedNodes(since: before, in: &turn)
        return before
    }

    /// The attributes of all known nodes, alive or not: a node that is switched off keeps its address.
    package func attributesOfAllKnownNodes(_ state: ObservedState) -> [String: NodeAttributes] {
        var all = Dictionary(daemonsWithLease(in: state.cluster).map { ($0.node, $0.attributes) }) { $1 }
        all.merge(table.live) { $1 }
        all[ownName] = state.networks.nodeAttributes
        all[ownName]?.hostAddresses = state.hostAddresses.checkVerdicts
        return all
    }

    /// Updates `reported`. `mayFetch` is false while this node may be about to yield addresses: their connections must
    /// not be fetched then.
    package mutating func updateReportedPeers(mayFetchConnections mayFetch: Bool, in turn: inout Turn) {
        let fresh = Reported(
            port: memberTable.port, hasKubeProxy: dataPath.expectsKubeProxy,
            participants: mayFetch ? table.handoverParticipants : [])
        if fresh != reported { turn.changes.insert(.hosts) }
        // An address may have been waiting for that node to hand its connections over.
        if !fresh.participants.isSubset(of: reported.participants) { turn.markAllAddressesForReconcile() }
        for name in fresh.participants.subtracting(reported.participants) { joinedAt[name] = turn.now }
        joinedAt = joinedAt.filter { fresh.participants.contains($0.key) }
        reported = fresh
    }

    /// The participants that have just returned. An owner that has failed since may not have fetched their connections.
    package func recentlyJoinedHandoverPeers(at now: Instant) -> Set<String> {
        Set(joinedAt.filter { $0.value.duration(to: now) < HostMonitor.graceLimit + HostState.graceTime }.keys)
    }

    /// Every daemon that has a Lease. One whose node has been taken out of the cluster is forgotten once it is dead.
    func daemonsWithLease(in cluster: Cluster) -> [(node: String, isAlive: Bool, attributes: NodeAttributes)] {
        daemonLeases.all.filter { $0.isAlive || !cluster.isListed(.node) || cluster.nodes[$0.node] != nil }
    }

    /// Whether the gossip reaches every known node: those with a live Lease, the members so far, and these `owners`.
    func areAllNodesReachable(includingOwners owners: some Sequence<String>) -> Bool {
        table.areAllReachedByGossip && memberTable.areAllPeersReachable
            && owners.allSatisfy { $0 == ownName || table.live[$0] != nil }
    }

    // MARK: Eligible nodes

    /// Finds out which live nodes may announce, by their Node objects. Marks all addresses if the result is new.
    package mutating func updateEligibleNodes(_ state: ObservedState, hasSpeakers: Bool, in turn: inout Turn) {
        let objects = state.lifecycle.isCurrent ? state.cluster.nodes : nil
        let new = Election(nodes: objects, table, hasSpeakers: hasSpeakers)
        if new.isExclusionIgnored, !election.isExclusionIgnored {
            turn.log(
                .notice, .exclusionIgnored,
                "every eligible node has the label node.kubernetes.io/exclude-from-external-load-balancers, so lbd "
                    + "ignores the label")
        }
        if new != election { turn.markAllAddressesForReconcile() }
        election = new
        let wasUnknown = lacksNodeObject
        lacksNodeObject = objects != nil && objects?[ownName] == nil
        guard lacksNodeObject, !wasUnknown else { return }
        turn.log(
            .error, .nodeUnknown,
            "no Node is named \"\(ownName)\": set `node` in lbd.yaml to this node's name in `kubectl get nodes`",
            node: ownName)
    }

    /// Why the node with this Node `object` may not announce; nil if it may.
    package func ineligibleReason(for object: Node?) -> IneligibleReason? {
        let reason = IneligibleReason(object)
        return reason == .excluded && election.isExclusionIgnored ? nil : reason
    }

    /// The nodes that can announce `address`, one of `hostAddresses`: those whose check passes; if there are none, all
    /// that have it in their settings. `own` are this node's attributes; nil if it cannot announce.
    package func candidates(forHostAddress address: IPAddress, orderedBy subject: IPAddress, own: NodeAttributes?)
        -> Candidates
    {
        var all = table.peers.compactMapValues { $0.isHeard || $0.repliesWithoutDatagrams ? $0.attributes : nil }
        all[ownName] = own
        let able = all.filter { $0.value.hostAddresses[address] != nil }.map { name, attributes in
            Election.LiveNode(
                name: name, attributes: attributes,
                exchangesRecords: !table.blocked.contains(name) && attributes.receivesGossip(from: ownName))
        }.sorted { $0.name < $1.name }
        let near = Election.nodesInSubnetOrFallback(of: address, among: able)
        let healthy = near.filter { $0.attributes.hostAddresses[address] == .passes }
        var candidates = Election.candidates(among: healthy.isEmpty ? near : healthy, for: subject)
        candidates.orderingAddress = subject
        return candidates
    }

    // MARK: kube-proxy

    /// Whether a live node has a kube-proxy that is healthy.
    package var hasKubeProxy: Bool { table.live.values.contains { $0.kubeProxy == .healthy } }

    /// Updates the state of this node's kube-proxy, and logs a change. Returns whether there was one.
    mutating func updateKubeProxyState(in turn: inout Turn) -> Bool {
        let before = dataPath.kubeProxy
        let runsElsewhere =
            !dataPath.expectsKubeProxy && table.live.contains { $0.key != ownName && $0.value.kubeProxy != nil }
        dataPath.updateKubeProxyState(runsElsewhere: runsElsewhere, at: turn.now)
        guard dataPath.kubeProxy != before else { return false }
        if dataPath.kubeProxy == .silent {
            turn.log(
                // At a boot, kube-proxy is yet to start.
                before == nil ? .notice : .warning, .proxySilent,
                "kube-proxy is unhealthy or not responding on this node: lbd prefers nodes with a healthy one",
                node: ownName)
        } else if before == .silent {
            turn.log(.notice, .proxyHealthy, "kube-proxy is healthy on this node", node: ownName)
        }
        return true
    }

    // MARK: Status

    /// The problem shown for a node whose daemon is stalled.
    static let stallProblem =
        "lbd is silent there, but the host replies, so it keeps its addresses for up to "
        + "\(HostMonitor.graceLimit.components.seconds) s"

    /// This node's defect, or that kube-proxy is unhealthy here and healthy on another node; nil if neither is so.
    var dataPathProblem: String? {
        if let diagnosis = dataPath.diagnosis { return diagnosis.problem }
        guard dataPath.kubeProxy == .silent, hasKubeProxy else { return nil }
        return
            "kube-proxy is unhealthy or not responding on this node, so lbd prefers other nodes: check that k3s or the "
            + "kube-proxy pod is running"
    }

    /// What is wrong with this node's name, network or data path, the worst first.
    package func ownNodeProblems(_ state: ObservedState) -> [String] {
        let newAddress = table.addressChanges[ownName].map { "this node's \($0.problem)" }
        return [duplicateNameProblem(state), hosts.isolation.problem, newAddress].compactMap { $0 } + gossipProblems
            + [state.routingProblem ?? dataPathProblem].compactMap { $0 }
    }

    /// The gossip's members, for `lbd status`.
    package func gossipOverview(at now: Instant) -> [Overview.GossipMember] { memberTable.overview(at: now) }

    /// The daemons that have a Lease, for `lbd status`.
    package func leaseMembersOverview(of cluster: Cluster) -> [Overview.Member] {
        daemonsWithLease(in: cluster).map { member in
            let isAlive = member.node == ownName ? member.isAlive : table.hosts[member.node]?.isDaemonAlive == true
            let latest = isAlive ? table.live[member.node] ?? member.attributes : nil
            let stall = table.stalledOwners[member.node] == nil ? nil : Self.stallProblem
            let newAddress = table.addressChanges[member.node].map { "its \($0.problem)" }
            return Overview.Member(
                name: member.node, isAlive: isAlive,
                addresses: member.attributes.prefixes.sorted().map(\.description),
                kubeProxy: latest?.kubeProxy?.rawValue,
                problem: stall ?? newAddress ?? ineligibleReason(for: cluster.nodes[member.node])?.description
                    ?? latest?.defect?.description)
        }
    }
}
