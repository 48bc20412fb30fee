import Liveness
import Wire

/// The nodes whose daemons are ready to announce, with their attributes: Leases, gossip and heartbeats combined. The
/// gossip is fast and needs no API server; the Leases cover the nodes that it does not reach.
package struct NodeTable: Hashable, Sendable {
    /// How long the gossip may take to find a daemon after that has renewed its Lease.
    private static let gossipJoinTimeout = Duration.seconds(3)
    /// How long a daemon waits before it tries the gossip's port again.
    private static let portRetryInterval = Duration.seconds(3)

    /// The nodes whose daemons are alive.
    package private(set) var live: [String: NodeAttributes] = [:]
    /// This node, and the nodes that the gossip reaches and that exchange owner records with it.
    private var recordPeers: Set<String> = []
    /// The live nodes that the gossip does not know yet but that have replied directly. They exchange records too.
    private var unknownSenders: Set<String> = []
    /// The nodes that the gossip reaches and that have no owner records: MetalLB's speakers.
    private var metalLBSpeakers: Set<String> = []
    /// The live nodes from which no gossip arrives any more.
    private(set) var gossipUnreachable: Set<String> = []
    /// The live nodes whose daemons are stalled. They keep their addresses, and take no others.
    package private(set) var stalled: Set<String> = []
    /// When another node may become `gossipUnreachable`. A new daemon renews its Lease before the gossip reports it.
    package private(set) var reviewDue: Instant?
    /// Whether there is a Lease whose daemon the gossip does not know yet: the daemon is starting, or has died.
    package private(set) var hasUnjoinedDaemons = false

    init() {}

    /// These nodes, none of which exchanges owner records.
    init(live: [String: NodeAttributes]) { self.live = live }

    /// Combines the Leases and the gossip. This node, `nodeName`, is alive by its Lease, which all nodes see at the
    /// same time. Its attributes are those it published by gossip, since the others get them sooner; also while it is
    /// cut off, since its Lease may not have been written. `unleased` are its attributes if it takes part without a
    /// Lease. `previous` is the last result.
    init(
        _ leases: DaemonLeases, _ gossip: MemberTable, _ hosts: HostMonitor, nodeName: String,
        unleased: NodeAttributes?, after previous: NodeTable, at now: Instant
    ) {
        live = leases.alive
        recordPeers = [nodeName]
        let peersReachable = gossip.names.contains { $0 != nodeName && gossip.state(of: $0).isAlive }
        if let unleased {
            live[nodeName] = unleased
        } else if peersReachable || hosts.isolation.isCutOff, live[nodeName] != nil,
            let published = gossip.publishedMetadata
        {
            live[nodeName] = published.attributes
        }
        for name in Set(live.keys).union(gossip.names) where name != nodeName {
            let host = hosts.states[name]
            guard host?.daemon != .stalled else {
                // A daemon that is starting has not published all about its node yet.
                live[name] = gossip.lastAttributesIfParticipating(of: name) ?? previous.live[name]
                if live[name] != nil { stalled.insert(name) }
                if live[name]?.receivesGossip(from: nodeName) == true { recordPeers.insert(name) }
                continue
            }
            switch gossip.state(of: name) {
            case .alive where host?.reachability == .unreachable && gossip.hasMissedIdleHeartbeats(name):
                live[name] = nil
            case .alive(let attributes, let exchangesRecords):
                // A node that has lost its network reports that in its Lease, if it can. The Lease is then newer than
                // the gossip.
                let isOld =
                    leases.attributesVersion(of: name).map { gossip.hasMetadataOlder(than: $0, for: name) } ?? false
                if !isOld || live[name] == nil { live[name] = attributes }
                guard exchangesRecords else {
                    metalLBSpeakers.insert(name)
                    continue
                }
                // If it receives nothing from this node, the two cannot rely on owner records.
                if attributes.receivesGossip(from: nodeName) { recordPeers.insert(name) }
            case .notReady: live[name] = nil
            case .dead where host?.daemon == .blocked:
                if let attributes = gossip.replyOnlyAttributes[name] {
                    live[name] = live[name] ?? attributes
                    gossipUnreachable.insert(name)
                } else if let renewedAt = leases.lastRenewalTime(of: name) {
                    markGossipUnreachableIfDue(name, since: renewedAt, after: previous, at: now)
                }
            case .dead: live[name] = nil
            case .repliedDirectly:
                hasUnjoinedDaemons = true
                if live[name] != nil { unknownSenders.insert(name) }
            case .unknown:
                // If the gossip reaches other nodes, a Lease counts only once this daemon has seen it renewed: it may
                // be left from a daemon that has died.
                if let renewedAt = leases.lastRenewalTime(of: name) {
                    // If it replaces a MetalLB speaker, it announces nothing until it has got the gossip port.
                    let portDue = gossip.leaveTime(of: name)?.advanced(by: Self.portRetryInterval)
                    markGossipUnreachableIfDue(
                        name, since: max(renewedAt, portDue ?? renewedAt), after: previous, at: now)
                    if peersReachable, portDue != nil, !gossipUnreachable.contains(name) { live[name] = nil }
                    continue
                }
                hasUnjoinedDaemons = true
                if peersReachable { live[name] = nil }
            }
        }
    }

    /// Handles a node that renews its Lease but sends no gossip: marks it after `gossipJoinTimeout`.
    private mutating func markGossipUnreachableIfDue(
        _ name: String, since renewal: Instant, after previous: NodeTable, at now: Instant
    ) {
        let due = renewal.advanced(by: Self.gossipJoinTimeout)
        if due <= now || previous.gossipUnreachable.contains(name) {
            gossipUnreachable.insert(name)
        } else {
            reviewDue = .earlier(reviewDue, due)
        }
    }

    /// Whether the daemon on the node `name` exchanges owner records with this one.
    package func exchangesOwnerRecords(_ name: String) -> Bool {
        recordPeers.contains(name) || unknownSenders.contains(name)
    }

    /// Whether the daemon on the node `name` is a MetalLB speaker.
    package func isMetalLBSpeaker(_ name: String) -> Bool { metalLBSpeakers.contains(name) }

    /// Whether a node is alive, or reached by the gossip, that was not so `before`.
    package func hasNewNodes(since before: NodeTable) -> Bool {
        live.keys.contains { before.live[$0] == nil } || !recordPeers.isSubset(of: before.recordPeers)
            || !metalLBSpeakers.isSubset(of: before.metalLBSpeakers)
    }

    /// Whether a node besides `name` is alive whose daemon may know which node owns which address.
    package func hasLiveLbdNodes(besides name: String) -> Bool {
        live.keys.contains { $0 != name && !metalLBSpeakers.contains($0) }
    }

    /// Whether the gossip reaches every live node.
    var areAllReachedByGossip: Bool {
        live.keys.allSatisfy { recordPeers.contains($0) || metalLBSpeakers.contains($0) }
    }

    /// Whether a node besides `name` exchanges owner records.
    package func hasOwnerRecordPeers(besides name: String) -> Bool { recordPeers.contains { $0 != name } }
}
