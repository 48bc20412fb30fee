internal import Wire

/// The clients of all addresses, as far as this node or another one has heard them. An owner hears every question for
/// its addresses and tells the others, so that each node knows the clients before it has to take over.
struct Clients {
    /// The most clients that are remembered, each address of a host counted by itself: 30 hosts that use 130 addresses.
    /// It takes half a megabyte.
    static let limit = 4096
    /// How long a client that does not ask any more is remembered. Some hosts, such as Zephyr's, keep what they once
    /// learnt.
    static let lifetime = Duration.seconds(7 * 86_400)
    /// How long news are collected before the other nodes are told: many clients ask at once after a takeover.
    static let newsDelay = Duration.milliseconds(200)
    /// How many clients the others are told of at once. More than that ask only if somebody invents them.
    static let newsLimit = 512
    /// How often the others are told that a client still asks: they need that only to know the latest clients.
    static let reminderPeriod = Duration.seconds(3600)
    /// How long such a reminder waits for others.
    static let reminderDelay = Duration.seconds(600)

    private struct Entry {
        var client: Client
        /// When the other nodes last heard of it.
        var sharedAt: Instant
    }

    /// This node's Ethernet addresses.
    var own: Set<MACAddress> = []
    /// The other nodes. They ask for addresses to check their owners, and heed what is announced to all.
    var nodes: Set<IPAddress> = []
    /// By the address that they use, and by their own.
    private var entries: [IPAddress: [IPAddress: Entry]] = [:]
    private var count = 0
    /// The most recently notified entry of each host, by Service address and MAC address.
    private var stations: [IPAddress: [MACAddress: Client]] = [:]
    /// The size of `stations`. It exceeds the number of entries if a host keeps changing its MAC address.
    private(set) var stationCount = 0
    /// How many entries were visited, as a measure of the work that grows with the table.
    private(set) var visitCount = 0
    /// The clients that the other nodes are to be told of.
    private var news: Set<Client.ID> = []
    /// When they are to be told; nil if there are no news.
    private(set) var newsDue: Instant?

    subscript(_ id: Client.ID) -> Client? { entries[id.address]?[id.host]?.client }

    /// All that are not too old, the latest first.
    func all(at now: Instant) -> [Client] {
        entries.values.joined().map(\.value.client).filter { !Self.isOutdated($0, at: now) }
            .sorted(by: Client.isLater)
    }

    /// Those of them that use `address`, in no order.
    mutating func of(_ address: IPAddress, at now: Instant) -> some Sequence<Client> {
        visitCount &+= entries[address]?.count ?? 0
        return (entries[address] ?? [:]).values.lazy.map(\.client).filter { !Self.isOutdated($0, at: now) }
    }

    /// The most recently notified entry of the host at `station` for `address`. It is indexed, because every ARP
    /// request for a shared address needs it.
    func lastTold(of address: IPAddress, at station: MACAddress, now: Instant) -> Client? {
        stations[address]?[station].flatMap { Self.isOutdated($0, at: now) ? nil : $0 }
    }

    private static func isOutdated(_ client: Client, at now: Instant) -> Bool {
        client.heardAt.duration(to: now) > lifetime
    }

    // MARK: What this node hears and tells

    /// A host has asked for an address, and is told that it is at `station`.
    mutating func hear(_ id: Client.ID, at hardwareAddress: MACAddress, told station: MACAddress, at now: Instant) {
        let old = entries[id.address]?[id.host]
        var client = Client(id, at: hardwareAddress, heardAt: now, belief: station, toldAt: now)
        guard client.isPossible, !nodes.contains(id.host) else { return }
        // A node may answer by two interfaces. It does not matter which of them the client believes.
        if let belief = old?.client.belief, own.contains(belief), own.contains(station) { client.belief = belief }
        put(client, sharedAt: old?.sharedAt ?? now)
        if old?.client.hardwareAddress != hardwareAddress || old?.client.belief != client.belief {
            note(id, dueAt: now.advanced(by: Self.newsDelay))
        } else if let old, old.sharedAt.duration(to: now) > Self.reminderPeriod {
            note(id, dueAt: now.advanced(by: Self.reminderDelay))
        }
    }

    /// A client is told that its address is at `station`.
    mutating func tell(_ id: Client.ID, of station: MACAddress, at now: Instant) {
        guard var entry = entries[id.address]?[id.host] else { return }
        entry.client.belief = station
        entry.client.toldAt = now
        put(entry.client, sharedAt: entry.sharedAt)
        note(id, dueAt: now.advanced(by: Self.newsDelay))
    }

    /// It is not known any more what the clients of `address` believe.
    mutating func doubt(_ address: IPAddress) {
        for host in (entries[address] ?? [:]).keys { entries[address]?[host]?.client.belief = .zero }
        for station in (stations[address] ?? [:]).keys { stations[address]?[station]?.belief = .zero }
    }

    // MARK: What the nodes tell each other

    private mutating func note(_ id: Client.ID, dueAt due: Instant) {
        news.insert(id)
        newsDue = min(newsDue ?? due, due)
    }

    /// The clients that the other nodes are to be told of now.
    mutating func takeNews(at now: Instant) -> [Client] {
        guard let due = newsDue, due <= now else { return [] }
        let told = news.sorted().prefix(Self.newsLimit)
        news.subtract(told)
        newsDue = news.isEmpty ? nil : now.advanced(by: Self.newsDelay)
        for id in told { entries[id.address]?[id.host]?.sharedAt = now }
        return told.compactMap { self[$0] }
    }

    /// Merges what another node, or the daemon before this one, knows of a client. Of two that were told different
    /// things, the later one is right.
    mutating func merge(_ client: Client, at now: Instant) {
        guard client.isPossible, !nodes.contains(client.id.host), !Self.isOutdated(client, at: now) else { return }
        var merged = self[client.id] ?? client
        if client.heardAt > merged.heardAt {
            merged.heardAt = client.heardAt
            merged.hardwareAddress = client.hardwareAddress
        }
        if client.toldAt > merged.toldAt {
            merged.toldAt = client.toldAt
            merged.belief = client.belief
        }
        put(merged, sharedAt: now)
    }

    private mutating func put(_ client: Client, sharedAt: Instant) {
        let old = entries[client.id.address, default: [:]].updateValue(
            Entry(client: client, sharedAt: sharedAt), forKey: client.id.host)
        if old == nil { count += 1 }
        noteStation(of: client)
        if count > Self.limit { makeRoom() }
        if stationCount > 2 * Self.limit { renewStations() }
    }

    private mutating func noteStation(of client: Client) {
        let last = stations[client.id.address]?[client.hardwareAddress]
        if let last, last.id != client.id, Client.isToldEarlier(client, last) { return }
        stations[client.id.address, default: [:]][client.hardwareAddress] = client
        if last == nil { stationCount += 1 }
    }

    /// Forgets the stations that no entry has any more.
    private mutating func renewStations() {
        (stations, stationCount) = ([:], 0)
        visitCount &+= count
        for (_, entry) in entries.values.joined() { noteStation(of: entry.client) }
    }

    /// Forgets the eighth that has not asked for the longest time, so that this is not needed for each new client.
    private mutating func makeRoom() {
        visitCount &+= count
        let clients = entries.values.joined().map(\.value.client).sorted(by: Client.isLater)
        for client in clients.suffix(Self.limit / 8) {
            entries[client.id.address]?[client.id.host] = nil
            if entries[client.id.address]?.isEmpty == true { entries[client.id.address] = nil }
            news.remove(client.id)
            count -= 1
        }
    }
}
