import SWIM
import Wire

/// The addresses at which gossip members may be found: the configured ones, those of the cluster's nodes, where members
/// were last seen, and where messages come from.
struct PeerAddressBook {
    /// The most members that are remembered.
    static let maximumRemembered = 64
    /// How long a dead member still gets heartbeats, so that it is found at once if it was only cut off.
    static let deadMemberRetention = Duration.seconds(3600)
    /// The most addresses at which missing members are looked for.
    static let maximumSeeds = 512

    private let configured: [SocketAddress]
    private let port: UInt16
    private let families: [AddressFamily]
    /// The cluster's nodes, this one left out, by name.
    private var nodes: [String: [IPAddress]] = [:]
    /// The addresses that nodes publish in their Leases, by name.
    private var networks: [String: (annotation: String, addresses: [IPAddress])] = [:]
    /// By name, this node left out.
    private var members: [String: Member] = [:]
    /// The last source address of each daemon that is not a member yet, by name.
    private var senderAddresses: [String: SocketAddress] = [:]
    /// The lbd members that have died, or were there before a boot, by name: where they were, and until when they get
    /// heartbeats.
    private var recentlyDead: [String: (address: SocketAddress, until: Instant)] = [:]
    /// Where members were last seen alive, by name.
    private(set) var remembered: [String: SocketAddress]

    /// Starts with the `configured` addresses, and the members `remembered` from before a boot. Nodes listen on `port`,
    /// and only their addresses of these `families` are used.
    init(
        configured: [SocketAddress], port: UInt16, families: [AddressFamily], remembered: [String: SocketAddress],
        at now: Instant
    ) {
        self.configured = configured
        self.port = port
        self.families = families
        self.remembered = remembered
        recentlyDead = remembered.mapValues { ($0, now.advanced(by: Self.deadMemberRetention)) }
    }

    /// Sets the addresses of a node of the cluster; nil if the node is gone.
    mutating func setAddresses(ofNode name: String, _ addresses: [IPAddress]?) {
        nodes[name] = addresses?.filter { families.contains($0.family) }
    }

    /// Sets the addresses that a node publishes in its Lease's `annotation`; nil if the Lease is gone.
    mutating func setAddresses(ofNodeLease name: String, _ annotation: String?) {
        guard annotation != networks[name]?.annotation else { return }
        // The list may also have words, which are no addresses.
        networks[name] = annotation.map { ($0, $0.split(separator: ",").compactMap { Prefix($0)?.address }) }
    }

    /// All known addresses of the cluster's nodes, and of what belongs to the group for another reason.
    var hosts: Set<IPAddress> {
        let places = configured + members.values.map(\.address) + remembered.values
        return Set(places.map(\.address)).union(nodes.values.joined()).union(networks.values.flatMap(\.addresses))
    }

    /// Records a member as the gossip reports it.
    mutating func updateMember(_ member: Member, at now: Instant) {
        members[member.name] = member
        senderAddresses[member.name] = nil
        recentlyDead = recentlyDead.filter { $0.value.until > now && (member.status == .dead || $0.key != member.name) }
        if member.status == .dead, member.runsLBD, recentlyDead[member.name] == nil,
            recentlyDead.count < Self.maximumRemembered
        {
            recentlyDead[member.name] = (member.address, now.advanced(by: Self.deadMemberRetention))
        }
        guard member.status == .alive, remembered[member.name] != member.address else { return }
        guard remembered[member.name] != nil || remembered.count < Self.maximumRemembered else { return }
        remembered[member.name] = member.address
    }

    /// Records the source address of a daemon's message. It may not be a member yet, because it or this daemon has just
    /// started. Returns whether the address is new.
    mutating func recordSenderAddress(_ name: String, at address: SocketAddress) -> Bool {
        guard members[name] == nil, senderAddresses[name] != address,
            senderAddresses[name] != nil || senderAddresses.count < Self.maximumRemembered
        else { return false }
        senderAddresses[name] = address
        return true
    }

    /// Looks for the node `name` at `address` until the group reports it, even if it is a member elsewhere.
    mutating func addSeed(forNode name: String, at address: IPAddress) {
        guard senderAddresses.count < Self.maximumRemembered, families.contains(address.family) else { return }
        senderAddresses[name] = SocketAddress(address, port: port)
    }

    /// Where the daemon `name` listens, if that is known. If the group has not reported it yet, this is where it was
    /// heard or was before a boot, or its Node's address.
    func bestKnownDaemonAddress(of name: String) -> SocketAddress? {
        members[name]?.address ?? senderAddresses[name] ?? remembered[name]
            ?? nodes[name]?.first.map { SocketAddress($0, port: port) }
    }

    /// The addresses of the lbd members that are alive or suspected, ascending.
    var liveDaemonAddresses: [SocketAddress] {
        members.values.filter { ($0.status == .alive || $0.status == .suspect) && $0.runsLBD }.map(\.address).sorted()
    }

    /// Whether a live member is a speaker of MetalLB's.
    var hasSpeakers: Bool { members.values.contains { $0.status == .alive && $0.metadata.isEmpty } }

    /// The addresses of all lbd members, ascending, including those that died lately: they may still receive.
    func liveAndRecentDaemonAddresses(at now: Instant) -> [SocketAddress] {
        (liveDaemonAddresses + recentlyDead.values.filter { $0.until > now }.map(\.address)).sorted()
    }

    /// Removes a member that the group has forgotten, long after its death.
    mutating func removeMember(_ name: String) {
        members[name] = nil
        remembered[name] = nil
    }

    /// Where to look for missing members, ascending. `own` are the addresses of this host.
    func seedAddresses(own: Set<IPAddress>) -> [SocketAddress] {
        // A node that is alive is not looked for: it may listen at another address than its Node's.
        let present = Set(members.values.filter { $0.status == .alive }.map(\.name))
        let missing = nodes.filter { !present.contains($0.key) }.flatMap {
            $0.value.map { SocketAddress($0, port: port) }
        }
        let lost = remembered.filter { !present.contains($0.key) }.values
        let known = Set(configured).union(missing).union(lost).union(senderAddresses.values).filter {
            !(own.contains($0.address) && $0.port == port)
        }
        return Array(known.sorted().prefix(Self.maximumSeeds))
    }
}

extension Member {
    /// Whether it runs lbd.
    fileprivate var runsLBD: Bool { metadata.starts(with: Member.mark) }
}
