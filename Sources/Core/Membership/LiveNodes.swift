import ClusterState
import Liveness
import Wire

/// The nodes whose daemons are ready to announce, with their attributes: Leases, gossip and heartbeats combined. The
/// gossip is fast and needs no API server; the Leases cover the nodes that it does not reach.
package struct LiveNodes: Hashable, Sendable {
    /// How long the gossip may take to find a daemon after that has renewed its Lease.
    private static let meetingTime = Duration.seconds(3)
    /// How long a daemon waits before it tries the gossip's port again.
    private static let portTime = Duration.seconds(3)

    /// The nodes whose daemons are alive.
    package private(set) var byName: [String: Presence] = [:]
    /// This node, and the nodes that the gossip reaches and that exchange owner records with it.
    private var registrars: Set<String> = []
    /// The live nodes that the gossip does not know yet but that have replied directly. They exchange records too.
    private var strangers: Set<String> = []
    /// The nodes that the gossip reaches and that have no owner records: MetalLB's speakers.
    private var speakers: Set<String> = []
    /// The live nodes from which no gossip arrives any more.
    private(set) var unheard: Set<String> = []
    /// The live nodes whose daemons are stalled. They keep their addresses, and take no others.
    package private(set) var stalled: Set<String> = []
    /// When another node may become `gossipUnreachable`. A new daemon renews its Lease before the gossip reports it.
    package private(set) var reviewDue: Instant?
    /// Whether there is a Lease whose daemon the gossip does not know yet: the daemon is starting, or has died.
    package private(set) var hasUnmet = false

    init() {}

    /// These nodes, none of which exchanges owner records.
    init(byName: [String: Presence]) {
        self.byName = byName
    }

    /// Combines the Leases and the gossip. This node, `nodeName`, is alive by its Lease, which all nodes see at the
    /// same time. Its attributes are those it published by gossip, since the others get them sooner; also while it is
    /// cut off, since its Lease may not have been written. `unleased` are its attributes if it takes part without a
    /// Lease. `previous` is the last result.
    init(
        _ leases: Membership, _ gossip: Gossip, _ hosts: Hosts, nodeName: String, unleased: Presence?,
        after previous: LiveNodes, at now: Instant
    ) {
        byName = leases.alive
        registrars = [nodeName]
        let peersReachable = gossip.names.contains { $0 != nodeName && gossip.verdict(on: $0).isAlive }
        if let unleased {
            byName[nodeName] = unleased
        } else if peersReachable || hosts.isolation.isCutOff, byName[nodeName] != nil, let published = gossip.told {
            byName[nodeName] = published.presence
        }
        for name in Set(byName.keys).union(gossip.names) where name != nodeName {
            let host = hosts.states[name]
            guard host?.daemon != .stalled else {
                // A daemon that is starting has not published all about its node yet.
                byName[name] = gossip.servingPresence(of: name) ?? previous.byName[name]
                if byName[name] != nil { stalled.insert(name) }
                if byName[name]?.hears(nodeName) == true { registrars.insert(name) }
                continue
            }
            switch gossip.verdict(on: name) {
            case .alive where host?.reachability == .unreachable && gossip.isLost(name):
                byName[name] = nil
            case .alive(let attributes, let knowsRegisters):
                // A node that has lost its network reports that in its Lease, if it can. The Lease is then newer than
                // the gossip.
                let isOld = leases.edition(of: name).map { gossip.lacks($0, of: name) } ?? false
                if !isOld || byName[name] == nil { byName[name] = attributes }
                guard knowsRegisters else {
                    speakers.insert(name)
                    continue
                }
                // If it receives nothing from this node, the two cannot rely on owner records.
                if attributes.hears(nodeName) { registrars.insert(name) }
            case .away:
                byName[name] = nil
            case .dead where host?.daemon == .blocked:
                if let attributes = gossip.replyingPresences[name] {
                    byName[name] = byName[name] ?? attributes
                    unheard.insert(name)
                } else if let renewedAt = leases.renewedAt(name) {
                    miss(name, since: renewedAt, after: previous, at: now)
                }
            case .dead:
                byName[name] = nil
            case .met:
                hasUnmet = true
                if byName[name] != nil { strangers.insert(name) }
            case .unknown:
                // If the gossip reaches other nodes, a Lease counts only once this daemon has seen it renewed: it may
                // be left from a daemon that has died.
                if let renewedAt = leases.renewedAt(name) {
                    // If it replaces a MetalLB speaker, it announces nothing until it has got the gossip port.
                    let portDue = gossip.farewell(of: name)?.advanced(by: Self.portTime)
                    miss(name, since: max(renewedAt, portDue ?? renewedAt), after: previous, at: now)
                    if peersReachable, portDue != nil, !unheard.contains(name) { byName[name] = nil }
                    continue
                }
                hasUnmet = true
                if peersReachable { byName[name] = nil }
            }
        }
    }

    /// Handles a node that renews its Lease but sends no gossip: marks it after `gossipJoinTimeout`.
    private mutating func miss(
        _ name: String, since renewal: Instant, after previous: LiveNodes, at now: Instant
    ) {
        let due = renewal.advanced(by: Self.meetingTime)
        if due <= now || previous.unheard.contains(name) {
            unheard.insert(name)
        } else {
            reviewDue = .earlier(reviewDue, due)
        }
    }

    /// Whether the daemon on the node `name` exchanges owner records with this one.
    package func knowsRegisters(_ name: String) -> Bool { registrars.contains(name) || strangers.contains(name) }

    /// Whether the daemon on the node `name` is a MetalLB speaker.
    package func isSpeaker(_ name: String) -> Bool { speakers.contains(name) }

    /// Whether a node is alive, or reached by the gossip, that was not so `before`.
    package func hasCompany(besides before: LiveNodes) -> Bool {
        byName.keys.contains { before.byName[$0] == nil } || !registrars.isSubset(of: before.registrars)
            || !speakers.isSubset(of: before.speakers)
    }

    /// Whether a node besides `name` is alive whose daemon may know which node owns which address.
    package func hasWitnesses(besides name: String) -> Bool { byName.keys.contains { $0 != name && !speakers.contains($0) } }

    /// Whether the gossip reaches every live node.
    var isWhole: Bool { byName.keys.allSatisfy { registrars.contains($0) || speakers.contains($0) } }

    /// Whether a node besides `name` exchanges owner records.
    package func hasRegistrars(besides name: String) -> Bool { registrars.contains { $0 != name } }
}
