internal import Wire

/// The clients of all addresses, as seen by this node or another one. An owner receives every request for its addresses
/// and publishes the clients, so that each node knows them before it has to take over.
struct ClientTable {
    /// The most clients that are remembered, each address of a host counted by itself: 30 hosts that use 130 addresses.
    /// It takes half a megabyte.
    static let limit = 4096
    /// How long a client is remembered after its last request. Some hosts, such as Zephyr's, never expire their cache
    /// entries.
    static let lifetime = Duration.seconds(7 * 86_400)
    /// How long updates are batched before they are published: many clients send requests at once after a takeover.
    static let publishDelay = Duration.milliseconds(200)
    /// The most clients that are published at once. Only forged requests exceed it.
    static let publishLimit = 512
    /// How often an unchanged client is published again, only so that the other nodes know the most recent clients.
    static let reminderPeriod = Duration.seconds(3600)
    /// How long such reminders are batched.
    static let reminderDelay = Duration.seconds(600)

    private struct Entry {
        var client: Client
        /// When it was last exchanged with the other nodes.
        var sharedAt: Instant
    }

    /// This node's MAC addresses.
    var own: Set<MACAddress> = []
    /// The other nodes. They send requests only to check owners, and they process broadcast announcements.
    var nodes: Set<IPAddress> = []
    /// By Service address, then by the client's own address.
    private var entries: [IPAddress: [IPAddress: Entry]] = [:]
    private var count = 0
    /// The most recently notified entry of each host, by Service address and MAC address.
    private var latestByMAC: [IPAddress: [MACAddress: Client]] = [:]
    /// The size of `latestByMAC`. It exceeds the number of entries if a host keeps changing its MAC address.
    private(set) var macIndexCount = 0
    /// How many entries were visited, as a measure of the work that grows with the table.
    private(set) var visitCount = 0
    /// The clients that are yet to be published to the other nodes.
    private var unpublished: Set<Client.ID> = []
    /// When to publish them; nil if there are none.
    private(set) var publishDue: Instant?

    subscript(_ id: Client.ID) -> Client? { entries[id.address]?[id.host]?.client }

    /// All clients that have not expired, most recently seen first.
    func unexpiredClients(at now: Instant) -> [Client] {
        clientsByRecency.filter { !Self.isExpired($0, at: now) }
    }

    private var clientsByRecency: [Client] {
        var clients = entries.values.joined().map(\.value.client)
        clients.sort(by: Client.isSeenMoreRecently)
        return clients
    }

    /// The clients of `address` that have not expired, in no order.
    mutating func unexpiredClients(of address: IPAddress, at now: Instant) -> some Sequence<Client> {
        visitCount &+= entries[address]?.count ?? 0
        return (entries[address] ?? [:]).values.lazy.map(\.client).filter { !Self.isExpired($0, at: now) }
    }

    /// The most recently notified entry of the host at `mac` for `address`. It is indexed, because every ARP request
    /// for a shared address needs it.
    func lastNotifiedEntry(of address: IPAddress, at mac: MACAddress, now: Instant) -> Client? {
        latestByMAC[address]?[mac].flatMap { Self.isExpired($0, at: now) ? nil : $0 }
    }

    private static func isExpired(_ client: Client, at now: Instant) -> Bool {
        client.heardAt.duration(to: now) > lifetime
    }

    // MARK: Requests and notifications of this node

    /// Records that a host has requested an address, and that the reply names `mac`.
    mutating func recordRequest(
        _ id: Client.ID, at hardwareAddress: MACAddress, repliedWith mac: MACAddress, at now: Instant
    ) {
        let old = entries[id.address]?[id.host]
        var client = Client(id, at: hardwareAddress, heardAt: now, belief: mac, toldAt: now)
        guard client.hasValidAddresses, !nodes.contains(id.host) else { return }
        // A node may reply through two interfaces. It does not matter which of them the client has cached.
        if let belief = old?.client.belief, own.contains(belief), own.contains(mac) { client.belief = belief }
        upsert(client, sharedAt: old?.sharedAt ?? now)
        if old?.client.hardwareAddress != hardwareAddress || old?.client.belief != client.belief {
            queueForPublishing(id, dueAt: now.advanced(by: Self.publishDelay))
        } else if let old, old.sharedAt.duration(to: now) > Self.reminderPeriod {
            queueForPublishing(id, dueAt: now.advanced(by: Self.reminderDelay))
        }
    }

