internal import Wire

/// Leads clients to the carrier that the hash prefers, while they have no connection. A carrier with such clients reads
/// its conntrack entries now and then, and reports the idle ones. The owner moves them, since it alone decides who
/// carries whom.
struct Rebalancing {
    /// How long a node must have been a carrier to get clients or to give them up. kube-proxy may be late with its
    /// rules after a boot, and what a node that has just returned says may be stale.
    static let settleTime = Duration.seconds(30)
    /// The time between two looks at conntrack doubles within these bounds. The longest is less than the two minutes
    /// for which conntrack remembers a closed connection.
    static let pauses = Duration.seconds(5)...Duration.seconds(60)
    /// A client that has just asked is about to connect.
    static let quietTime = Duration.seconds(5)
    /// How many hosts are reported at once: the last must be told while its evidence is fresh.
    static let reportLimit = 32

    /// For each share that is rebalanced, since when each carrier has been one.
    private var joinedAt: [IPAddress: [MACAddress: Instant]] = [:]
    /// The addresses for which conntrack has shown a client's connection. Without one, an empty list is no evidence:
    /// eBPF may forward the packets although a kube-proxy runs.
    private var tracked: Set<IPAddress> = []
    private var pause = pauses.lowerBound
    /// When `look` is due; nil while this node has no client to give up.
    private(set) var due: Instant?

    /// Notes the share of `address`; nil if it has ended.
    mutating func note(_ share: Share?, of address: IPAddress, at now: Instant) {
        guard let share, share.isRebalanced else {
            joinedAt[address] = nil
            tracked.remove(address)
            return
        }
        let old = joinedAt[address]
        joinedAt[address] = Dictionary(uniqueKeysWithValues: share.carriers.map { ($0, old?[$0] ?? now) })
        begin(at: now)
    }

    /// Notes that the host at `station` uses `carrier`, which is this node.
    mutating func note(_ station: MACAddress, on carrier: MACAddress, in share: Share, at now: Instant) {
        if due == nil, share.isRebalanced, share.preferredCarrier(of: station) != carrier { begin(at: now) }
    }

    private mutating func begin(at now: Instant) {
        pause = Self.pauses.lowerBound
        let soon = now.advanced(by: pause)
        due = min(due ?? soon, soon)
    }

    /// Whether `carrier` has been one for `settleTime`; never in a share that is not rebalanced.
    func isSettled(_ carrier: MACAddress, of address: IPAddress, at now: Instant) -> Bool {
        joinedAt[address]?[carrier].map { $0.duration(to: now) >= Self.settleTime } ?? false
    }

    /// The carrier to which `host` is to move once it is idle; nil if it stays for now.
    func destination(of host: Client, in share: Share, at now: Instant) -> MACAddress? {
        guard let preferred = share.preferredCarrier(of: host.hardwareAddress), preferred != host.belief,
            isSettled(preferred, of: host.id.address, at: now), isSettled(host.belief, of: host.id.address, at: now)
        else { return nil }
        return preferred
    }

    /// The addresses whose conntrack entries are to be read now. Sets `due` anew.
    mutating func look(at shares: [IPAddress: Share], _ clients: Clients, now: Instant) -> Set<IPAddress> {
        due = nil
        var clients = clients
        var addresses: Set<IPAddress> = []
        for (address, share) in shares where share.isRebalanced {
            let hosts = share.misplaced(among: clients.of(address, at: now), on: clients.own)
            if !hosts.isEmpty { due = now.advanced(by: pause) }
            if hosts.contains(where: { destination(of: $0, in: share, at: now) != nil }) { addresses.insert(address) }
        }
        if !addresses.isEmpty { pause = min(pause * 2, Self.pauses.upperBound) }
        return addresses
    }

    /// This node's hosts that can move now. `senders` are all that conntrack has for `address`.
    mutating func idleHosts(
        of address: IPAddress, in share: Share, _ clients: Clients, senders: [Sender], at now: Instant
    ) -> [Client] {
        guard share.isRebalanced else { return [] }
        var clients = clients
        let all = clients.of(address, at: now)
        var busy = Set(all.filter { $0.heardAt.duration(to: now) < Self.quietTime }.map(\.hardwareAddress))
        var hasStranger = false
        for sender in senders where !clients.nodes.contains(sender.address) {
            var client = clients[Client.ID(of: address, host: sender.address)]
            if client == nil, case .router(let router) = sender.path {
                client = clients[Client.ID(of: address, host: router)]
            }
            if let client {
                if sender.isTranslated { tracked.insert(address) }
                if sender.isActive { busy.insert(client.hardwareAddress) }
            } else if sender.isActive, sender.path != .local {
                // It may be any host's: with IPv6, a host uses addresses from which it has never asked.
                hasStranger = true
            }
        }
        guard !hasStranger, tracked.contains(address) else { return [] }
        return share.misplaced(among: all, on: clients.own)
            .filter { !busy.contains($0.hardwareAddress) && destination(of: $0, in: share, at: now) != nil }
            .sorted(by: Client.isLater)
    }

    /// Whether `news` show that a client has missed its move: it has asked its former carrier alone, well after the
    /// owner told it what is `known`. It may have connections there by now.
    func hasStayed(_ known: Client, by news: Client, at now: Instant) -> Bool {
        news.heardAt == news.toldAt && known.toldAt.duration(to: news.heardAt) > .seconds(1)
            && isSettled(news.belief, of: news.id.address, at: now)
    }
}
