import Heartbeat
import KubeWatch
import Model
import SWIM
import Wire

/// How this node meets the other members of the group: where they are looked for, what a new port tells them first, and
/// where a direct message goes. The daemon and its simulation both run it.
package struct Rendezvous {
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
    private var book: PeerBook
    /// Where the group was last told to look for members.
    private var seeds: [SocketAddress] = []
    /// Where the daemons listen that were asked for their clients.
    private var asked: Set<SocketAddress> = []
    /// The Pods of MetalLB's speakers that run.
    private var speakers: Set<ObjectKey> = []
    /// This node's metadata in the gossip.
    private var metadata: [UInt8] = []
    /// This node's knowledge of which node answers for which address.
    private var userState: [UInt8] = []

    /// The addresses of this host.
    package private(set) var ownAddresses: Set<IPAddress> = []
    /// The interfaces on which messages by multicast are heard.
    package private(set) var listening: Set<UInt32> = []
    /// The interfaces on which multicast does not reach all members.
    private var addressing: Set<UInt32> = []
    /// The interfaces on which beats are sent.
    package var beating: Set<UInt32> = []

    /// The node `node`, which listens on `port` as all others do, looks for members at the `configured` addresses and
    /// where they were before a boot.
    package init(
        node: String, configured: [SocketAddress] = [], port: UInt16, families: [AddressFamily],
        remembered: [String: SocketAddress], at now: Instant
    ) {
        self.node = node
        self.families = families
        book = PeerBook(configured: configured, port: port, families: families, remembered: remembered, at: now)
    }

    // MARK: Entering the group

    /// What a new port has to tell the gossip before it opens.
    package func introduction() -> [SWIM.Event] {
        (metadata.isEmpty ? [] : [.metadata(metadata)]) + [.userState(userState)]
    }

    /// Tells the gossip where to look for members.
    package mutating func join() -> SWIM.Event {
        seeds = book.seeds(own: ownAddresses)
        return .join(seeds)
    }

    /// The same, but nil if nothing has changed.
    private mutating func joinAnew() -> SWIM.Event? {
        let old = seeds
        let event = join()
        return seeds == old ? nil : event
    }

    // MARK: What it learns

    /// Follows a change of a Node or a Lease from the API server. Returns what the gossip has to know of it.
    package mutating func follow(_ change: Change) -> SWIM.Event? {
        switch change {
        case .upserted(.node(let object)) where object.metadata.key.name != node:
            book.update(node: object.metadata.key.name, object.internalAddresses)
            return joinAnew()
        case .deleted(.node, let key):
            book.update(node: key.name, nil)
            return joinAnew()
        case .upserted(.lease(let lease)) where lease.metadata.key.name.hasPrefix(Lease.nodePrefix):
            // The list may also have words, which are no addresses.
            let words = lease.addresses?.split(separator: ",")
            book.update(lease: lease.metadata.key.name, words?.compactMap { Prefix($0)?.address })
        case .deleted(.lease, let key):
            book.update(lease: key.name, nil)
        case .upserted(.pod(let pod)) where pod.component == .speaker:
            guard pod.phase == "Running", !pod.isBeingDeleted else {
                speakers.remove(pod.metadata.key)
                return nil
            }
            guard speakers.insert(pod.metadata.key).inserted, let name = pod.nodeName, name != node else { return nil }
            // It looks for other speakers alone, and takes every address until this node has joined it.
            return book.address(of: name).map { .received([], from: $0) }
        case .deleted(.pod, let key):
            speakers.remove(key)
        default:
            break
        }
        return nil
    }

    /// Follows what the gossip reports. Returns what it has to know of that.
    package mutating func follow(_ report: SWIM.Report, at now: Instant) -> SWIM.Event? {
        switch report {
        case .changed(let member) where member.name != node: book.update(member, at: now)
        case .forgotten(let name): book.forget(name)
        default: return nil
        }
        return joinAnew()
    }

    /// Notes the `address` from which the daemon of the node `name` has sent a direct message. It can be answered
    /// there, even if the gossip does not know it yet. Returns what the gossip has to know of it.
    package mutating func hear(_ name: String, at address: SocketAddress) -> SWIM.Event? {
        book.hear(name, at: address) ? joinAnew() : nil
    }

    /// The node `name` was refused at `address`, and may wait long until it tries again. Returns what the gossip has to
    /// know to join it there.
    package mutating func invite(_ name: String, at address: IPAddress) -> SWIM.Event? {
        guard name != node else { return nil }
        book.expect(name, at: address)
        return joinAnew()
    }

    /// Follows the interfaces as they are now.
    package mutating func follow(_ links: [Link]) {
        ownAddresses = Set(links.flatMap(\.interface.addresses).map(\.address))
        let usable = links.filter { !$0.isExcluded && $0.interface.isUp && $0.interface.canBroadcast }
            .filter { !$0.interface.isLoopback && $0.interface.masterIndex == nil && !$0.interface.addresses.isEmpty }
        listening = Set(usable.map(\.interface.index))
        addressing = Set(usable.filter { !$0.carriesGroups || families != [.ipv4] }.map(\.interface.index))
    }

    /// Keeps what `event` says about this node, for the next port.
    package mutating func keep(_ event: SWIM.Event) {
        switch event {
        case .metadata(let bytes): metadata = bytes
        case .userState(let bytes): userState = bytes
        default: break
        }
    }

    // MARK: Direct messages

    /// Whether multicast reaches all members that are to hear this node's beats. If not, each of them gets its own.
    package var isMulticastEnough: Bool { beating.isDisjoint(with: addressing) }

    /// Where to send a direct message for `audience`.
    package func destinations(for audience: Audience, at now: Instant) -> [Destination] {
        switch audience {
        case .network where isMulticastEnough: [.links(beating)]
        case .network: [.links(beating.subtracting(addressing))] + book.addressesToReach(at: now).map { .member($0) }
        case .group: book.addressesToReach(at: now).map { .member($0) }
        case .unreached where !isMulticastEnough: []
        case .member(let name), .unreached(let name): book.address(of: name).map { [.member($0)] } ?? []
        }
    }

    /// Where members were last seen alive, by name.
    package var remembered: [String: SocketAddress] { book.remembered }

    /// Whether a live member is a speaker of MetalLB's.
    package var hasSpeakers: Bool { book.hasSpeakers }

    /// All known addresses of the cluster's nodes, and of what belongs to the group for another reason.
    package var hosts: Set<IPAddress> { book.hosts }

    /// Where the daemons listen that have not been asked for their clients yet.
    package mutating func takeUnasked() -> [SocketAddress] {
        let daemons = book.addressesOfOurs.filter { !asked.contains($0) }
        asked.formUnion(daemons)
        return daemons
    }
}

extension Link {
    /// Whether multicast on it reaches all nodes. On a wireless link multicast arrives late and is often lost, and the
    /// group's address is of IPv4.
    fileprivate var carriesGroups: Bool {
        !isWireless && interface.addresses.contains { $0.address.family == .ipv4 }
    }
}