    /// Records that a client was notified that its address is at `mac`, and queues it for publishing.
    mutating func recordMACSentToClient(_ id: Client.ID, mac: MACAddress, at now: Instant) {
        guard var entry = entries[id.address]?[id.host] else { return }
        entry.client.belief = mac
        entry.client.toldAt = now
        upsert(entry.client, sharedAt: entry.sharedAt)
        queueForPublishing(id, dueAt: now.advanced(by: Self.publishDelay))
    }

    /// Marks the MAC address that each client of `address` has cached as unknown.
    mutating func forgetCachedMACs(for address: IPAddress) {
        for host in (entries[address] ?? [:]).keys { entries[address]?[host]?.client.belief = .zero }
        for mac in (latestByMAC[address] ?? [:]).keys { latestByMAC[address]?[mac]?.belief = .zero }
    }

    // MARK: Exchange with the other nodes

    private mutating func queueForPublishing(_ id: Client.ID, dueAt due: Instant) {
        unpublished.insert(id)
        publishDue = min(publishDue ?? due, due)
    }

    /// Removes and returns the clients that are due to be published to the other nodes.
    mutating func drainUpdatesToPublish(at now: Instant) -> [Client] {
        guard let due = publishDue, due <= now else { return [] }
        let batch = unpublished.sorted().prefix(Self.publishLimit)
        unpublished.subtract(batch)
        publishDue = unpublished.isEmpty ? nil : now.advanced(by: Self.publishDelay)
        for id in batch { entries[id.address]?[id.host]?.sharedAt = now }
        return batch.compactMap { self[$0] }
    }

    /// Merges an entry from another node or from the previous daemon. If the cached MAC addresses differ, the later
    /// notification wins.
    mutating func merge(_ client: Client, at now: Instant) {
        guard client.hasValidAddresses, !nodes.contains(client.id.host), !Self.isExpired(client, at: now) else {
            return
        }
        var merged = self[client.id] ?? client
        if client.heardAt > merged.heardAt {
            merged.heardAt = client.heardAt
            merged.hardwareAddress = client.hardwareAddress
        }
        if client.toldAt > merged.toldAt {
            merged.toldAt = client.toldAt
            merged.belief = client.belief
        }
        upsert(merged, sharedAt: now)
    }

    private mutating func upsert(_ client: Client, sharedAt: Instant) {
        let old = entries[client.id.address, default: [:]].updateValue(
            Entry(client: client, sharedAt: sharedAt), forKey: client.id.host)
        if old == nil { count += 1 }
        updateMACIndex(with: client)
        if count > Self.limit { evictOldestClients() }
        if macIndexCount > 2 * Self.limit { rebuildMACIndex() }
    }

    private mutating func updateMACIndex(with client: Client) {
        let last = latestByMAC[client.id.address]?[client.hardwareAddress]
        if let last, last.id != client.id, Client.isNotifiedEarlier(client, last) { return }
        latestByMAC[client.id.address, default: [:]][client.hardwareAddress] = client
        if last == nil { macIndexCount += 1 }
    }

    /// Rebuilds `latestByMAC`, which drops the MAC addresses that no entry has any more.
    private mutating func rebuildMACIndex() {
        (latestByMAC, macIndexCount) = ([:], 0)
        visitCount &+= count
        for (_, entry) in entries.values.joined() { updateMACIndex(with: entry.client) }
    }

    /// Evicts the least recently seen eighth of the table, so that not every new client causes an eviction.
    private mutating func evictOldestClients() {
        visitCount &+= count
        for client in clientsByRecency.suffix(Self.limit / 8) {
            entries[client.id.address]?[client.id.host] = nil
            if entries[client.id.address]?.isEmpty == true { entries[client.id.address] = nil }
            unpublished.remove(client.id)
            count -= 1
        }
    }
}
