import BGP
import Model
import SWIM
import Wire

/// A daemon's report on itself: the reply to `io.lbd.GetStatus`, and what `lbd status` shows.
package struct NodeStatus: Codable, Hashable {
    /// The last line of the journal that was a warning or an error, unless its cause is gone.
    package struct LastError: Codable, Hashable {
        /// The line.
        var message: String
        /// How long ago it was written, in whole seconds.
        var secondsAgo: Int
    }

    /// The addresses that this node has placed on its own interfaces.
    package struct Placement: Codable, Hashable {
        /// As in lbd.yaml: `interface` or `dummy`.
        var mode: String
        /// The placed addresses, ascending.
        var addresses: [String]

        /// A status with these values.
        package init(mode: String, addresses: [String]) { (self.mode, self.addresses) = (mode, addresses) }
    }

    /// Counters of the gossip since the daemon started.
    package struct GossipTraffic: Codable, Hashable {
        /// Packets received that could be read.
        var received: UInt64
        /// Packets sent.
        var sent: UInt64
        /// Packets received that were not encrypted, or were encrypted with another secret.
        var undecryptable: UInt64
        /// Packets received that were malformed.
        var malformed: UInt64
        /// The hosts outside this cluster whose gossip cannot be read.
        package var strangers: [String]?
        /// The members that get heartbeats by unicast, as this node's multicast does not reach them.
        package var unreached: [String]?

        /// A status with the figures of `counters`.
        package init(_ counters: TransportCounters, strangers: [String], unreached: [String]) {
            (received, sent) = (counters.received, counters.sent)
            (undecryptable, malformed) = (counters.undecryptable, counters.malformed)
            (self.strangers, self.unreached) = (strangers, unreached)
        }
    }

    /// A router that this node has, or should have, a BGP session with.
    package struct Peer: Codable, Hashable {
        /// Its address.
        package var address: String
        /// The port that it listens on.
        package var port: Int
        /// Its AS.
        package var asn: Int
        /// The state of the session, as RFC 4271 names it: routes are announced in `Established`.
        package var state: String
        /// How long the session has been in this state, in whole seconds.
        var seconds: Int
        /// How many routes have been announced to it.
        package var announced: Int
        /// How many routes should be announced to it.
        package var wanted: Int
        /// How many routes it has announced itself; they are counted and dropped.
        var received: UInt64
        /// Its capabilities; empty unless the session is established.
        var capabilities: [String]
        /// The state of BFD with it: `Up` if both sides hear each other; nil if BFD is not used.
        package var bfd: String?
        /// Why the last session or attempt ended; nil if none has.
        package var lastError: String?
    }

    /// The Kubernetes name of the daemon's node.
    package var node: String
    /// The daemon's version.
    package var version: String
    /// The node that assigns addresses to Services; nil if none is known.
    package var leader: String?
    /// What is wrong and what to do about it, the worst first.
    package var problems: [String]
    /// The incidents that are not over, those of nodes first; nil if there are none.
    package var incidents: [Incident]?
    /// By name. Of many Services it has those that are not up first.
    package var apps: [App]?
    /// How many Services are down and have no room in `apps`; nil for none.
    package var moreAppsDown: Int?
    /// Ascending by name.
    package var nodes: [NodeHealth]?
    /// What is worth knowing, and does no harm; nil if there is nothing.
    package var notes: [String]?
    /// Where clients have lately got no replies through this node, which may be intended; nil if nowhere.
    package var trafficWarnings: [String]?
    /// For the account alone: the Services, as `NAMESPACE/NAME`, that the `trafficWarnings` are about.
    package var unansweredServices: Set<String> = []
    /// For the account alone: the addresses of this node's pods that reply neither to clients nor to this node.
    package var hungPods: Set<String> = []
    /// For the account alone: whether pods on this node are listed as ready, and have not replied since its boot.
    package var awaitsOwnPods: Bool = false
    /// nil if there has been none.
    var lastError: LastError?
    /// nil if this node places no addresses on its interfaces.
    var placement: Placement?
    /// False if the settings say that there is no cluster; nil if there is one.
    package var cluster: Bool?
    /// The addresses of `hostAddresses` in lbd.yaml, ascending; nil if there are none.
    package var hostAddresses: [Overview.HostAddress]?
    /// Ascending by namespace and name.
    package var services: [Overview.Service]
    /// Whether `services` and `others` are complete and up to date.
    package var servicesCurrent: Bool?
    /// The Services that lbd leaves to others; nil if there are none.
    package var others: [Overview.Other]?
    /// The Services with endpoints on failed nodes, ascending; nil if there are none.
    package var bypasses: [Bypass]?
    /// Why this node cannot bypass failed nodes; nil if it can, if that is switched off.
    package var bypassProblem: String?
    /// Whether the daemon has notifications switched on.
    package var notifies: Bool?
    /// The one of the `problems` that says why it cannot send them; nil if there is none.
    package var notificationProblem: String?
    /// The port forwards of all Services, ascending; nil if there are none.
    package var forwards: [Forward]?
    /// Those that are down first, then ascending; nil if there are none.
    package var routes: [Route]?
    /// The kinds of routes that RBAC does not let lbd read; nil if there are none.
    package var forbiddenRoutes: [String]?
    /// One for each node that is up, ascending; nil without a current view of the cluster.
    package var risks: [Risk]?
    /// The unreachable or tainted nodes, each before its pods; nil if there are none.
    package var rescheduling: [Rescheduling]?
    /// In the order of the configuration.
    package var pools: [Overview.Pool]
    /// Ascending by name.
    package var members: [Overview.Member]
    /// Ascending by name.
    package var gossip: [Overview.GossipMember]
    /// nil while this node does not gossip.
    package var gossipTraffic: GossipTraffic?
    /// In the order of the configuration.
    package var peers: [Peer]
    /// The URL of the node's page; nil if it has none.
    var page: String?

    /// Whether the daemon says that its view of the cluster is incomplete or out of date.
    package var isStale: Bool { servicesCurrent == false && cluster != false }

    /// The status of the daemon on `node`. The problems of the Shell come before those in the Balancer's `overview`.
    package init(
        node: String, hasCluster: Bool = true, overview: Overview, shellProblems: [String], lastError: LastError?,
        placement: Placement?,
        gossipTraffic: GossipTraffic?, peers: [Peer], page: String? = nil
    ) {
        self.node = node
        version = Reporting.version
        leader = overview.leader
        problems = shellProblems + overview.problems
        self.lastError = lastError
        self.placement = placement
        cluster = hasCluster ? nil : false
        hostAddresses = overview.hostAddresses.isEmpty ? nil : overview.hostAddresses
        services = overview.services
        servicesCurrent = overview.isCurrent
        others = overview.others.isEmpty ? nil : overview.others
        pools = overview.pools
        members = overview.members
        gossip = overview.gossip
        self.gossipTraffic = gossipTraffic
        self.peers = peers
        self.page = page
    }

    private enum CodingKeys: CodingKey {
        case node, version, leader, problems, incidents, apps, moreAppsDown, nodes, notes, trafficWarnings, lastError
        case placement, cluster, hostAddresses, services, servicesCurrent, others, bypasses, bypassProblem, forwards
        case routes, forbiddenRoutes, risks, rescheduling, pools, members, gossip, gossipTraffic, peers, page, notifies
        case notificationProblem
    }
}

extension NodeStatus.Peer {
    /// The status of `session`, the one with `peer`, at `now`.
    package init(_ peer: Model.Peer, _ session: BGP.Session, bfd: BFD.State?, at now: Instant) {
        address = peer.address.description
        port = Int(peer.port)
        asn = Int(peer.peerASN ?? session.negotiation?.asn ?? 0)
        state = session.state.description
        seconds = Int(session.since.duration(to: now).components.seconds)
        announced = session.announcedCount
        wanted = session.wantedCount
        received = session.routesReceived
        capabilities = session.negotiation?.capabilities.map(\.description) ?? []
        self.bfd = bfd?.description
        lastError = session.lastCause?.description
    }
}
