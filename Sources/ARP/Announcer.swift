public import Wire

/// Replies to ARP requests (RFC 826) and neighbour solicitations (RFC 4861) for the addresses that this node has taken,
/// and announces them. Clients that have cached another node's MAC address get a unicast update.
public struct Announcer: Sendable {
    /// The input of an announcer.
    public enum Event: Hashable, Sendable {
        /// Start to announce the address, and to reply to requests for it, on the interface with this index.
        case take(IPAddress, on: UInt32)
        /// Stop announcing the address, and replying for it, on this interface.
        case release(IPAddress, on: UInt32)
        /// Distribute the clients of the address among these share nodes; nil if the owner serves them all.
        case carriers(of: IPAddress, Share?)
        /// Start to reply for another node's address; nil stops that.
        case proxy(IPAddress, Proxy?)
        /// Announce all claimed addresses anew: other hosts may have learned another owner in the meantime.
        case announceAll
        /// Announce a claimed address once, immediately: another host says that it has the address (RFC 5227 section
        /// 2.4).
        case defend(IPAddress, on: UInt32)
        /// The MAC address of the interface with this index; nil when the interface is gone. Its claims remain,
        /// and are announced anew with the new address.
        case interface(UInt32, MACAddress?)
        /// A whole Ethernet frame came in on the interface.
        case received(ArraySlice<UInt8>, on: UInt32)
        /// Whether all outgoing frames are dropped.
        case muted(Bool)
        /// Another node, or the daemon before this one, knows these clients.
        case clients([Client])
        /// The addresses of the other nodes, which do not count as clients; replaces the previous ones.
        case nodes(Set<IPAddress>)
        /// The senders that conntrack has now for each of these addresses: the result of `beginIdleClientCheck`.
        case senders([IPAddress: [Sender]])
        /// The instant of the last `Directive.wake` has come; also harmless at any other time.
        case timer
    }

    /// The output of an announcer, to be executed in order.
    public enum Directive: Hashable, Sendable {
        /// Send the frame on the interface with this index.
        case send(Frame, on: UInt32)
        /// Send `Event.timer` at this instant; replaces the instant asked for before.
        case wake(at: Instant)
        /// Publish these clients to the other nodes.
        case share([Client])
    }

    /// How many frames were malformed or had an impossible sender.
    public private(set) var droppedCount: UInt64 = 0
    /// How many frames of other hosts gave a claimed address as their own (RFC 5227 section 2.4, RFC 4862 section 5.4).
    public private(set) var conflictCount: UInt64 = 0
    /// What was counted for each claimed address since it was claimed.
    public private(set) var tallies: [IPAddress: Tally] = [:]

    /// The addresses whose clients are distributed among share nodes, whichever node owns them.
    public private(set) var shares: [IPAddress: Share] = [:]
    /// The addresses of stalled owners that this node replies for.
    public private(set) var proxies: [IPAddress: Proxy] = [:]

    private let refreshInterval: Duration
    private var hardwareAddresses: [UInt32: MACAddress] = [:]
    private var announcements: [UInt32: AnnouncementQueue] = [:]
    private(set) var clients = ClientTable()
    private var unicastUpdates = UnicastUpdateQueue()
    private var rebalancing = ShareRebalancer()
    private var isMuted = false
    /// Whether addresses taken now are inherited from the previous daemon, which holds until the first interface is
    /// known. An address taken later may have been another node's.
    private var mayInherit = true
    /// When the pending wake-up is due; nil when none is pending.
    private var wakeAt: Instant?

    /// An announcer that refreshes each address about every `refreshInterval`; zero for never.
    public init(refreshInterval: Duration) { self.refreshInterval = refreshInterval }

    /// Whether any address is claimed on the interface with this index.
    public func hasClaims(on index: UInt32) -> Bool {
        announcements[index].map { !$0.isEmpty } ?? false
    }

