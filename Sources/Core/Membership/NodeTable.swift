internal import Liveness
import Wire

/// What is known of each node's life. The elections, the features and the status read this, and nothing behind it.
///
/// Each row follows from the verdict of `Liveness.HostMonitor`, which has the gossip, the heartbeats, the Leases and
/// the probes as its inputs.
package struct NodeTable: Hashable, Sendable {
    /// What follows from the verdict about another node.
    package struct Peer: Hashable, Sendable {
        /// What its daemon has last published by gossip, alive or not.
        package fileprivate(set) var attributes: NodeAttributes?
        /// Whether the gossip knows its daemon, alive or not.
        package fileprivate(set) var isKnownToGossip = false
        /// Whether its daemon's datagrams arrive.
        package fileprivate(set) var isHeard = false
        /// Whether they do, and the daemon is neither starting nor stopping.
        package fileprivate(set) var isReady = false
        /// Whether its daemon has left the gossip group in order.
        package fileprivate(set) var hasLeft = false
        /// Whether its daemon is a speaker of MetalLB, and is heard.
        package fileprivate(set) var isMetalLBSpeaker = false
        /// Whether its daemon replies by TCP, ARP or NDP although its datagrams do not arrive.
        package fileprivate(set) var repliesWithoutDatagrams = false
        /// Whether its heartbeats have just stopped, on a link that delays none.
        fileprivate var hasFallenSilent = false
        /// Since when a daemon that the gossip knows has given no sign of life.
        package fileprivate(set) var deadSince: Instant?
    }

    /// The verdict about each other node.
    package private(set) var hosts: [String: HostState] = [:]
    /// The details about the same nodes.
    package private(set) var peers: [String: Peer] = [:]
    /// The nodes that take part in the elections for Services, this one included, with their newest attributes. Empty
    /// while this daemon takes no part itself.
    package private(set) var live: [String: NodeAttributes] = [:]
    /// The `live` nodes whose daemons are stalled. They keep their addresses, and take no others.
    package private(set) var stalled: Set<String> = []
    /// The MAC address of each stalled owner on each of this node's interfaces.
    package private(set) var stalledOwners: [String: [UInt32: MACAddress]] = [:]
    /// Whether this node reaches the others.
    package private(set) var connectivity = Connectivity.connected
    /// Whether this node has lost the link with its address, and is still on that network by another.
    package private(set) var isUnplugged = false
    /// The nodes that have another address than Kubernetes knows, this one included.
    package private(set) var addressChanges: [String: AddressChange] = [:]
    /// Whether there is a Lease whose daemon the gossip does not know yet: the daemon is starting, or has died.
    package private(set) var hasUnjoinedDaemons = false
    /// The nodes whose daemons run, although their datagrams do not arrive.
    private(set) var blocked: Set<String> = []
    /// This node, and the `live` nodes that the gossip reaches and that exchange owner records with it.
    private var recordPeers: Set<String> = []
    /// The `live` nodes that the gossip does not know yet but that have replied directly. They exchange records too.
    private var unknownSenders: Set<String> = []

    init() {}

    /// These nodes, none of which exchanges owner records.
    init(live: [String: NodeAttributes]) { self.live = live }

    /// The table of the node `nodeName`. `own` are its attributes if it is alive itself. `previous` is the last table.
    init(_ monitor: HostMonitor, nodeName: String, own: NodeAttributes?, takesPart: Bool, after previous: NodeTable) {
        (hosts, stalledOwners) = (monitor.states, monitor.stalledOwners)
        (connectivity, isUnplugged) = (monitor.connectivity, monitor.isUnplugged)
        addressChanges = monitor.addressChanges
        if takesPart { (live[nodeName], recordPeers) = (own, [nodeName]) }
        for (name, host) in hosts {
            guard let evidence = monitor.evidence(about: name) else { continue }
            peers[name] = Peer(evidence, isHeard: monitor.isHeard(name))
            if host.daemon == .blocked { blocked.insert(name) }
            if takesPart { addIfLive(name, host.daemon, evidence, nodeName: nodeName, after: previous) }
        }
    }

    /// Enters the node `name` into the elections, if the verdict about its `daemon` allows that.
    private mutating func addIfLive(
        _ name: String, _ daemon: HostState.Daemon, _ evidence: NodeEvidence, nodeName: String,
        after previous: NodeTable
    ) {
        if evidence.isUnjoined { hasUnjoinedDaemons = true }
        var published = evidence.isParticipating ? evidence.attributes : nil
        switch daemon {
        case .alive, .suspected:
            guard let gossiped = evidence.isMetalLBSpeaker ? .unknownNetworks : published else { return }
            // A node that has lost its network can only report that in its Lease.
            live[name] = evidence.isLeaseNewer ? evidence.leaseAttributes ?? gossiped : gossiped
        case .stalled:
            // A daemon that is starting has not published all about its node yet.
            published = published ?? previous.live[name]
            live[name] = published
            if published != nil { stalled.insert(name) }
        case .joining, .blocked:
            live[name] = evidence.leaseAttributes ?? evidence.attributes
            if evidence.hasRepliedDirectly { unknownSenders.insert(name) }
            return
        case .silent, .shuttingDown, .left, .absent: return
        }
        // If it receives nothing from this node, the two cannot rely on owner records.
        if published?.receivesGossip(from: nodeName) == true { recordPeers.insert(name) }
    }

    // MARK: The other daemons

    /// What the lbd daemons publish that are heard, by node. It includes those that take no part in the elections.
    package var heardAttributes: [String: NodeAttributes] {
        peers.compactMapValues { $0.isHeard ? $0.attributes : nil }
    }

    /// What the other lbd daemons published last, heard or not.
    package var lastAttributes: [String: NodeAttributes] { peers.compactMapValues(\.attributes) }

    /// Whether another lbd daemon is in the gossip group, alive or not.
    package var hasPeers: Bool { peers.values.contains { $0.attributes != nil && !$0.hasLeft } }

    /// Whether another daemon is heard.
    package var hasHeardPeers: Bool { peers.values.contains(where: \.isHeard) }

    /// Whether the daemon on the node `name` has left the gossip group in order.
    package func hasLeft(_ name: String) -> Bool { peers[name]?.hasLeft == true }

    /// Whether the daemon on the node `name` is a MetalLB speaker.
    package func isMetalLBSpeaker(_ name: String) -> Bool { peers[name]?.isMetalLBSpeaker == true }

    /// Whether a node besides `name` is alive whose daemon may know which node owns which address.
    package func hasLiveLbdNodes(besides name: String) -> Bool {
        live.keys.contains { $0 != name && !isMetalLBSpeaker($0) }
    }

    /// Whether a node is alive, or reached by the gossip, that was not so `before`. One that is `blocked` stays alive
    /// while this node is cut off, so only its host shows that it is back.
    package func hasNewNodes(since before: NodeTable) -> Bool {
        !recordPeers.isSubset(of: before.recordPeers)
            || live.keys.contains { before.live[$0] == nil || isMetalLBSpeaker($0) && !before.isMetalLBSpeaker($0) }
            || blocked.contains {
                hosts[$0]?.reachability == .reachable && before.hosts[$0]?.reachability == .unreachable
            }
    }

    // MARK: Owner records and open connections

    /// Whether the daemon on the node `name` exchanges owner records with this one.
    package func exchangesOwnerRecords(_ name: String) -> Bool {
        recordPeers.contains(name) || unknownSenders.contains(name)
    }

    /// Whether a node besides `name` exchanges owner records.
    package func hasOwnerRecordPeers(besides name: String) -> Bool { recordPeers.contains { $0 != name } }

    /// Whether the gossip reaches every live node.
    var areAllReachedByGossip: Bool { live.keys.allSatisfy { recordPeers.contains($0) || isMetalLBSpeaker($0) } }

    /// Whether the node `name` can give and take open connections now.
    package func canHandOverConnections(_ name: String) -> Bool {
        guard let peer = peers[name], peer.isHeard, let attributes = peer.attributes else { return false }
        return attributes.supportsHandover && !attributes.hasNoNetwork && live[name]?.hasNoNetwork != true
    }

    /// The nodes that can, and whose heartbeats have not just stopped.
    package var handoverParticipants: Set<String> {
        Set(peers.keys.filter { canHandOverConnections($0) && peers[$0]?.hasFallenSilent == false })
    }
}

extension NodeTable.Peer {
    fileprivate init(_ evidence: NodeEvidence, isHeard: Bool) {
        self.init(attributes: evidence.attributes, isHeard: isHeard)
        isKnownToGossip = evidence.status != .unknown || evidence.hasRepliedDirectly
        isMetalLBSpeaker = isHeard && evidence.isMetalLBSpeaker
        isReady = isHeard && (evidence.isParticipating || isMetalLBSpeaker)
        hasLeft = evidence.status == .left || evidence.speakerLeftAt != nil
        repliesWithoutDatagrams = evidence.isReplying
        hasFallenSilent = evidence.hasMissedHeartbeats && evidence.attributes?.isWireless != true
        if evidence.status == .dead || evidence.status == .left, !evidence.isReplying { deadSince = evidence.since }
    }
}
