public import Wire

/// The nodes among which the clients of an address are distributed. The owner still replies to broadcast requests, but
/// gives each client the MAC address of that client's share node.
public struct Share: Hashable, Sendable {
    /// The interface on which the clients' requests arrive.
    public var interfaceIndex: UInt32
    /// The share nodes, which can serve clients.
    public var carriers: Set<MACAddress>
    /// The other nodes of that network.
    public var bystanders: Set<MACAddress>
    /// Whether clients without a connection are moved to the share node that the hash prefers.
    public var isRebalanced = false

    /// A share with these properties.
    public init(on interfaceIndex: UInt32, carriers: Set<MACAddress>, bystanders: Set<MACAddress> = []) {
        self.interfaceIndex = interfaceIndex
        self.carriers = carriers
        self.bystanders = bystanders
    }

    /// Whether `mac` belongs to a node. Nodes send requests only to check the owner.
    func isClusterNodeMAC(_ mac: MACAddress) -> Bool { carriers.contains(mac) || bystanders.contains(mac) }

    /// The share node of the host at `mac`: the one that it was last given, if that is still a share node; else the one
    /// that the hash prefers. A host has one cache entry for the address, even if it has several IP addresses.
    func currentOrPreferredShareNode(for mac: MACAddress, lastNotified entry: Client?) -> MACAddress? {
        if let entry, carriers.contains(entry.belief) { return entry.belief }
        return preferredShareNode(for: mac)
    }

    /// The share node that the host at `mac` gets if it has none.
    func preferredShareNode(for mac: MACAddress) -> MACAddress? {
        carriers.max { Self.rendezvousWeight($0, mac) < Self.rendezvousWeight($1, mac) }
    }

    /// Rendezvous hashing: all nodes make the same choice without communicating.
    private static func rendezvousWeight(_ node: MACAddress, _ client: MACAddress) -> UInt64 {
        var inner = PRNG(seed: node.rawValue)
        var outer = PRNG(seed: inner.next() ^ client.rawValue)
        return outer.next()
    }

    /// How many of the hosts among `clients` each node serves.
    func clientCountPerShareNode(among clients: some Sequence<Client>) -> [MACAddress: Int] {
        Dictionary(latestEntryPerHost(among: clients).map { ($0.belief, 1) }, uniquingKeysWith: +)
    }

    /// The hosts that the node at `own` serves although the hash prefers another.
    func ownMisplacedClients(among clients: some Sequence<Client>, on own: Set<MACAddress>) -> [Client] {
        latestEntryPerHost(among: clients).filter {
            own.contains($0.belief) && carriers.contains($0.belief)
                && preferredShareNode(for: $0.hardwareAddress) != $0.belief
        }
    }

    /// The most recently notified entry of each host.
    private func latestEntryPerHost(among clients: some Sequence<Client>) -> [Client] {
        let hosts = Dictionary(clients.map { ($0.hardwareAddress, $0) }) { Client.isNotifiedEarlier($0, $1) ? $1 : $0 }
        return hosts.values.filter { !isClusterNodeMAC($0.hardwareAddress) }
    }
}

extension Sequence<Client> {
    /// The most recently notified entry of the host at `mac`.
    func lastNotifiedEntry(at mac: MACAddress) -> Client? {
        lazy.filter { $0.hardwareAddress == mac }.max(by: Client.isNotifiedEarlier)
    }
}

extension Client {
    /// Whether `left` was notified before `right`.
    static func isNotifiedEarlier(_ left: Client, _ right: Client) -> Bool {
        (left.toldAt, left.id) < (right.toldAt, right.id)
    }
}