    /// Whether an address of `family` is claimed, shared or proxied on the interface with this index.
    public func listens(on index: UInt32, for family: AddressFamily) -> Bool {
        announcements[index]?.contains(family) == true
            || shares.contains { $0.family == family && $1.interfaceIndex == index }
            || proxies.contains { $0.family == family && $1.interfaceIndex == index }
    }

    /// Whether `address` is claimed, shared or proxied on the interface with this index.
    func isClaimedSharedOrProxied(on index: UInt32, for address: IPAddress) -> Bool {
        isClaimed(address, on: index) || shares[address]?.interfaceIndex == index
            || proxies[address]?.interfaceIndex == index
    }

    /// The addresses that are claimed, shared or proxied on the interface with this index, ascending.
    public func addresses(on index: UInt32) -> [IPAddress] {
        let shared = shares.filter { $1.interfaceIndex == index }.keys
        let others = Set(shared).union(proxies.filter { $1.interfaceIndex == index }.keys)
        return others.union(announcements[index].map { Array($0.addresses) } ?? []).sorted()
    }

    /// For each of `shares`, how many hosts each share node serves.
    public func hostsPerShareNode(at now: Instant) -> [IPAddress: [MACAddress: Int]] {
        var clients = self.clients
        return Dictionary(
            uniqueKeysWithValues: shares.map {
                ($0, $1.clientCountPerShareNode(among: clients.unexpiredClients(of: $0, at: now)))
            })
    }

    /// Whether this node serves `host` for the shared `address`; nil if that host is not a known client.
    func isThisNodeServing(for host: IPAddress, at address: IPAddress, now: Instant) -> Bool? {
        var clients = self.clients
        let all = Array(clients.unexpiredClients(of: address, at: now))
        guard let mac = all.first(where: { $0.id.host == host })?.hardwareAddress else { return nil }
        return shares[address]?.currentOrPreferredShareNode(for: mac, lastNotified: all.lastNotifiedEntry(at: mac)).map(
            clients.own.contains)
    }

    /// The clients of all addresses, most recently seen first.
    public func clients(at now: Instant) -> [Client] { clients.unexpiredClients(at: now) }

    /// Whether `address` is claimed on any interface.
    public func isClaimed(_ address: IPAddress) -> Bool { announcements.values.contains { $0.contains(address) } }

    private func isClaimed(_ address: IPAddress, on index: UInt32) -> Bool {
        announcements[index]?.contains(address) ?? false
    }

    /// When to call `beginIdleClientCheck`; nil while this node serves no client that belongs on another share node.
    public var idleCheckDue: Instant? { rebalancing.due }

    /// Returns the addresses for which `Event.senders` is needed now, and schedules the next check.
    public mutating func beginIdleClientCheck(at now: Instant) -> Set<IPAddress> {
        rebalancing.pickAddressesForIdleCheck(in: shares, clients, now: now)
    }

