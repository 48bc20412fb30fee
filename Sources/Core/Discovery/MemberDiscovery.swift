import Heartbeat
import KubeWatch
import Model
import SWIM
import Wire

/// Finds the other gossip members: chooses the seeds to join, the first events for a newly opened port, and the
/// destinations of direct messages. The daemon and its simulation both run it.
package struct MemberDiscovery {
    /// Where to send a direct message.
    package enum Destination: Hashable {
        /// All members on the links of these interfaces, by multicast.
        case links(Set<UInt32>)
        /// One member.
        case member(SocketAddress)
    }

    private let node: String
    /// The families of the addresses that can be reached from where this node listens.
    private let families: [AddressFamily]
    private var book: PeerAddressBook
    /// The seeds of the last join event.
    private var seeds: [SocketAddress] = []
    /// Where the daemons listen that were asked for their clients.
    private var askedForClients: Set<SocketAddress> = []
    /// The Pods of MetalLB's speakers that run.
    private var speakers: Set<ObjectKey> = []
    /// This node's metadata in the gossip.
    private var metadata: [UInt8] = []
    /// This node's owner records, encoded as the gossip's user state.
    private var userState: [UInt8] = []

    /// The addresses of this host.
    package private(set) var ownAddresses: Set<IPAddress> = []
    /// The interfaces on which multicast is received.
    package private(set) var multicastInterfaces: Set<UInt32> = []
    /// The interfaces on which multicast does not reach all members.
    private var unicastInterfaces: Set<UInt32> = [] { didSet { updateWhetherMulticastIsEnough() } }
    /// The interfaces on which heartbeats are sent.
    package var heartbeatInterfaces: Set<UInt32> = [] { didSet { updateWhetherMulticastIsEnough() } }
    /// Whether multicast reaches all members that need this node's heartbeats. If not, each gets them by unicast.
    package private(set) var isMulticastEnough = true

    /// The node `node`, which listens on `port` as all others do, looks for members at the `configured` addresses and
    /// where they were before a boot.
    package init(
        node: String, configured: [SocketAddress] = [], port: UInt16, families: [AddressFamily],
        remembered: [String: SocketAddress], at now: Instant
    ) {
        self.node = node
        self.families = families
        book = PeerAddressBook(configured: configured, port: port, families: families, remembered: remembered, at: now)
    }

    // MARK: Joining the group

    /// The events that give the gossip this node's metadata and user state before a new port opens.
    package func ownMetadataAndStateEvents() -> [SWIM.Event] {
        (metadata.isEmpty ? [] : [.metadata(metadata)]) + [.userState(userState)]
    }

    /// Recomputes the seeds, and returns the event that makes the gossip join them.
    package mutating func refreshSeedsAndMakeJoinEvent() -> SWIM.Event {
        seeds = book.seedAddresses(own: ownAddresses)
        return .join(seeds)
    }

    /// The same, but nil if the seeds have not changed.
    private mutating func joinEventIfSeedsChanged() -> SWIM.Event? {
        let old = seeds
        let event = refreshSeedsAndMakeJoinEvent()
        return seeds == old ? nil : event
    }

    // MARK: Input

    /// Handles a change of a Node, a Lease or a speaker's Pod. Returns the event for the gossip, if any.
    package mutating func recordPeerAddresses(fromClusterChange change: Change) -> SWIM.Event? {
        switch change {
        case .upserted(.node(let object)) where object.metadata.key.name != node:
            book.setAddresses(ofNode: object.metadata.key.name, object.internalAddresses)
            return joinEventIfSeedsChanged()
        case .deleted(.node, let key):
            book.setAddresses(ofNode: key.name, nil)
            return joinEventIfSeedsChanged()
        case .upserted(.lease(let lease)) where lease.metadata.key.name.hasPrefix(Lease.nodePrefix):
            book.setAddresses(ofNodeLease: lease.metadata.key.name, lease.addresses)
        case .deleted(.lease, let key): book.setAddresses(ofNodeLease: key.name, nil)
        case .upserted(.pod(let pod)) where pod.component == .speaker:
            guard pod.phase == "Running", !pod.isBeingDeleted else {
                speakers.remove(pod.metadata.key)
                return nil
            }
            guard speakers.insert(pod.metadata.key).inserted, let name = pod.nodeName, name != node else { return nil }
            // A speaker looks only for other speakers, and announces every address until this node has joined it.
            return book.bestKnownDaemonAddress(of: name).map { .received([], from: $0) }
        case .deleted(.pod, let key): speakers.remove(key)
        default: break
        }
        return nil
    }

    /// Records a changed or forgotten member. Returns a join event if the seeds have changed.
    package mutating func recordMemberChange(_ report: SWIM.Report, at now: Instant) -> SWIM.Event? {
        switch report {
        case .changed(let member) where member.name != node: book.updateMember(member, at: now)
        case .forgotten(let name): book.removeMember(name)
        default: return nil
        }
        return joinEventIfSeedsChanged()
    }

    /// Records the `address` from which the daemon of the node `name` has sent a direct message. Replies can go there,
    /// even if the gossip does not know it yet. Returns a join event if the seeds have changed.
    package mutating func recordSenderAddress(_ name: String, at address: SocketAddress) -> SWIM.Event? {
        book.recordSenderAddress(name, at: address) ? joinEventIfSeedsChanged() : nil
    }

    /// Adds `address` as a seed for the node `name`, which was refused there and may wait long until it tries again.
    /// Returns a join event if the seeds have changed.
    package mutating func addSeed(forNode name: String, at address: IPAddress) -> SWIM.Event? {
        guard name != node else { return nil }
        book.addSeed(forNode: name, at: address)
        return joinEventIfSeedsChanged()
    }

    /// Updates this host's addresses, and which interfaces use multicast or unicast.
    package mutating func recordOwnAddressesAndLinks(_ links: [Link]) {
        ownAddresses = Set(links.flatMap(\.interface.addresses).map(\.address))
        let usable = links.filter { !$0.isExcluded && $0.interface.isUp && $0.interface.canBroadcast }
            .filter { !$0.interface.isLoopback && $0.interface.masterIndex == nil && !$0.interface.addresses.isEmpty }
        multicastInterfaces = Set(usable.map(\.interface.index))
        unicastInterfaces = Set(
            usable.filter { !$0.hasReliableMulticast || families != [.ipv4] }.map(\.interface.index))
    }

    /// Keeps this node's metadata or user state from `event`, for the next port.
    package mutating func cacheOwnGossipState(from event: SWIM.Event) {
        switch event {
        case .metadata(let bytes): metadata = bytes
        case .userState(let bytes): userState = bytes
        default: break
        }
    }

    // MARK: Direct messages

    private mutating func updateWhetherMulticastIsEnough() {
        isMulticastEnough = heartbeatInterfaces.isDisjoint(with: unicastInterfaces)
    }

    /// Where to send a direct message for `audience`.
    package func destinations(for audience: Audience, at now: Instant) -> [Destination] {
        switch audience {
        case .network where isMulticastEnough: [.links(heartbeatInterfaces)]
        case .network:
            [.links(heartbeatInterfaces.subtracting(unicastInterfaces))]
                + book.liveAndRecentDaemonAddresses(at: now).map { .member($0) }
        case .group: book.liveAndRecentDaemonAddresses(at: now).map { .member($0) }
        case .unreached where !isMulticastEnough: []
        case .member(let name), .unreached(let name): book.bestKnownDaemonAddress(of: name).map { [.member($0)] } ?? []
        }
    }

    /// Where members were last seen alive, by name.
    package var remembered: [String: SocketAddress] { book.remembered }

    /// Whether a live member is a speaker of MetalLB's.
    package var hasSpeakers: Bool { book.hasSpeakers }

    /// All known addresses of the cluster's nodes, and of what belongs to the group for another reason.
    package var hosts: Set<IPAddress> { book.hosts }

    /// Returns the addresses of the daemons that were not asked for their clients yet, and marks them as asked.
    package mutating func markAndReturnUnaskedDaemons() -> [SocketAddress] {
        let daemons = book.liveDaemonAddresses.filter { !askedForClients.contains($0) }
        askedForClients.formUnion(daemons)
        return daemons
    }
}

extension Link {
    /// Whether multicast on it reaches all nodes. On a wireless link multicast arrives late and is often lost, and the
    /// group's address is of IPv4.
    fileprivate var hasReliableMulticast: Bool {
        !isWireless && interface.addresses.contains { $0.address.family == .ipv4 }
    }
}
