public import Wire

/// Where a node asks for addresses: the interface by which it is in the network of the nodes.
public struct Place: Hashable, Sendable {
    /// The interface's index.
    public var interfaceIndex: UInt32
    /// Its MAC address.
    public var hardwareAddress: MACAddress
    /// The node's own addresses there.
    public var addresses: Set<IPv4Address>
    /// Whether questions may be put in the node's name too. Not once a server has heard one in a client's own, or has
    /// shown that it goes by the MAC address alone.
    var lendsName = true

    /// A place.
    public init(interfaceIndex: UInt32, hardwareAddress: MACAddress, addresses: Set<IPv4Address> = []) {
        self.interfaceIndex = interfaceIndex
        self.hardwareAddress = hardwareAddress
        self.addresses = addresses
    }
}

/// Gets and keeps leases in the names of many clients (RFC 2131).
public struct Client: Sendable {
    /// The most leases at a time: more than a home's network has room for.
    public static let leaseLimit = 1_024
    /// How long the first question for a lease waits after that for the one before it, so that many leases make no
    /// burst.
    public static let interval = Duration.milliseconds(20)
    /// For how long after an offer a server counts as busy, not as silent. dnsmasq serves one client after another, and
    /// pings each new address for 3 s.
    private static let busyTime = Duration.seconds(10)

    /// What happens.
    public enum Event: Hashable, Sendable {
        /// Ask here from now on; nil: there is no network at present. After a change of the interface, all leases are
        /// verified.
        case use(Place?)
        /// Get a lease and keep it; of this address if the server agrees. Once for each identity.
        case lease(Identity, of: IPv4Address?)
        /// The server may have lost this lease: ask it soon.
        case verify(Identity)
        /// Another host has the address of this lease.
        case decline(Identity)
        /// Give the lease back.
        case release(Identity)
        /// Ask for this lease no more. It stays with the server.
        case forget(Identity)
        /// Ask for nothing more. The leases stay with the server, for another node to go on.
        case forgetAll
        /// A whole Ethernet frame came in on the interface with this index.
        case received(ArraySlice<UInt8>, on: UInt32)
        /// A datagram came to the port by which `Directive.ask` asks.
        case nameAnswer(ArraySlice<UInt8>)
        /// The instant of the last `Directive.wake` has come. Harmless at any other time.
        case timer
    }

    /// What a client asks its shell to do, in this order.
    public enum Directive: Hashable, Sendable {
        /// Send the frame on the interface with this index.
        case send(Frame, on: UInt32)
        /// Send the query to this server's UDP port 53.
        case ask(NameQuery, of: IPv4Address)
        /// Send `Event.timer` at this instant. Replaces the instant asked for before.
        case wake(at: Instant)
        /// Tell this.
        case report(Report)
    }

    /// What became of a lease.
    public enum Report: Hashable, Sendable {
        /// A server has given or renewed an address. `isInOwnName` is false if it was asked for in the node's name,
        /// since there was no answer otherwise.
        case granted(Identity, IPv4Address, until: Instant, isInOwnName: Bool)
        /// A server has refused the address that the client has. The client asks for one anew, and may get the same.
        case refused(Identity)
        /// No server offers an address. The client goes on asking.
        case unanswered(Identity)
        /// Another device has the name. The client asks for this lease no more.
        case nameTaken(Identity)
    }

    private var place: Place?
    private var leases: [MACAddress: Lease] = [:]
    private var nextStartAt = Instant.zero
    private var wakeAt: Instant?
    private var serverBusyUntil: Instant = .zero

    /// A client without leases.
    public init() {}

    /// Whether no answer is awaited.
    public var isIdle: Bool { leases.values.allSatisfy(\.isBound) }

    /// Handles an event and returns what to do about it, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .use(let place):
            if place != nil, place?.interfaceIndex != self.place?.interfaceIndex {
                for key in leases.keys.sorted() { verify(key, at: now) }
            }
            self.place = place
        case .lease(let identity, let address):
            guard leases[identity.hardwareAddress]?.isReleased ?? (leases.count < Self.leaseLimit) else { break }
            let start = reserveStartTime(at: now)
            leases[identity.hardwareAddress] = Lease(identity, of: address, at: start)
        case .verify(let identity):
            verify(identity.hardwareAddress, at: now)
        case .decline(let identity):
            guard let place, let frame = leases[identity.hardwareAddress]?.decline(at: now, on: place, using: &rng)
            else { break }
            directives.append(.send(frame, on: place.interfaceIndex))
        case .release(let identity):
            guard let frame = leases[identity.hardwareAddress]?.release(from: place), let place else { break }
            directives.append(.send(frame, on: place.interfaceIndex))
        case .forget(let identity):
            leases[identity.hardwareAddress] = nil
        case .forgetAll:
            leases = [:]
        case .received(let bytes, on: let index):
            receive(bytes, on: index, at: now, using: &rng, &directives)
        case .nameAnswer(let bytes):
            for key in leases.keys.sorted() where leases[key]?.receive(nameAnswer: bytes, at: now) == true {
                if let lease = leases.removeValue(forKey: key) {
                    directives.append(.report(.nameTaken(lease.identity)))
                }
            }
        case .timer:
            wakeAt = nil
        }
        act(at: now, using: &rng, &directives)
        return directives
    }

    /// The next free time for a first question.
    private mutating func reserveStartTime(at now: Instant) -> Instant {
        let start = max(now, nextStartAt)
        nextStartAt = start.advanced(by: Self.interval)
        return start
    }

    private mutating func verify(_ key: MACAddress, at now: Instant) {
        guard leases[key]?.isToVerify == false else { return }
        let start = reserveStartTime(at: now)
        leases[key]?.verify(at: start)
    }

    private mutating func receive(
        _ bytes: ArraySlice<UInt8>, on index: UInt32, at now: Instant, using rng: inout PRNG,
        _ directives: inout [Directive]
    ) {
        guard var place, place.interfaceIndex == index, let frame = try? Frame(bytes),
            frame.sourcePort == Frame.serverPort, frame.message.operation == .reply,
            let key = leases.first(where: { $0.value.concerns(frame.message, at: place) })?.key
        else { return }
        if frame.message.kind == .offer { serverBusyUntil = now.advanced(by: Self.busyTime) }
        // A server that goes by the MAC address alone gives one address to all who ask in the node's name.
        place.addresses.formUnion(leases.filter { $0.key != key }.values.compactMap(\.given))
        let isInNodesName = frame.message.clientHardwareAddress == place.hardwareAddress
        if !isInNodesName || place.addresses.contains(frame.message.yourAddress) {
            self.place?.lendsName = false
            place.lendsName = false
        }
        leases[key]?.receive(frame, at: now, on: place, using: &rng, &directives)
    }

    private mutating func act(at now: Instant, using rng: inout PRNG, _ directives: inout [Directive]) {
        if let place {
            for key in leases.filter({ $0.value.dueAt <= now }).keys.sorted() {
                leases[key]?.act(at: now, on: place, isServerBusy: now < serverBusyUntil, using: &rng, &directives)
            }
        }
        for key in leases.filter(\.value.isOver).keys { leases[key] = nil }
        guard place != nil, let next = leases.values.map(\.dueAt).min(), next != wakeAt else { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }
}
