internal import Wire

/// Moves clients to the share node that the hash prefers, while they have no connection. A share node with misplaced
/// clients reads its conntrack entries periodically, and reports the idle ones. The owner moves them, since it alone
/// assigns clients to share nodes.
struct ShareRebalancer {
    /// How long a node must have been a share node before it gains or loses clients. kube-proxy may be late with its
    /// rules after a boot, and the reports of a node that has just returned may be stale.
    static let warmUpTime = Duration.seconds(30)
    /// The time between two reads of conntrack doubles within these bounds. The longest is less than the two minutes
    /// for which conntrack remembers a closed connection.
    static let pauses = Duration.seconds(5)...Duration.seconds(60)
    /// How long a client counts as busy after a request: it is about to connect.
    static let quietTime = Duration.seconds(5)
    /// How many hosts are reported at once: the last must be notified while its conntrack data is fresh.
    static let reportLimit = 32

    /// For each share that is rebalanced, when each share node joined it.
    private var joinedAt: [IPAddress: [MACAddress: Instant]] = [:]
    /// The addresses for which conntrack has shown a client's connection. Without one, an empty list is no evidence:
    /// eBPF may forward the packets although a kube-proxy runs.
    private var tracked: Set<IPAddress> = []
    private var pause = pauses.lowerBound
    /// When `beginIdleClientCheck` is due; nil while this node has no misplaced client.
    private(set) var due: Instant?

    /// Records the share of `address`, or nil if it has ended, and schedules a check if it is rebalanced.
    mutating func recordShareAndScheduleCheck(_ share: Share?, of address: IPAddress, at now: Instant) {
        guard let share, share.isRebalanced else {
            joinedAt[address] = nil
            tracked.remove(address)
            return
        }
        let old = joinedAt[address]
        joinedAt[address] = Dictionary(uniqueKeysWithValues: share.carriers.map { ($0, old?[$0] ?? now) })
        scheduleIdleCheckSoon(at: now)
    }

    /// Schedules a check if the host at `mac` uses `node`, which is this one, but the hash prefers another.
    mutating func scheduleCheckIfMisplaced(_ mac: MACAddress, on node: MACAddress, in share: Share, at now: Instant) {
        if due == nil, share.isRebalanced, share.preferredShareNode(for: mac) != node { scheduleIdleCheckSoon(at: now) }
    }

    private mutating func scheduleIdleCheckSoon(at now: Instant) {
        pause = Self.pauses.lowerBound
        let soon = now.advanced(by: pause)
        due = min(due ?? soon, soon)
    }

    /// Whether `node` has been a share node for `warmUpTime`; never in a share that is not rebalanced.
    func isShareNodeWarmedUp(_ node: MACAddress, of address: IPAddress, at now: Instant) -> Bool {
        joinedAt[address]?[node].map { $0.duration(to: now) >= Self.warmUpTime } ?? false
    }

    /// The share node to which `host` is to move once it is idle; nil if it stays for now.
    func targetShareNode(for host: Client, in share: Share, at now: Instant) -> MACAddress? {
        guard let preferred = share.preferredShareNode(for: host.hardwareAddress), preferred != host.belief,
            isShareNodeWarmedUp(preferred, of: host.id.address, at: now),
            isShareNodeWarmedUp(host.belief, of: host.id.address, at: now)
        else { return nil }
        return preferred
    }

    /// Returns the addresses whose conntrack entries are to be read now, and reschedules `due`.
    mutating func pickAddressesForIdleCheck(in shares: [IPAddress: Share], _ clients: ClientTable, now: Instant) -> Set<
        IPAddress
    > {
        due = nil
        var clients = clients
        var addresses: Set<IPAddress> = []
        for (address, share) in shares where share.isRebalanced {
            let hosts = share.ownMisplacedClients(
                among: clients.unexpiredClients(of: address, at: now), on: clients.own)
            if !hosts.isEmpty { due = now.advanced(by: pause) }
            if hosts.contains(where: { targetShareNode(for: $0, in: share, at: now) != nil }) {
                addresses.insert(address)
            }
        }
        if !addresses.isEmpty { pause = min(pause * 2, Self.pauses.upperBound) }
        return addresses
    }

    /// This node's hosts that can move now. `senders` are all that conntrack has for `address`.
    mutating func movableIdleHosts(
        of address: IPAddress, in share: Share, _ clients: ClientTable, senders: [Sender], at now: Instant
    ) -> [Client] {
        guard share.isRebalanced else { return [] }
        var clients = clients
        let all = clients.unexpiredClients(of: address, at: now)
        var busy = Set(all.filter { $0.heardAt.duration(to: now) < Self.quietTime }.map(\.hardwareAddress))
        var hasUnknownSender = false
        for sender in senders where !clients.nodes.contains(sender.address) {
            var client = clients[Client.ID(of: address, host: sender.address)]
            if client == nil, case .router(let router) = sender.path {
                client = clients[Client.ID(of: address, host: router)]
            }
            if let client {
                if sender.isTranslated { tracked.insert(address) }
                if sender.isActive { busy.insert(client.hardwareAddress) }
            } else if sender.isActive, sender.path != .local {
                // The sender may be any of the hosts: with IPv6, a host uses addresses that it never solicits from.
                hasUnknownSender = true
            }
        }
        guard !hasUnknownSender, tracked.contains(address) else { return [] }
        return share.ownMisplacedClients(among: all, on: clients.own)
            .filter { !busy.contains($0.hardwareAddress) && targetShareNode(for: $0, in: share, at: now) != nil }
            .sorted(by: Client.isSeenMoreRecently)
    }

    /// Whether `update` shows that a client has missed its move: it sent a unicast request to its former share node,
    /// well after the owner notified it of `known`. It may have connections there by now.
    func hasClientMissedMove(_ known: Client, by update: Client, at now: Instant) -> Bool {
        update.heardAt == update.toldAt && known.toldAt.duration(to: update.heardAt) > .seconds(1)
            && isShareNodeWarmedUp(update.belief, of: update.id.address, at: now)
    }
}
