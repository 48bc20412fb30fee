public import EventLoop
internal import Glibc
public import System
public import Wire

/// Executes an `Announcer`'s directives. It has a packet socket for each interface and address family with a claim, and
/// joins the solicited-node multicast groups of IPv6 addresses.
public final class AnnouncerTransport {
    /// An interface that is up.
    public struct Interface {
        /// Its index.
        public var index: UInt32
        /// Its MAC address.
        public var hardwareAddress: MACAddress
        /// Whether it is wireless. Many such chips pass on only unicast frames, unless the socket requests all frames.
        public var isWireless: Bool

        /// An interface with these properties.
        public init(index: UInt32, hardwareAddress: MACAddress, isWireless: Bool = false) {
            self.index = index
            self.hardwareAddress = hardwareAddress
            self.isWireless = isWireless
        }
    }

    /// Called when the interfaces that cannot send or receive frames change, with their indexes and errors. The
    /// transport tries again by itself with the next frame that it has to send.
    public var onTrouble: ([UInt32: Errno]) -> Void = { _ in }
    /// Called with the clients to publish to the other nodes.
    public var onClients: ([Client]) -> Void = { _ in }
    /// Called with the shared addresses for which `learn(senders:)` is needed.
    public var onSendersWanted: (Set<IPAddress>) -> Void = { _ in }
    /// While this is true, the transport sends nothing and drops incoming requests.
    public var isMuted = false {
        didSet { if isMuted != oldValue { runAnnouncer(on: .muted(isMuted)) } }
    }

    private static let families: [AddressFamily] = [.ipv4, .ipv6]
    /// How long the claims must not have changed before the filters are narrowed to them.
    private static let narrowingDelay = Duration.seconds(1)

    /// Errors that are not reported: the interface is down or gone, or a queue is full for the moment.
    private static let transientErrors: Set<Int32> = [ENETDOWN, ENXIO, ENODEV, EAGAIN, ENOBUFS]

    private let loop: Loop
    private var announcer: Announcer
    private var rng: PRNG
    private var timer: Timer?
    private var idleCheckTimer: Timer?
    /// The wide filters by family, which accept requests for all addresses that may be claimed. Empty until the pools
    /// are known.
    private var filters: [AddressFamily: Filter] = [:]
    /// The interfaces whose filter accepts ARP requests only for their claims, so that other requests do not wake the
    /// process. While claims change, perhaps by the thousand, the wide filter avoids a new filter for each. IPv6 needs
    /// none of this: its requests go to groups that hardly anyone but the owner has joined.
    private var narrowed: Set<UInt32> = []
    private var narrowingTimer: Timer?
    private var hardwareAddresses: [UInt32: MACAddress] = [:]
    private var wireless: Set<UInt32> = []
    private var ports: [PortID: PacketPort] = [:]
    private let groups = MulticastGroups()
    /// The previous process's sockets whose ports are not open yet.
    private var inherited: [PortID: InheritedSocket] = [:]
    /// The previous process's group sockets: closed, and their groups left, once this process has joined them.
    private var inheritedGroups: [InheritedDescriptor] = []
    private var problems: [SocketProblem: Errno] = [:] {
        didSet { if problems != oldValue { onTrouble(problems.byInterface) } }
    }