    /// Handles an event and returns the directives to execute, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        switch event {
        case .received(let bytes, on: let index):
            guard let frame = makeReplyAndRecordClient(bytes, on: index, at: now) else { return [] }
            let wake = requestWakeUp(at: clients.publishDue)
            return wake.isEmpty ? [.send(frame, on: index)] : [.send(frame, on: index)] + wake
        case .take(let address, on: let index):
            if !mayInherit, !isClaimed(address), shares[address] == nil { clients.forgetCachedMACs(for: address) }
            announcements[index, default: AnnouncementQueue()].scheduleFirstRound(for: address, at: now)
            return sendDueAnnouncements(on: [index], at: now, &rng)
        case .release(let address, on: let index):
            announcements[index]?.remove(address)
            if !isClaimed(address) { tallies[address] = nil }
            return []
        case .carriers(of: let address, let share?):
            shares[address] = share
            rebalancing.recordShareAndScheduleCheck(share, of: address, at: now)
            if isClaimed(address) { unicastUpdates.enqueue(clientsWithStaleMAC(for: address, at: now), at: now) }
            return sendDueUnicastUpdates(at: now)
        case .carriers(of: let address, nil):
            rebalancing.recordShareAndScheduleCheck(nil, of: address, at: now)
            guard let index = shares.removeValue(forKey: address)?.interfaceIndex, isClaimed(address, on: index)
            else { return [] }
            // From here on it is as if the address had just been taken over.
            announcements[index]?.remove(address)
            return handle(.take(address, on: index), at: now, using: &rng)
        case .proxy(let address, let proxy):
            let isNew = proxies[address] == nil
            proxies[address] = proxy
            guard isNew, let proxy, shares[address] == nil, let own = hardwareAddresses[proxy.interfaceIndex] else {
                return []
            }
            // A client whose request the stalled owner has missed would retry only after a second.
            return Frame.gratuitousAnnouncements(of: address, at: proxy.owner).map {
                .send($0.withEthernetSource(own), on: proxy.interfaceIndex)
            }
        case .defend(let address, on: _) where shares[address] != nil:
            queueUnicastUpdates(for: address, at: now)
            return sendDueUnicastUpdates(at: now)
        case .announceAll:
            for index in announcements.keys { announcements[index]?.restartAllRounds(at: now) }
            return sendDueAnnouncements(on: announcements.keys.sorted(), at: now, &rng)
        case .defend(let address, on: let index):
            guard let own = hardwareAddresses[index], isClaimed(address, on: index) else { return [] }
            let frames = Frame.gratuitousAnnouncements(of: address, at: own)
            countGratuitousFrames(for: address, frames.count)
            return frames.map { .send($0, on: index) }
        case .interface(let index, let address):
            guard hardwareAddresses[index] != address else { return [] }
            hardwareAddresses[index] = address
            mayInherit = false
            // The loopback interface has the MAC address zero, which in `Client.belief` means unknown.
            clients.own = Set(hardwareAddresses.values).subtracting([.zero])
            // Not earlier: while the interface exists, the frames already sent on it count against its rate limit.
            if address == nil, !hasClaims(on: index) { announcements[index] = nil }
            announcements[index]?.restartAllRounds(at: now)
            return sendDueAnnouncements(on: [index], at: now, &rng)
        case .muted(let isMuted):
            self.isMuted = isMuted
            return sendDueUnicastUpdates(at: now)
        case .clients(let clients):
            for client in clients {
                if client.isIdleReport(at: now) {
                    moveIdleClientToPreferredNode(client, at: now)
                } else {
                    mergeClientFromPeer(client, at: now)
                }
                scheduleIdleCheckIfMisplaced(for: client.id, at: now)
            }
            for address in Set(clients.map(\.id.address)).sorted() where isClaimed(address) {
                unicastUpdates.enqueue(clientsWithStaleMAC(for: address, at: now), at: now)
            }
            return sendDueUnicastUpdates(at: now)
        case .senders(let senders): return moveOrReportIdleClients(senders, at: now)
        case .nodes(let addresses):
            clients.nodes = addresses
            return []
        case .timer:
            wakeAt = nil
            let updates = clients.drainUpdatesToPublish(at: now)
            return (updates.isEmpty ? [] : [.share(updates)])
                + sendDueAnnouncements(on: announcements.keys.sorted(), at: now, &rng)
        }
    }

    /// Returns the reply to a valid request for an address served on this interface, and records the client.
    private mutating func makeReplyAndRecordClient(_ bytes: ArraySlice<UInt8>, on index: UInt32, at now: Instant)
        -> Frame?
    {
        guard let frame = try? Frame(bytes) else {
            droppedCount += 1
            return nil
        }
        if let own = hardwareAddresses[index], let client = frame.senderOfUnicastARPReply(to: own) {
            unicastUpdates.remove(client)
            return nil
        }
        guard let request = Request(frame) else { return nil }
        guard let own = hardwareAddresses[index], isClaimedSharedOrProxied(on: index, for: request.target) else {
            return nil
        }
        let isOwner = isClaimed(request.target, on: index)
        if isOwner { tallies[request.target, default: Tally()].requests += 1 }
        guard request.isAddressed(to: own) else { return nil }
        guard request.sender != .zero, !request.sender.isMulticast else {
            droppedCount += 1
            return nil
        }
        guard request.sender != own, request.source != own, !hardwareAddresses.values.contains(request.sender) else {
            return nil
        }
        guard !isClaimed(request.senderAddress, on: index) else {
            conflictCount += 1
            return nil
        }
        let proxy = isOwner ? nil : proxies[request.target].flatMap { $0.shouldReply(to: request) ? $0 : nil }
        tallies[request.target]?.replies += 1
        if let share = shares[request.target] {
            defer {
                scheduleIdleCheckIfMisplaced(for: Client.ID(of: request.target, host: request.senderAddress), at: now)
            }
            guard !isMuted else { return nil }
            return share.makeReplyAndRecordClient(
                request, from: own, isOwner: isOwner || proxy != nil, clients: &clients, at: now)
        }
        guard let owner = isOwner ? own : proxy?.owner else { return nil }
        if !isMuted {
            let client = Client.ID(of: request.target, host: request.senderAddress)
            clients.recordRequest(client, at: request.sender, repliedWith: owner, at: now)
            unicastUpdates.remove(client)
        }
        return request.reply(withMAC: owner).withEthernetSource(own)
    }

    private mutating func countGratuitousFrames(for address: IPAddress, _ frames: Int) {
        tallies[address, default: Tally()].gratuitous += UInt64(frames)
    }

    /// Sends the announcements that are due on the interfaces, and asks for a wake-up when the next ones are due.
    private mutating func sendDueAnnouncements(on indexes: [UInt32], at now: Instant, _ rng: inout PRNG) -> [Directive]
    {
        var directives: [Directive] = []
        var earliest: Instant?
        for index in indexes {
            guard let own = hardwareAddresses[index] else { continue }
            for address in announcements[index]?.popDueAddresses(at: now, refreshInterval: refreshInterval, using: &rng)
                ?? []
            {
                // A broadcast would move every client away from its share node.
                let frames = shares[address] == nil ? Frame.gratuitousAnnouncements(of: address, at: own) : []
                directives += frames.map { .send($0, on: index) }
                countGratuitousFrames(for: address, frames.count)
                if announcements[index]?.hasSentOnlyFirstRound(address) == true {
                    queueUnicastUpdates(for: address, at: now)
                }
            }
            if let due = announcements[index]?.nextDeadline(at: now) { earliest = min(earliest ?? due, due) }
        }
        return directives + sendDueUnicastUpdates(at: now) + requestWakeUp(at: earliest)
    }

    /// Merges another node's entry for a client. The owner of a share keeps the share node that it has chosen and
    /// notifies the client again, because an update that was delayed by a link outage looks fresh.
    private mutating func mergeClientFromPeer(_ client: Client, at now: Instant) {
        guard let share = shares[client.id.address], isClaimed(client.id.address), !isMuted,
            let known = clients[client.id], share.carriers.contains(known.belief), known.belief != client.belief,
            known.hardwareAddress == client.hardwareAddress,
            !rebalancing.hasClientMissedMove(known, by: client, at: now)
        else { return clients.merge(client, at: now) }
        unicastUpdates.enqueue([known], at: now)
    }

    /// Schedules an idle check if the client now uses this node but belongs on another share node.
    private mutating func scheduleIdleCheckIfMisplaced(for id: Client.ID, at now: Instant) {
        guard let share = shares[id.address], let client = clients[id], clients.own.contains(client.belief) else {
            return
        }
        rebalancing.scheduleCheckIfMisplaced(client.hardwareAddress, on: client.belief, in: share, at: now)
    }

    /// Reports this node's idle clients that belong elsewhere, or moves them if it is the owner.
    private mutating func moveOrReportIdleClients(_ senders: [IPAddress: [Sender]], at now: Instant) -> [Directive] {
        guard !isMuted else { return [] }
        var idle: [Client] = []
        for (address, senders) in senders.sorted(by: { $0.key < $1.key }) {
            guard let share = shares[address] else { continue }
            idle += rebalancing.movableIdleHosts(of: address, in: share, clients, senders: senders, at: now)
        }
        let reports = idle.prefix(ShareRebalancer.reportLimit).map { $0.idleReport(at: now) }
        for report in reports { moveIdleClientToPreferredNode(report, at: now) }
        let foreign = reports.filter { !isClaimed($0.id.address) }
        return (foreign.isEmpty ? [] : [.share(foreign)]) + sendDueUnicastUpdates(at: now)
    }

    /// As the owner, moves a host that its share node has reported as idle.
    private mutating func moveIdleClientToPreferredNode(_ report: Client, at now: Instant) {
        guard let share = shares[report.id.address], isClaimed(report.id.address), !isMuted else { return }
        let entries = clients.unexpiredClients(of: report.id.address, at: now).filter {
            $0.hardwareAddress == report.hardwareAddress
        }
        guard let host = entries.lastNotifiedEntry(at: report.hardwareAddress) else { return }
        // The reporter has missed that the host has moved, so its report is void. Publish the host's entry again.
        guard host.belief == report.belief else {
            return clients.recordMACSentToClient(host.id, mac: host.belief, at: now)
        }
        guard let node = rebalancing.targetShareNode(for: host, in: share, at: now) else { return }
        for entry in entries { clients.recordMACSentToClient(entry.id, mac: node, at: now) }
        unicastUpdates.enqueue(entries, at: now)
    }

    /// The clients that have cached the MAC address of a node that does not serve `address`.
    private mutating func clientsWithStaleMAC(for address: IPAddress, at now: Instant) -> [Client] {
        let right = shares[address]?.carriers ?? clients.own
        return clients.unexpiredClients(of: address, at: now).filter { !right.contains($0.belief) }
    }

    /// Queues unicast updates for the clients that an announcement of `address` may miss: in a share, all of them.
    private mutating func queueUnicastUpdates(for address: IPAddress, at now: Instant) {
        unicastUpdates.enqueue(clientsWithStaleMAC(for: address, at: now), at: now)
        if shares[address] != nil {
            unicastUpdates.enqueue(Array(clients.unexpiredClients(of: address, at: now)), isUrgent: false, at: now)
        }
    }

    /// Sends the unicast updates that are due. Each gives one client the MAC address to use.
    private mutating func sendDueUnicastUpdates(at now: Instant) -> [Directive] {
        guard !isMuted else { return [] }
        var directives: [Directive] = []
        while let id = unicastUpdates.popDueClientAndQueueRepeat(at: now) {
            guard let client = clients[id] else { continue }
            let ownMACs = hardwareAddresses.filter { isClaimed(id.address, on: $0.key) }
            let lastNotified = clients.lastNotifiedEntry(of: id.address, at: client.hardwareAddress, now: now)
            let node = shares[id.address]?.currentOrPreferredShareNode(
                for: client.hardwareAddress, lastNotified: lastNotified)
            for (index, own) in ownMACs.sorted(by: { $0.key < $1.key }) {
                let frames = Frame.unicastUpdateFrames(to: client, withMAC: node ?? own)
                directives += frames.map { .send($0.withEthernetSource(own), on: index) }
                clients.recordMACSentToClient(id, mac: node ?? own, at: now)
            }
        }
        return directives + requestWakeUp(at: unicastUpdates.nextDeadline(at: now))
            + requestWakeUp(at: clients.publishDue)
    }

    /// Requests a wake-up at `due`, unless an earlier one is pending.
    private mutating func requestWakeUp(at due: Instant?) -> [Directive] {
        guard let due, due < wakeAt ?? Instant(nanoseconds: .max) else { return [] }
        wakeAt = due
        return [.wake(at: due)]
    }
}
