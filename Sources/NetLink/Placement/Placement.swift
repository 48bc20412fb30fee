public import Wire

/// Puts the addresses that this node announces on its own interfaces, so that its kernel accepts packets to them
/// without kube-proxy.
///
/// Each address is valid for a few seconds, and is renewed while the daemon lives: the addresses of a dead daemon go
/// away by themselves. The kernel answers ARP for every address that it has, so an address is removed once the node
/// does not reply for it.
public struct Placement: Sendable {
    /// How long an address stays on its interface unless it is renewed, in seconds.
    public static let lifetimeSeconds: UInt32 = 6
    /// How often an address is renewed.
    static let renewalInterval = Duration.seconds(2)
    /// How long before its time an address may be renewed together with others.
    static let renewalSlack = Duration.milliseconds(500)
    /// How many renewals follow one another without a pause.
    static let batchLimit = 64
    /// How long to pause after `batchLimit` renewals.
    static let batchPause = Duration.milliseconds(10)
    /// The loopback interface's index in every network namespace.
    static let loopbackIndex: UInt32 = 1
    /// How long to wait before another attempt to get lbd's interface.
    static let deviceRetry = Duration.seconds(10)

    /// The numbers of errors that matter here (errno(3)).
    private enum Code {
        static let noDevice: Int32 = 19
        static let exists: Int32 = 17
    }

    /// An address that should be on an interface.
    private struct Entry {
        /// Whether the address is there.
        var isHeld: Bool
        /// When to renew it, or to try again.
        var dueAt: Instant
    }

    private let mode: Mode
    /// The addresses that go on the interface on which the node announces them, whatever the mode; those of IPv6 go
    /// on the loopback interface.
    private let hostAddresses: Set<IPAddress>
    /// The interfaces that each address is answered on.
    private var claims: [IPAddress: Set<UInt32>] = [:]
    private var entries: [ScopedAddress: Entry] = [:]
    private var failures: [ScopedAddress: Int32] = [:]
    private var names: [UInt32: String] = [:]
    /// The IPv4 addresses on the interfaces that lbd did not place; nil before they are known.
    private var own: [UInt32: [Prefix]]?
    private var device: UInt32?
    private var deviceProblem: Problem?
    /// When to look for lbd's interface again.
    private var lookAt: Instant?
    private var hasLooked = false
    private var isSilent = false
    private var isOver = false
    private var wakeAt: Instant?
    /// Whether the shell has yet to be told of `wakeAt`.
    private var isWakeNew = false
    private var reported: Problem?

    /// A placement that has placed nothing. `hostAddresses` go on the interface on which the node announces them,
    /// whatever the mode.
    public init(_ mode: Mode, hostAddresses: Set<IPAddress> = []) {
        self.mode = mode
        self.hostAddresses = hostAddresses
    }

    /// The addresses that are on their interfaces, ascending.
    public var held: [IPAddress] { Set(entries.filter(\.value.isHeld).keys.map(\.address)).sorted() }

