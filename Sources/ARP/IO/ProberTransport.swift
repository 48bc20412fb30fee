public import EventLoop
public import System
public import Wire

/// Executes a `Prober`'s directives. It has a packet socket for each interface and address family, open while addresses
/// are watched or replies are awaited.
public final class ProberTransport {
    /// The indexes of the interfaces on which every host with an address in the ranges is reported, probed or not.
    public var watched: Set<UInt32> = [] {
        didSet { if watched != oldValue { setWatchedRangesAndOpenPorts() } }
    }

    private let loop: Loop
    private let onReports: ([Prober.Report]) -> Void
    private var prober = Prober()
    private var rng: PRNG
    private var timer: Timer?
    /// Closes unused ports later: a report may come from a port that is still handling a frame.
    private var cleaner: Deferred?
    private var ranges: [AddressRange] = []
    private var interfaces: [UInt32: MACAddress] = [:]
    private var ports: [PortID: PacketPort] = [:]
    /// The interfaces that receive the probes of other hosts, which matter only while this node probes too.
    private var probing: Set<UInt32> = []
    /// The previous process's sockets whose ports are not open yet.
    private var inherited: [PortID: InheritedSocket] = [:]

    /// A prober without probes; their results go to `onReports`, all of one instant at once.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop cannot add a timer.
    public init(loop: Loop, onReports: @escaping ([Prober.Report]) -> Void) throws(Errno) {
        self.loop = loop
        self.onReports = onReports
        rng = PRNG(seed: try Random.seed())
        timer = try loop.timer { [unowned self] in runProber(on: .timer) }
        cleaner = try loop.deferred { [unowned self] in closeUnusedPorts() }
    }

    /// Sets the MAC addresses of the interfaces that frames can be sent on; replaces the previous ones.
    public func update(interfaces fresh: [UInt32: MACAddress]) {
        interfaces = fresh
        runProber(on: .interfaces(fresh))
        for id in ports.keys where fresh[id.interfaceIndex] == nil { ports[id] = nil }
        setWatchedRangesAndOpenPorts()
    }

    /// Sets the ranges that contain all probed and watched addresses.
    public func listen(for ranges: [AddressRange]) {
        guard ranges != self.ranges else { return }
        self.ranges = ranges
        ports.keys.forEach(reinstallFilterOrClosePort)
        setWatchedRangesAndOpenPorts()
    }

    private func reinstallFilterOrClosePort(_ id: PortID) {
        if let port = ports[id], (try? port.setFilter(conflictFilter(for: id))) == nil { ports[id] = nil }
    }

    /// Probes for an address in the ranges.
    public func probe(_ probe: ScopedAddress) { runProber(on: .probe(probe)) }

    // MARK: Across a restart

    /// The service manager keeps an interface's socket under one of these prefixes and the index, such as
    /// `watch-arp-2`.
    private static let storedPrefixes: [AddressFamily: String] = [.ipv4: "watch-arp-", .ipv6: "watch-ndp-"]

    /// Whether a socket that the service manager keeps under this name is a prober's.
    public static func isStored(as name: String) -> Bool { storedPrefixes.values.contains { name.hasPrefix($0) } }

    /// Stores the sockets with the service manager. The kernel takes some 20 ms to close one for good, and the next
    /// process would have to wait for that.
    public func storeSocketsForRestart() {
        for (id, port) in ports {
            guard let prefix = Self.storedPrefixes[id.family] else { continue }
            ServiceManager.store(port.descriptor, name: "\(prefix)\(id.interfaceIndex)")
        }
    }

    /// Takes over a socket that the previous process left with the service manager.
    public func adopt(_ descriptor: consuming FileDescriptor, storedAs name: String) {
        ServiceManager.unstore(name: name)
        guard let (family, prefix) = Self.storedPrefixes.first(where: { name.hasPrefix($0.value) }),
            let index = UInt32(name.dropFirst(prefix.count)),
            let socket = try? PacketSocket(adopting: descriptor, etherType: family.etherType, interfaceIndex: index)
        else { return }
        inherited[PortID(interfaceIndex: index, family: family)] = InheritedSocket(socket)
    }

    // MARK: Executing directives

    private func setWatchedRangesAndOpenPorts() {
        runProber(on: .watch(watched.isEmpty ? [] : ranges))
        cleaner?.schedule()
        for index in watched where interfaces[index] != nil {
            for family in Set(ranges.map(\.family)) {
                // An error is ignored: the next change tries again, and a probe that needs the port reports its own
                // failure.
                _ = try? openPortIfNeeded(PortID(interfaceIndex: index, family: family))
            }
        }
    }

    private func runProber(on event: Prober.Event) {
        var reports: [Prober.Report] = []
        for directive in prober.handle(event, at: loop.now, using: &rng) {
            switch directive {
            case .send(let frame, for: let probe): send(frame, for: probe)
            case .wake(at: let instant): timer?.arm(at: instant)
            case .report(let report): reports.append(report)
            }
        }
        guard !reports.isEmpty else { return }
        onReports(reports)
        cleaner?.schedule()
    }

    private func send(_ frame: Frame, for probe: ScopedAddress) {
        setFilterAcceptsProbes(prober.isProbing(on: probe.interfaceIndex), on: probe.interfaceIndex)
        do throws(Errno) {
            try openPortIfNeeded(PortID(interfaceIndex: probe.interfaceIndex, family: probe.address.family)).send(frame)
        } catch { runProber(on: .unsent(probe)) }
    }

    private func setFilterAcceptsProbes(_ isProbing: Bool, on index: UInt32) {
        guard isProbing != probing.contains(index) else { return }
        if isProbing { probing.insert(index) } else { probing.remove(index) }
        for id in ports.keys where id.interfaceIndex == index { reinstallFilterOrClosePort(id) }
    }

    private func conflictFilter(for id: PortID) -> Filter {
        .conflictDetection(of: id.family, in: ranges, includingProbes: probing.contains(id.interfaceIndex))
    }

    private func openPortIfNeeded(_ id: PortID) throws(Errno) -> PacketPort {
        if let port = ports[id] { return port }
        let port = try PacketPort(
            loop, index: id.interfaceIndex, socket: try inheritOrOpenSocket(id),
            handler: { [unowned self] frame in runProber(on: .received(frame, on: id.interfaceIndex)) },
            // A receive error counts as no reply.
            onError: { _ in })
        ports[id] = port
        return port
    }

    private func inheritOrOpenSocket(_ id: PortID) throws(Errno) -> PacketSocket {
        let program = conflictFilter(for: id).instructions
        guard let socket = inherited.removeValue(forKey: id)?.popSocket() else {
            return try PacketSocket(etherType: id.family.etherType, interfaceIndex: id.interfaceIndex, filter: program)
        }
        try socket.setFilter(program)
        return socket
    }

    private func closeUnusedPorts() {
        for index in probing where !prober.isProbing(on: index) { setFilterAcceptsProbes(false, on: index) }
        for id in ports.keys where !watched.contains(id.interfaceIndex) && !probing.contains(id.interfaceIndex) {
            ports[id] = nil
        }
    }
}
