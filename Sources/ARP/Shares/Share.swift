public import Wire

/// The nodes among which the clients of an address are shared out. The owner still answers who asks all, but tells each
/// client the Ethernet address of its carrier.
public struct Share: Hashable, Sendable {
    /// The interface on which the clients ask.
    public var interfaceIndex: UInt32
    /// The nodes that can carry clients.
    public var carriers: Set<MACAddress>
    /// The other nodes of that network.
    public var bystanders: Set<MACAddress>
    /// Whether clients without a connection are led to the carrier that the hash prefers.
    public var isRebalanced = false

    /// A share with these properties.
    public init(on interfaceIndex: UInt32, carriers: Set<MACAddress>, bystanders: Set<MACAddress> = []) {
        self.interfaceIndex = interfaceIndex
        self.carriers = carriers
        self.bystanders = bystanders
    }

    /// Whether `station` is a node. Those ask only to check the owner.
    func isNode(_ station: MACAddress) -> Bool { carriers.contains(station) || bystanders.contains(station) }

    /// The carrier of the host at `station`: the one that it was told last, as long as that can carry; else the first
    /// by a hash of the two. A host has one entry for the address, though it may ask from several of its own.
    func carrier(of station: MACAddress, lastTold: Client?) -> MACAddress? {
        if let lastTold, carriers.contains(lastTold.belief) { return lastTold.belief }
        return preferredCarrier(of: station)
    }

    /// The carrier that the host at `station` gets if it has none.
    func preferredCarrier(of station: MACAddress) -> MACAddress? {
        carriers.max { Self.weight($0, station) < Self.weight($1, station) }
    }

    /// Rendezvous hashing: each node comes to the same choice without asking another.
    private static func weight(_ carrier: MACAddress, _ client: MACAddress) -> UInt64 {
        var inner = PRNG(seed: carrier.rawValue)
        var outer = PRNG(seed: inner.next() ^ client.rawValue)
        return outer.next()
    }

    /// How many of the hosts among `clients` each node carries.
    func loads(of clients: some Sequence<Client>) -> [MACAddress: Int] {
        Dictionary(hosts(among: clients).map { ($0.belief, 1) }, uniquingKeysWith: +)
    }

    /// The hosts that the node at `own` carries although the hash prefers another.
    func misplaced(among clients: some Sequence<Client>, on own: Set<MACAddress>) -> [Client] {
        hosts(among: clients).filter {
            own.contains($0.belief) && carriers.contains($0.belief)
                && preferredCarrier(of: $0.hardwareAddress) != $0.belief
        }
    }

    /// For each host, the entry that was told last.
    private func hosts(among clients: some Sequence<Client>) -> [Client] {
        let hosts = Dictionary(clients.map { ($0.hardwareAddress, $0) }) { Client.isToldEarlier($0, $1) ? $1 : $0 }
        return hosts.values.filter { !isNode($0.hardwareAddress) }
    }
}

extension Sequence<Client> {
    /// The most recently notified entry of the host at `station`.
    func lastTold(at station: MACAddress) -> Client? {
        lazy.filter { $0.hardwareAddress == station }.max(by: Client.isToldEarlier)
    }
}

extension Client {
    /// Whether `left` was notified before `right`.
    static func isToldEarlier(_ left: Client, _ right: Client) -> Bool {
        (left.toldAt, left.id) < (right.toldAt, right.id)
    }
}