    /// Handles an event and returns what to do about it, in order.
    public mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        guard !isOver else { return [] }
        var directives: [Directive] = []
        switch event {
        case .started:
            directives = [.look]
        case .found(let found, let held):
            directives = adopt(found, held, at: now)
        case .interfaces(let interfaces):
            directives = updateInterfaces(interfaces, at: now)
        case .take(let address, on: let index):
            guard mode != .none || hostAddresses.contains(address) else { break }
            claims[address, default: []].insert(index)
            directives = place(address, at: now)
        case .release(let address, on: let index):
            claims[address]?.remove(index)
            if claims[address]?.isEmpty == true { claims[address] = nil }
            directives = place(address, at: now)
        case .answer(let isOn):
            isSilent = !isOn
            directives = reconcileAll(at: now)
        case .answered(let request, let code):
            directives = conclude(code, of: request, at: now)
        case .timer:
            wakeAt = nil
            directives = renew(at: now)
        case .keep:
            // Renewed now, so that the next daemon has the whole lifetime to take over.
            isOver = true
            return entries.filter(\.value.isHeld).keys.sorted().map { hold($0, isNew: false) }
        case .end:
            isOver = true
            let removal = device.map { [Directive.ask(.removeDevice($0))] } ?? []
            return entries.filter(\.value.isHeld).keys.sorted().map { .ask(.drop($0)) } + removal
        }
        // The notices go first, because carrying out the rest may cause newer ones.
        return notices() + directives
    }

    // MARK: Placing

    /// The interfaces that should have `address`.
    private func places(of address: IPAddress) -> Set<ScopedAddress> {
        guard !isSilent, let interfaces = claims[address] else { return [] }
        // Programs take the first address of an interface for the host's own, and the newest IPv6 address comes first.
        if hostAddresses.contains(address), address.family == .ipv6 {
            return [ScopedAddress(address, on: Self.loopbackIndex)]
        }
        switch hostAddresses.contains(address) ? .interface : mode {
        case .none: return []
        case .interface: return Set(interfaces.map { ScopedAddress(address, on: $0) })
        case .dummy: return Set(device.map { [ScopedAddress(address, on: $0)] } ?? [])
        }
    }

    /// Puts `address` on the interfaces that should have it, and removes it from the others.
    private mutating func place(_ address: IPAddress, at now: Instant) -> [Directive] {
        guard hasLooked, own != nil else { return [] }
        let wanted = places(of: address)
        let known = Set([Self.loopbackIndex] + (device.map { [$0] } ?? [])).union(names.keys)
        let current = known.map { ScopedAddress(address, on: $0) }.filter { entries[$0] != nil }
        return replace(current, by: wanted, at: now)
    }

    /// Does the same for all addresses.
    private mutating func reconcileAll(at now: Instant) -> [Directive] {
        guard hasLooked else { return [] }
        // All claims that go on after a restart have been taken by now, so the other addresses can go. New ones wait
        // until the interfaces are known.
        let wanted = claims.keys.reduce(into: Set<ScopedAddress>()) { $0.formUnion(places(of: $1)) }
        return replace(Array(entries.keys), by: own == nil ? wanted.intersection(entries.keys) : wanted, at: now)
    }

    private mutating func replace(
        _ current: [ScopedAddress], by wanted: Set<ScopedAddress>, at now: Instant
    ) -> [Directive] {
        let dropped = current.filter { !wanted.contains($0) }.sorted()
        let added = wanted.filter { entries[$0] == nil }.sorted()
        return dropped.flatMap { drop($0) } + added.flatMap { add($0, at: now) }
    }

    private mutating func drop(_ holding: ScopedAddress) -> [Directive] {
        failures[holding] = nil
        guard let entry = entries.removeValue(forKey: holding), entry.isHeld else { return [] }
        return [.ask(.drop(holding))]
    }

    private mutating func add(_ holding: ScopedAddress, at now: Instant) -> [Directive] {
        let dueAt = now.advanced(by: Self.renewalInterval)
        entries[holding] = Entry(isHeld: false, dueAt: dueAt)
        wake(at: dueAt)
        return [hold(holding, isNew: true)]
    }

    /// The kernel sends from the first address on an interface whose scope reaches the destination, preferred or not.
    /// Programs that look for the node's own address take the first one too. With the scope `universe` a new address
    /// comes last. With `host` it would come before all of those, but the kernel does not send to other hosts from it:
    /// that is right where there is no other address.
    private func hold(_ holding: ScopedAddress, isNew: Bool) -> Directive {
        let isAlone = own?[holding.interfaceIndex]?.isEmpty ?? true
        return .ask(
            .hold(holding, scope: holding.interfaceIndex == device || isAlone ? .host : .universe, isNew: isNew))
    }

    // MARK: What the kernel says

    private mutating func adopt(_ found: Device, _ held: Set<ScopedAddress>, at now: Instant) -> [Directive] {
        hasLooked = true
        lookAt = nil
        for holding in held.union(entries.keys) where entries[holding]?.isHeld != held.contains(holding) {
            entries[holding] = Entry(isHeld: held.contains(holding), dueAt: now)
        }
        var directives: [Directive] = []
        switch (mode, found) {
        case (.dummy, .ours(let index)):
            (device, deviceProblem) = (index, nil)
        case (.dummy, .missing):
            device = nil
            directives = [.ask(.makeDevice)]
        case (.dummy, .foreign):
            (device, deviceProblem) = (nil, .foreignDevice)
            scheduleDeviceRetry(at: now)
        case (_, .ours(let index)):
            directives = [.ask(.removeDevice(index))]
        default:
            break
        }
        directives += reconcileAll(at: now)
        if !entries.isEmpty { wake(at: now) }
        return directives
    }

    private mutating func scheduleDeviceRetry(at now: Instant) {
        let next = now.advanced(by: Self.deviceRetry)
        lookAt = next
        wake(at: next)
    }

    private mutating func updateInterfaces(_ interfaces: [Interface], at now: Instant) -> [Directive] {
        names = Dictionary(interfaces.map { ($0.index, $0.name) }) { $1 }
        let fresh = Dictionary(
            interfaces.map { ($0.index, $0.addresses.filter { $0.address.family == .ipv4 }) }
        ) { $1 }
        guard let before = own else {
            own = fresh
            return reconcileAll(at: now)
        }
        guard fresh != before else { return [] }
        own = fresh
        // The node's own addresses there have changed: the placed ones must come last again.
        let moved = entries.filter { $0.value.isHeld && $0.key.interfaceIndex != device }.keys.filter { holding in
            holding.address.family == .ipv4 && before[holding.interfaceIndex] != fresh[holding.interfaceIndex]
        }
        return moved.sorted().flatMap { drop($0) + add($0, at: now) }
    }

    private mutating func conclude(_ code: Int32, of request: Request, at now: Instant) -> [Directive] {
        switch request {
        case .hold(let holding, _, _):
            guard entries[holding] != nil else { return [] }
            let isHeld = code == 0
            entries[holding] = Entry(isHeld: isHeld, dueAt: now.advanced(by: Self.renewalInterval))
            // ENODEV is no failure to report: the claims on an interface that is gone end soon.
            failures[holding] = isHeld || code == Code.noDevice ? nil : code
            guard code == Code.noDevice, holding.interfaceIndex == device, lookAt == nil else { return [] }
            // lbd's interface has been removed.
            lookAt = now
            wake(at: now)
            return []
        case .makeDevice:
            deviceProblem = code == 0 ? nil : .noDevice(code: code)
            if code == 0 { return [.look] }
            scheduleDeviceRetry(at: now)
            return []
        case .drop, .removeDevice:
            // An error is ignored: nothing needs to be removed that is not there.
            return []
        }
    }

    // MARK: What is due

    private mutating func renew(at now: Instant) -> [Directive] {
        if let lookAt, lookAt <= now {
            self.lookAt = nil
            wakeForEntries(at: now)
            return [.look]
        }
        let limit = now.advanced(by: Self.renewalSlack)
        let due = entries.filter { $0.value.dueAt <= limit }.keys.sorted()
        let batch = due.prefix(Self.batchLimit)
        let requests = batch.map { hold($0, isNew: entries[$0]?.isHeld != true) }
        for holding in batch { entries[holding]?.dueAt = now.advanced(by: Self.renewalInterval) }
        if due.count > batch.count { wake(at: now.advanced(by: Self.batchPause)) } else { wakeForEntries(at: now) }
        return requests
    }

    private mutating func wakeForEntries(at now: Instant) {
        let next = (entries.values.map(\.dueAt) + (lookAt.map { [$0] } ?? [])).min()
        if let next { wake(at: max(next, now)) }
    }

    private mutating func wake(at instant: Instant) {
        if let wakeAt, wakeAt <= instant { return }
        wakeAt = instant
        isWakeNew = true
    }

    /// What the shell does not know yet: a new problem, and the next wake-up.
    private mutating func notices() -> [Directive] {
        defer { isWakeNew = false }
        return report() + (isWakeNew ? wakeAt.map { [.wake(at: $0)] } ?? [] : [])
    }

    private mutating func report() -> [Directive] {
        let problem =
            deviceProblem
            ?? failures.min { $0.key < $1.key }.map { holding, code in
                let name = names[holding.interfaceIndex] ?? Message.deviceName
                return code == Code.exists
                    ? .isBorne(holding.address, on: name) : .refused(holding.address, on: name, code: code)
            }
        guard problem != reported else { return [] }
        reported = problem
        return [.report(problem)]
    }
}