    /// An announcer without claims that refreshes each address about every `refreshInterval`; zero for never.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    public init(loop: Loop, refreshInterval: Duration) throws(Errno) {
        self.loop = loop
        announcer = Announcer(refreshInterval: refreshInterval)
        var generator = SystemRandomNumberGenerator()
        rng = PRNG(seed: generator.next())
        timer = try loop.timer { [unowned self] in runAnnouncer(on: .timer) }
        narrowingTimer = try loop.timer(slack: Self.narrowingDelay) { [unowned self] in narrowARPFiltersToClaims() }
        idleCheckTimer = try loop.timer(slack: .seconds(1)) { [unowned self] in requestConntrackForIdleCheck() }
    }

    /// See `Announcer.droppedCount`.
    public var droppedCount: UInt64 { announcer.droppedCount }

    /// See `Announcer.conflictCount`.
    public var conflictCount: UInt64 { announcer.conflictCount }
    /// What was counted for each claimed address since it was claimed.
    public var tallies: [IPAddress: Tally] { announcer.tallies }

    /// See `Announcer.hostsPerShareNode(at:)`.
    public var loads: [IPAddress: [MACAddress: Int]] { announcer.hostsPerShareNode(at: loop.now) }
    /// The clients of all addresses, most recently seen first.
    public var clients: [Client] { announcer.clients(at: loop.now) }
    /// The clients of the addresses that this node announces, most recently seen first.
    public var ownClients: [Client] { clients.filter { announcer.isClaimed($0.id.address) } }

    /// See `Announcer.isThisNodeServing(for:at:now:)`.
    public func isShareNode(for host: IPAddress, at address: IPAddress) -> Bool? {
        announcer.isThisNodeServing(for: host, at: address, now: loop.now)
    }

    /// Merges clients from another node or from the previous daemon.
    public func learn(_ clients: [Client]) { runAnnouncer(on: .clients(clients)) }

    /// Sets the addresses of the other nodes, which do not count as clients; replaces the previous ones.
    public func learn(nodes: Set<IPAddress>) { runAnnouncer(on: .nodes(nodes)) }

    /// Passes on all senders that conntrack has now for each of these addresses.
    public func learn(senders: [IPAddress: [Sender]]) { runAnnouncer(on: .senders(senders)) }

    private func requestConntrackForIdleCheck() {
        let addresses = announcer.beginIdleClientCheck(at: loop.now)
        if let due = announcer.idleCheckDue { idleCheckTimer?.arm(at: due) }
        if !addresses.isEmpty { onSendersWanted(addresses) }
    }

    /// Starts to announce `address`, and to reply to requests for it, on the interface with this index.
    public func take(_ address: IPAddress, on index: UInt32) {
        widenARPFilterToPools(on: index)
        runAnnouncer(on: .take(address, on: index))
        openOrCloseSocketAndGroup(for: address, on: index)
    }

    /// Stops announcing `address`, and replying for it, on the interface with this index.
    public func release(_ address: IPAddress, on index: UInt32) {
        widenARPFilterToPools(on: index)
        runAnnouncer(on: .release(address, on: index))
        openOrCloseSocketAndGroup(for: address, on: index)
    }

    /// Distributes the clients of `address` among share nodes; nil stops that.
    public func share(_ address: IPAddress, _ share: Share?) {
        let indexes = [announcer.shares[address], share].compactMap { $0?.interfaceIndex }
        indexes.forEach(widenARPFilterToPools)
        runAnnouncer(on: .carriers(of: address, share))
        for index in indexes { openOrCloseSocketAndGroup(for: address, on: index) }
    }

    /// Starts to reply for a stalled owner's `address`; nil stops that.
    public func proxy(_ address: IPAddress, _ proxy: Proxy?) {
        let indexes = [announcer.proxies[address], proxy].compactMap { $0?.interfaceIndex }
        indexes.forEach(widenARPFilterToPools)
        runAnnouncer(on: .proxy(address, proxy))
        for index in indexes { openOrCloseSocketAndGroup(for: address, on: index) }
    }

    /// Opens or closes the socket, and joins or leaves the group, depending on whether `address` is served here.
    private func openOrCloseSocketAndGroup(for address: IPAddress, on index: UInt32) {
        guard !announcer.isClaimedSharedOrProxied(on: index, for: address) else {
            _ = openPortIfNeeded(index, address.family)
            if case .v6(let address) = address { joinMulticastGroup(for: address, on: index) }
            return
        }
        if case .v6(let address) = address {
            groups.leave(for: address, on: index)
            clearProblem(.group(of: address, interfaceIndex: index))
        }
        if !announcer.listens(on: index, for: address.family) { closePort(index, address.family) }
    }

    private func joinMulticastGroup(for address: IPv6Address, on index: UInt32) {
        guard hardwareAddresses[index] != nil else { return }
        do throws(Errno) {
            try groups.join(for: address, on: index)
            clearProblem(.group(of: address, interfaceIndex: index))
        } catch { problems[.group(of: address, interfaceIndex: index)] = error }
    }

    /// Replies to the requests that are queued in the sockets, up to a few hundred for each.
    public func replyToQueuedRequests() {
        for (_, port) in ports.sorted(by: { $0.key < $1.key }) { port.receiveQueuedFrames() }
    }

    /// Announces all claims anew.
    public func announceAll() { runAnnouncer(on: .announceAll) }

    /// Announces a claimed address once, immediately.
    public func defend(_ address: IPAddress, on index: UInt32) { runAnnouncer(on: .defend(address, on: index)) }

    /// Sets the interfaces that are up; replaces the previous ones. When one comes back, its claims are announced anew.
    public func update(interfaces: [Interface]) {
        let current = Dictionary(interfaces.map { ($0.index, $0.hardwareAddress) }) { $1 }
        let radios = Set(interfaces.filter(\.isWireless).map(\.index))
        // The mode of their sockets has changed; they are opened again below.
        for index in radios.symmetricDifference(wireless) { Self.families.forEach { closePort(index, $0) } }
        wireless = radios
        let gone = hardwareAddresses.keys.filter { current[$0] == nil }.sorted()
        hardwareAddresses = current
        for index in gone {
            for family in Self.families { closePort(index, family) }
            groups.leaveAll(on: index)
            problems = problems.filter { $0.key.interfaceIndex != index }
            runAnnouncer(on: .interface(index, nil))
        }
        for (index, address) in current.sorted(by: { $0.key < $1.key }) {
            runAnnouncer(on: .interface(index, address))
            for family in Self.families { _ = openPortIfNeeded(index, family) }
            for case .v6(let address) in announcer.addresses(on: index) { joinMulticastGroup(for: address, on: index) }
        }
        // A socket that is still unused belongs to an interface that is down, gone or without claims; its requests
        // would be answered too late.
        inherited = [:]
        inheritedGroups = []
    }

    /// Sets the ranges whose requests are received; replaces the previous ones. None are before the first call.
    public func listen(for ranges: [AddressRange]) {
        let wanted: [AddressFamily: Filter] = [.ipv4: Filter(for: ranges), .ipv6: .solicitations(for: ranges)]
        guard wanted != filters else { return }
        filters = wanted
        narrowed = []
        for id in ports.keys.sorted() { setFilter(filterForAllPools(of: id.family), of: id) }
        narrowingTimer?.arm(at: loop.now.advanced(by: Self.narrowingDelay))
    }

    private func widenARPFilterToPools(on index: UInt32) {
        if narrowed.remove(index) != nil {
            setFilter(filterForAllPools(of: .ipv4), of: PortID(interfaceIndex: index, family: .ipv4))
        }
        narrowingTimer?.arm(at: loop.now.advanced(by: Self.narrowingDelay))
    }

    private func narrowARPFiltersToClaims() {
        for id in ports.keys.sorted() where id.family == .ipv4 && narrowed.insert(id.interfaceIndex).inserted {
            let claims = announcer.addresses(on: id.interfaceIndex)
            setFilter(Filter(for: claims.compactMap { AddressRange($0, $0) }), of: id)
        }
    }

    private func setFilter(_ filter: Filter, of id: PortID) {
        do throws(Errno) {
            try ports[id]?.setFilter(filter)
        } catch {
            recordPortError(error, id)
        }
    }

    private func filterForAllPools(of family: AddressFamily) -> Filter {
        switch family {
        case .ipv4: filters[family] ?? Filter(for: [])
        case .ipv6: filters[family] ?? .solicitations(for: [])
        }
    }

    // MARK: Across a restart

    /// The names under which the service manager keeps the sockets: such as `arp-2` for an interface's, and `mld-0` for
    /// a group's.
    private static let storedPrefixes: [(family: AddressFamily, prefix: String)] = [(.ipv4, "arp-"), (.ipv6, "ndp-")]
    private static let storedGroupPrefix = "mld-"

    /// Stores the sockets with the service manager. Requests queue in them until the next process is up.
    public func storeSocketsForRestart() {
        for (id, port) in ports.sorted(by: { $0.key < $1.key }) {
            guard let prefix = Self.storedPrefixes.first(where: { $0.family == id.family })?.prefix else { continue }
            ServiceManager.store(port.descriptor, name: "\(prefix)\(id.interfaceIndex)")
        }
        for (number, descriptor) in groups.descriptors.enumerated() {
            ServiceManager.store(descriptor, name: "\(Self.storedGroupPrefix)\(number)")
        }
    }

    /// Takes over a socket that the previous process left with the service manager, if it is an announcer's. It is read
    /// once its interface is known and has a claim.
    public func adopt(_ descriptor: consuming FileDescriptor, storedAs name: String) {
        ServiceManager.unstore(name: name)
        guard !name.hasPrefix(Self.storedGroupPrefix) else {
            inheritedGroups.append(InheritedDescriptor(descriptor))
            return
        }
        guard let (family, prefix) = Self.storedPrefixes.first(where: { name.hasPrefix($0.prefix) }),
            let index = UInt32(name.dropFirst(prefix.count))
        else { return }
        let id = PortID(interfaceIndex: index, family: family)
        do throws(Errno) {
            inherited[id] = InheritedSocket(
                try PacketSocket(adopting: descriptor, etherType: family.etherType, interfaceIndex: index))
        } catch { recordPortError(error, id) }
    }

    private func openSocketPromiscuousIfWiFi(_ id: PortID) throws(Errno) -> PacketSocket {
        let socket = try inheritOrOpenSocket(id)
        guard wireless.contains(id.interfaceIndex) else { return socket }
        do throws(Errno) {
            try socket.takeEverything(on: id.interfaceIndex)
        } catch {
            // Not fatal: some chips receive enough without it.
            recordPortError(error, id)
        }
        return socket
    }

    private func inheritOrOpenSocket(_ id: PortID) throws(Errno) -> PacketSocket {
        guard let socket = inherited.removeValue(forKey: id)?.popSocket() else {
            return try PacketSocket(
                etherType: id.family.etherType, interfaceIndex: id.interfaceIndex,
                filter: filterForAllPools(of: id.family).instructions)
        }
        if let filter = filters[id.family] { try socket.setFilter(filter.instructions) }
        return socket
    }

    private func runAnnouncer(on event: Announcer.Event) {
        let previousDue = announcer.idleCheckDue
        defer { if let due = announcer.idleCheckDue, due != previousDue { idleCheckTimer?.arm(at: due) } }
        for directive in announcer.handle(event, at: loop.now, using: &rng) {
            switch directive {
            case .send(let frame, on: let index): send(frame, on: index)
            case .wake(at: let instant): timer?.arm(at: instant)
            case .share(let clients): onClients(clients)
            }
        }
    }

    private func send(_ frame: Frame, on index: UInt32) {
        guard !isMuted, let port = openPortIfNeeded(index, frame.family) else { return }
        let id = PortID(interfaceIndex: index, family: frame.family)
        do throws(Errno) {
            try port.send(frame)
            clearProblem(.port(id))
        } catch { recordPortError(error, id) }
    }

    /// The interface's port for this family, opened if necessary; nil if it has no claim or cannot be opened.
    private func openPortIfNeeded(_ index: UInt32, _ family: AddressFamily) -> PacketPort? {
        let id = PortID(interfaceIndex: index, family: family)
        if let port = ports[id] { return port }
        guard hardwareAddresses[index] != nil, announcer.listens(on: index, for: family) else { return nil }
        do throws(Errno) {
            let port = try PacketPort(
                loop, index: index, socket: try openSocketPromiscuousIfWiFi(id),
                handler: { [unowned self] frame in runAnnouncer(on: .received(frame, on: index)) },
                onError: { [unowned self] error in recordPortError(error, id) })
            ports[id] = port
            narrowingTimer?.arm(at: loop.now.advanced(by: Self.narrowingDelay))
            return port
        } catch {
            recordPortError(error, id)
            return nil
        }
    }

    private func closePort(_ index: UInt32, _ family: AddressFamily) {
        let id = PortID(interfaceIndex: index, family: family)
        ports[id] = nil
        if family == .ipv4 { narrowed.remove(index) }
        clearProblem(.port(id))
    }

    private func recordPortError(_ error: Errno, _ id: PortID) {
        if !Self.transientErrors.contains(error.code) { problems[.port(id)] = error }
    }

    private func clearProblem(_ problem: SocketProblem) {
        if !problems.isEmpty { problems[problem] = nil }
    }
}

extension Frame {
    fileprivate var family: AddressFamily {
        switch self {
        case .arp: .ipv4
        case .ndp: .ipv6
        }
    }
}
