public import Wire

/// Finds out which addresses the DHCP servers of some networks would hand out. A few made-up clients ask for an address
/// (DHCPDISCOVER, RFC 2131 section 4.4.1), and take none. Servers forget their offers within minutes.
///
/// Several clients ask on each interface, each with its own MAC address, so that the offers show something of the
/// range. A client does not wait for the answer to the one before it, since a server may take its time with each: it
/// first checks whether an address is in use.
public struct Survey: Sendable {
    /// How many clients ask on each interface.
    public static let clientCount = 3
    /// How long from the question of one client to that of the next.
    public static let interval = Duration.milliseconds(200)
    /// How long the first offer on an interface is awaited, counted from the first question. Servers check for three
    /// seconds whether an address is in use.
    public static let patience = Duration.milliseconds(4_500)
    /// The same where silence would be reported as an error. dnsmasq does those checks one after the other, up to six
    /// in a row, so other clients' requests can delay ours.
    public static let longPatience = Duration.seconds(20)
    /// How long offers are awaited on an interface that has one, counted from the first question.
    public static let limit = Duration.milliseconds(7_500)
    /// How long other offers are awaited once every client on an interface has one: there may be a second server.
    public static let settlingTime = Duration.seconds(1)
    /// The most interfaces on which questions are sent.
    public static let interfaceLimit = 16
    /// The most offers that are kept.
    public static let offerLimit = 64

    /// What happens to a survey.
    public enum Event: Hashable, Sendable {
        /// Ask on these interfaces, by index, each with its MAC address. Once for each survey.
        case start([UInt32: MACAddress])
        /// The frame of the last `Directive.send` on this interface could not be sent.
        case unsent(on: UInt32)
        /// A whole Ethernet frame came in on the interface with this index.
        case received(ArraySlice<UInt8>, on: UInt32)
        /// The instant of the last `Directive.wake` has come. Harmless at any other time.
        case timer
    }

    /// What a survey asks its shell to do. Directives must be carried out in order.
    public enum Directive: Hashable, Sendable {
        /// Send the frame on the interface with this index.
        case send(Frame, on: UInt32)
        /// Send `Event.timer` at this instant. Replaces the instant asked for before.
        case wake(at: Instant)
        /// The survey is over. It has the offers, ascending, and the interfaces on which no question could be sent,
        /// ascending.
        case ended(offers: [Offer], unasked: [UInt32])
    }

    /// A made-up client.
    private struct Client: Hashable {
        var interfaceIndex: UInt32
        var transactionID: UInt32
        var hardwareAddress: MACAddress
        var hasOffer = false

        /// Its DHCPDISCOVER.
        var discover: Message {
            var identifier = ByteWriter(capacity: 7)
            // Hardware type Ethernet, and the address.
            identifier.write(UInt8(1))
            identifier.write(hardwareAddress)
            let wanted: [Option.Code] = [.subnetMask, .router]
            return Message(
                operation: .request, transactionID: transactionID, isBroadcast: true,
                clientHardwareAddress: hardwareAddress,
                options: [
                    Option(.messageType, [Message.Kind.discover.rawValue]),
                    Option(.clientIdentifier, identifier.bytes),
                    Option(.parameterRequestList, wanted.map(\.rawValue)),
                ])
        }
    }

    private let noOfferTimeout: Duration
    private var macAddresses: [UInt32: MACAddress] = [:]
    private var clients: [Client] = []
    private var sentCounts: [UInt32: Int] = [:]
    private var offers: Set<Offer> = []
    private var round = 0
    private var nextRoundAt: Instant?
    private var wakeAt: Instant?
    /// When the survey began; nil before that, and once it is over.
    private var begunAt: Instant?
    /// When the last offer came, by interface.
    private var offeredAt: [UInt32: Instant] = [:]

    /// A survey that has not begun. If it `needsServer`, it waits for `longPatience` until some interface has an offer.
    public init(needsServer: Bool = false) { noOfferTimeout = needsServer ? Self.longPatience : Self.patience }

    /// Handles an event and returns what to do about it, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .start(let stations):
            let chosen = stations.sorted { $0.key < $1.key }.prefix(Self.interfaceLimit)
            self.macAddresses = Dictionary(uniqueKeysWithValues: chosen.map { ($0.key, $0.value) })
            begunAt = now
            nextRoundAt = now
            act(at: now, using: &rng, &directives)
        case .unsent(on: let index):
            sentCounts[index, default: 0] -= 1
        case .received(let bytes, on: let index):
            recordOffer(bytes, on: index, at: now)
            act(at: now, using: &rng, &directives)
        case .timer:
            wakeAt = nil
            act(at: now, using: &rng, &directives)
        }
        return directives
    }

    private mutating func act(at now: Instant, using rng: inout PRNG, _ directives: inout [Directive]) {
        guard let begunAt else { return }
        if let due = nextRoundAt, due <= now, !macAddresses.isEmpty {
            sendDiscovers(using: &rng, &directives)
            round += 1
            nextRoundAt = round < Self.clientCount ? now.advanced(by: Self.interval) : nil
        }
        let endsAt = macAddresses.keys.map { end(on: $0, begunAt: begunAt) }.max() ?? now
        guard endsAt > now else {
            self.begunAt = nil
            let unasked = macAddresses.keys.filter { sentCounts[$0, default: 0] <= 0 }.sorted()
            directives.append(.ended(offers: offers.sorted(), unasked: unasked))
            return
        }
        let next = min(nextRoundAt ?? endsAt, endsAt)
        guard next != wakeAt else { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }

    /// Until when offers are awaited on an interface.
    private func end(on index: UInt32, begunAt: Instant) -> Instant {
        guard let offeredAt = offeredAt[index] else {
            return begunAt.advanced(by: offers.isEmpty ? noOfferTimeout : Self.patience)
        }
        let isWhole = nextRoundAt == nil && clients.allSatisfy { $0.hasOffer || $0.interfaceIndex != index }
        let latest = begunAt.advanced(by: Self.limit)
        return isWhole ? min(offeredAt.advanced(by: Self.settlingTime), latest) : latest
    }

    /// Sends the question of one more client on each interface.
    private mutating func sendDiscovers(using rng: inout PRNG, _ directives: inout [Directive]) {
        for (index, station) in macAddresses.sorted(by: { $0.key < $1.key }) {
            let client = Client(
                interfaceIndex: index, transactionID: rng.next32(), hardwareAddress: .local(rng.next()))
            clients.append(client)
            sentCounts[index, default: 0] += 1
            directives.append(.send(.broadcast(client.discover, from: station), on: index))
        }
    }

    /// Records an offer to one of the clients; anything else is dropped.
    private mutating func recordOffer(_ bytes: ArraySlice<UInt8>, on index: UInt32, at now: Instant) {
        guard begunAt != nil, let frame = try? Frame(bytes), frame.sourcePort == Frame.serverPort,
            frame.message.operation == .reply, frame.message.kind == .offer,
            frame.message.yourAddress != .unspecified, offers.count < Self.offerLimit,
            let number = clients.firstIndex(where: {
                $0.interfaceIndex == index && $0.transactionID == frame.message.transactionID
                    && $0.hardwareAddress == frame.message.clientHardwareAddress
            })
        else { return }
        clients[number].hasOffer = true
        offers.insert(
            Offer(
                interfaceIndex: index, server: frame.message.serverIdentifier ?? frame.sourceAddress,
                station: frame.source, address: frame.message.yourAddress))
        offeredAt[index] = now
    }
}

extension PRNG {
    fileprivate mutating func next32() -> UInt32 { UInt32(truncatingIfNeeded: next()) }
}
