import ClusterState
import Liveness
import Wire

/// Which nodes' daemons answer for addresses, and what their networks look like: the Leases, the gossip and the beats
/// on the network taken together. The gossip is quick and needs no API server; the Leases know of those that it does
/// not reach.
package struct LiveNodes: Hashable, Sendable {
    /// How long the gossip has to hear of a daemon after that has renewed its Lease.
    private static let meetingTime = Duration.seconds(3)
    /// How long a daemon waits before it tries the gossip's port again.
    private static let portTime = Duration.seconds(3)

    /// The nodes whose daemons are alive.
    package private(set) var byName: [String: Presence] = [:]
    /// The nodes that the gossip reaches and that have registers; and this node.
    private var registrars: Set<String> = []
    /// The live nodes that the gossip does not know yet but that have answered directly: they have registers, too.
    private var strangers: Set<String> = []
    /// The nodes that the gossip reaches and that have no registers: MetalLB's speakers.
    private var speakers: Set<String> = []
    /// The live nodes that the gossip brings no news of any more.
    private(set) var unheard: Set<String> = []
    /// The live nodes whose daemons are stalled. They keep their addresses, and take no others.
    package private(set) var stalled: Set<String> = []
    /// When another node may belong to them. One that has just begun renews its Lease before the gossip tells of it.
    package private(set) var reviewDue: Instant?
    /// Whether there is a Lease whose daemon the gossip does not know yet: the daemon is starting, or has died.
    package private(set) var hasUnmet = false

    init() {}

    /// These nodes, of which no daemon hears of registers.
    init(byName: [String: Presence]) {
        self.byName = byName
    }

    /// Combines the Leases and the gossip. This node, `nodeName`, is alive by its Lease, which all nodes see at the
    /// same time. Its network is taken from what it told the gossip, since the others know that sooner; and while it
    /// is cut off, since its Lease may not have been written. `unleased` is its network if it takes part without a
    /// Lease. `previous` is what was so until now.
    init(
        _ leases: Membership, _ gossip: Gossip, _ hosts: Hosts, nodeName: String, unleased: Presence?,
        after previous: LiveNodes, at now: Instant
    ) {
        byName = leases.alive
        registrars = [nodeName]
        let isInCompany = gossip.names.contains { $0 != nodeName && gossip.verdict(on: $0).isAlive }
        if let unleased {
            byName[nodeName] = unleased
        } else if isInCompany || hosts.isolation.isCutOff, byName[nodeName] != nil, let told = gossip.told {
            byName[nodeName] = told.presence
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
            case .alive(let presence, let knowsRegisters):
                // A node that has lost its network tells that by its Lease, if it can. The Lease is then newer than the
                // gossip.
                let isOld = leases.edition(of: name).map { gossip.lacks($0, of: name) } ?? false
                if !isOld || byName[name] == nil { byName[name] = presence }
                guard knowsRegisters else {
                    speakers.insert(name)
                    continue
                }
                // If it hears nothing of this node, registers mean nothing between the two.
                if presence.hears(nodeName) { registrars.insert(name) }
            case .away:
                byName[name] = nil
            case .dead where host?.daemon == .blocked:
                if let presence = gossip.replyingPresences[name] {
                    byName[name] = byName[name] ?? presence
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
                    // If it follows a speaker of MetalLB's, it answers for nothing until it has got the port.
                    let portDue = gossip.farewell(of: name)?.advanced(by: Self.portTime)
                    miss(name, since: max(renewedAt, portDue ?? renewedAt), after: previous, at: now)
                    if isInCompany, portDue != nil, !unheard.contains(name) { byName[name] = nil }
                    continue
                }
                hasUnmet = true
                if isInCompany { byName[name] = nil }
            }
        }
    }

    /// The node `name` has renewed its Lease, and the gossip hears nothing of it.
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

    /// Whether the daemon of the node `name` hears of registers.
    package func knowsRegisters(_ name: String) -> Bool { registrars.contains(name) || strangers.contains(name) }

    /// Whether the daemon of the node `name` is one of MetalLB's.
    package func isSpeaker(_ name: String) -> Bool { speakers.contains(name) }

    /// Whether a node is alive, or reached by the gossip, that was not so `before`.
    package func hasCompany(besides before: LiveNodes) -> Bool {
        byName.keys.contains { before.byName[$0] == nil } || !registrars.isSubset(of: before.registrars)
            || !speakers.isSubset(of: before.speakers)
    }

    /// Whether a node besides `name` is alive whose daemon may know which node owns which address.
    package func hasWitnesses(besides name: String) -> Bool { byName.keys.contains { $0 != name && !speakers.contains($0) } }

    /// Whether the gossip reaches all whose daemons are alive.
    var isWhole: Bool { byName.keys.allSatisfy { registrars.contains($0) || speakers.contains($0) } }

    /// Whether a node besides `name` hears of registers.
    package func hasRegistrars(besides name: String) -> Bool { registrars.contains { $0 != name } }
}
