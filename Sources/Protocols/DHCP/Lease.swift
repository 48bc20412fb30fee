import Wire

/// One lease, from the first question to its end: the client's part of RFC 2131 section 4.4.
///
/// The node that asks is not always the one that announces the address, and a server sends its answer to a renewal to
/// the address itself (section 4.3.2). So a lease is renewed in the way of a client that has started again
/// (INIT-REBOOT): that answer is a broadcast.
struct Lease: Hashable, Sendable {
    /// An address that a server offers or gives.
    private struct Grant: Hashable {
        var address: IPv4Address
        /// The server's identifier.
        var server: IPv4Address
        /// The MAC address that its answers come from.
        var macAddress: MACAddress
    }

    private enum State: Hashable {
        /// DHCPDISCOVER. `offer` is another address than the one asked for: a better offer may come.
        case selecting(offer: Grant?)
        /// The server of this offer is asked whether another device has the name. Its silence means no.
        case checkingName(Grant)
        /// DHCPREQUEST for the address that the client has, to the server that offers another one. A server that has
        /// lost its leases does not offer an address that answers ping, but dnsmasq and ISC dhcpd give it on request.
        case insisting(Grant)
        /// DHCPREQUEST for an offer.
        case requesting(Grant)
        /// DHCPREQUEST for the address that the client has. Another server than the one that gave it may have refused:
        /// that counts if the time for an answer ends without a better one.
        case verifying(isRefused: Bool)
        /// A server has given the address.
        case bound
        /// DHCPREQUEST for an address that is to be given back: the answer shows to which server.
        case ending
        /// Nothing is left to do.
        case over
    }

    /// How often a question is put until another one follows.
    private static let attemptLimit = 3
    /// How long another offer is awaited if the first one is not of the address asked for; and an answer about the
    /// name.
    private static let replyTimeout = Duration.seconds(1)
    /// How long to wait after another host was found at the address (section 3.1, step 5).
    private static let declinePause = Duration.seconds(10)
    /// The shortest time between two renewals, whatever the server asks for, unless the lease is too short for that.
    private static let renewalPause = Duration.seconds(60)
    /// A lease that is shorter than this counts as the server's error, and is renewed after `renewalPause`.
    private static let shortest = Duration.seconds(10)
    /// The shortest time between two questions out of turn.
    private static let verificationPause = Duration.seconds(5)
    /// The part of a lease after which any server may end it, not only the one that gave it (T2, section 4.4.5).
    private static let rebindingPart = 0.875
    /// How long a lease without an end counts.
    private static let longest = Duration.seconds(86_400)
    /// How many questions in a row are put in the client's own name. As many follow in the node's, where it lends that:
    /// some switches and access points drop a request that names another MAC address than the frame's.
    private static let turn = 2

    let identity: Identity
    /// When the next step is due.
    private var nextAt: Instant
    /// When to ask out of turn, and the earliest time for that.
    private var verifyAt: Instant?
    private var quietUntil = Instant.zero
    private var state: State
    /// The address in use, or asked for.
    private var address: IPv4Address?
    private var grant: Grant?
    private var expiresAt: Instant?
    /// From when on any server may refuse the address.
    private var rebindsAt: Instant?
    private var transactionID: UInt32 = 0
    /// The MAC address that the questions name.
    private var hardwareAddress: MACAddress
    /// How often the present question was put.
    private var attempts = 0
    private var isSilent = false
    /// Whether a server has refused `address`.
    private var isRefused = false
    /// Whether it never had an address. Later on, the device that the router knows by its name may be itself.
    private var isNew: Bool

    /// A lease to begin at `start`, if possible of `address`.
    init(_ identity: Identity, of address: IPv4Address?, at start: Instant) {
        self.identity = identity
        self.address = address
        isNew = address == nil
        state = address == nil ? .selecting(offer: nil) : .verifying(isRefused: false)
        hardwareAddress = identity.hardwareAddress
        nextAt = start
    }

    /// When to act.
    var dueAt: Instant { min(nextAt, verifyAt ?? nextAt) }

    /// Whether the client needs the address no more.
    var isReleased: Bool { state == .ending || state == .over }

    /// Whether nothing is left to do.
    var isOver: Bool { state == .over }

    /// Whether a server has given the address, and no question is open.
    var isBound: Bool { state == .bound }

    /// The address that a server has given.
    var given: IPv4Address? { grant?.address }

    // MARK: Questions

    /// The server may have lost the lease: it is asked from `start` on.
    mutating func verify(at start: Instant) { verifyAt = max(start, quietUntil) }

    /// Whether that is yet to be done.
    var isToVerify: Bool { verifyAt != nil }

    /// Begins anew with short pauses, unless a server has just answered.
    private mutating func startOver(at now: Instant, using rng: inout PRNG) {
        verifyAt = nil
        guard [.bound, .verifying(isRefused: false), .selecting(offer: nil)].contains(state) else { return }
        begin(address == nil || isRefused ? .selecting(offer: nil) : .verifying(isRefused: false), using: &rng)
        nextAt = now
        quietUntil = now.advanced(by: Self.verificationPause)
    }

    /// Does what is due. If a server is busy with offers for other leases, the lack of one is not reported.
    mutating func act(
        at now: Instant, on place: Place, isServerBusy: Bool = false, using rng: inout PRNG,
        _ directives: inout [Client.Directive]
    ) {
        if let verifyAt, verifyAt <= now { startOver(at: now, using: &rng) }
        guard nextAt <= now else { return }
        switch state {
        case .over:
            return
        case .ending where attempts >= Self.attemptLimit:
            state = .over
            return
        case .selecting(let offer?) where !isRefused:
            begin(.insisting(offer), using: &rng)
        case .insisting(let offer) where attempts >= Self.attemptLimit:
            begin(.requesting(offer), using: &rng)
        case .selecting(let offer?), .checkingName(let offer):
            begin(.requesting(offer), using: &rng)
        case .bound:
            begin(.verifying(isRefused: false), using: &rng)
        case .verifying(isRefused: true):
            recordRefusal(&directives)
            begin(.selecting(offer: nil), using: &rng)
        case .requesting where attempts >= Self.attemptLimit:
            begin(.selecting(offer: nil), using: &rng)
        case .verifying where attempts >= Self.attemptLimit && expiresAt.map({ $0 <= now }) ?? true:
            // A server that has lost its leases does not answer, but may give the address again.
            begin(.selecting(offer: nil), using: &rng)
        case .selecting, .insisting, .requesting, .verifying, .ending:
            if transactionID == 0 { transactionID = rng.nonzero32() }
        }
        if case .selecting = state {
            let isInNodesName = place.lendsName && attempts / Self.turn % 2 == 1
            hardwareAddress = isInNodesName ? place.hardwareAddress : identity.hardwareAddress
        }
        directives.append(.send(.broadcast(question(at: now), from: place.hardwareAddress), on: place.interfaceIndex))
        attempts += 1
        nextAt = now.advanced(by: pause(at: now, using: &rng))
        if case .selecting = state, attempts >= Self.attemptLimit, !isSilent, !isServerBusy {
            isSilent = true
            directives.append(.report(.unanswered(identity)))
        }
    }

    private mutating func begin(_ next: State, using rng: inout PRNG) {
        attempts = 0
        state = next
        // A request for an offer goes on with the offer's transaction (section 4.4.1).
        switch next {
        case .insisting, .requesting: break
        default: transactionID = rng.nonzero32()
        }
    }

    /// How long an answer is awaited: longer each time, but so that several questions fit into what is left of a lease.
    private func pause(at now: Instant, using rng: inout PRNG) -> Duration {
        var pause = Duration.seconds(2 << min(attempts, 5))
        if case .verifying = state, let expiresAt, now < expiresAt {
            pause = min(pause, max(.seconds(2), now.duration(to: expiresAt) / 3))
        }
        return pause + .milliseconds(Int64.random(in: -1_000...1_000, using: &rng))
    }

    private func question(at now: Instant) -> Message {
        switch state {
        case .selecting, .checkingName, .bound, .over: return message(.discover, requested: address)
        case .insisting(let offer): return message(.request, requested: address, server: offer.server)
        case .requesting(let offer): return message(.request, requested: offer.address, server: offer.server)
        case .ending: return message(.request, requested: address, isNamed: false)
        case .verifying:
            // A server that has lost the lease may answer only if it is named. The first question does not name it:
            // dnsmasq would then not move the client to an address that was reserved for it.
            let namesServer = attempts % 2 == 1 && rebindsAt.map { now < $0 } ?? false
            return message(.request, requested: address, server: namesServer ? grant?.server : nil)
        }
    }

    private func message(
        _ kind: Message.Kind, requested: IPv4Address? = nil, server: IPv4Address? = nil, isNamed: Bool = true
    ) -> Message {
        var options = [
            Option(.messageType, [kind.rawValue]), Option(.clientIdentifier, identity.clientIdentifier),
        ]
        if let requested { options.append(Option(.requestedAddress, requested.option)) }
        if let server { options.append(Option(.serverIdentifier, server.option)) }
        if kind == .discover || kind == .request {
            let wanted: [Option.Code] = [.subnetMask, .router, .leaseTime, .renewalTime]
            if isNamed, !identity.hostName.isEmpty { options.append(Option(.hostName, Array(identity.hostName.utf8))) }
            options.append(Option(.parameterRequestList, wanted.map(\.rawValue)))
        }
        return Message(
            operation: .request, transactionID: transactionID, isBroadcast: true,
            clientHardwareAddress: hardwareAddress,
            options: options)
    }

    // MARK: Answers

    /// Whether the message is an answer to the present question, in either name: a slow server's comes after the next
    /// question.
    func concerns(_ message: Message, at place: Place) -> Bool {
        message.transactionID == transactionID
            && [identity.hardwareAddress, place.hardwareAddress, hardwareAddress].contains(
                message.clientHardwareAddress)
    }

    /// Handles a server's answer.
    mutating func receive(
        _ frame: Frame, at now: Instant, on place: Place, using rng: inout PRNG, _ directives: inout [Client.Directive]
    ) {
        let message = frame.message
        let grant = Grant(
            address: message.yourAddress, server: message.serverIdentifier ?? frame.sourceAddress,
            macAddress: frame.source
        )
        // A server that goes by the MAC address alone gives the node's own address to a question in the node's
        // name.
        let isTaken = place.addresses.contains(grant.address)
        let isUsable = grant.address != .unspecified && !isTaken
        switch (state, message.kind) {
        case (.selecting, .offer?) where isTaken && message.clientHardwareAddress == place.hardwareAddress:
            directives.append(.send(confirmation(of: grant, for: message, from: place), on: place.interfaceIndex))
        case (.selecting(let earlier), .offer?) where isUsable:
            hardwareAddress = message.clientHardwareAddress
            if isNew, identity.checksName {
                state = .checkingName(grant)
                nextAt = now.advanced(by: Self.replyTimeout)
                directives.append(.ask(nameQuery, of: grant.server))
            } else if address == nil || address == grant.address {
                begin(.requesting(grant), using: &rng)
                nextAt = now
                act(at: now, on: place, using: &rng, &directives)
            } else if earlier == nil {
                state = .selecting(offer: grant)
                nextAt = min(nextAt, now.advanced(by: Self.replyTimeout))
            }
        case (.insisting, .ack?), (.requesting, .ack?), (.verifying, .ack?):
            if isUsable { accept(grant, message, at: now, using: &rng, &directives) }
        case (.ending, .ack?) where isUsable:
            self.grant = grant
            if let frame = release(from: place) { directives.append(.send(frame, on: place.interfaceIndex)) }
        case (.insisting(let offer), .nak?) where offer.server == grant.server:
            recordRefusal(&directives)
            begin(.requesting(offer), using: &rng)
            nextAt = now
            act(at: now, on: place, using: &rng, &directives)
        case (.requesting(let offer), .nak?) where offer.server == grant.server:
            let pause = pause(at: now, using: &rng)
            begin(.selecting(offer: nil), using: &rng)
            nextAt = now.advanced(by: pause)
        case (.verifying, .nak?) where self.grant == nil:
            state = .verifying(isRefused: true)
        case (.verifying, .nak?) where self.grant?.server == grant.server || rebindsAt.map { $0 <= now } ?? true:
            recordRefusal(&directives)
            begin(.selecting(offer: nil), using: &rng)
            nextAt = now
            act(at: now, on: place, using: &rng, &directives)
        default:
            break
        }
    }

    private mutating func recordRefusal(_ directives: inout [Client.Directive]) {
        expiresAt = nil
        isRefused = true
        directives.append(.report(.refused(identity)))
    }

    private var nameQuery: NameQuery {
        NameQuery(id: UInt16(truncatingIfNeeded: transactionID), hostName: identity.hostName)
    }

    /// Handles what a DNS server has sent. Returns whether it says that another device has this lease's name.
    mutating func receive(nameAnswer: ArraySlice<UInt8>, at now: Instant) -> Bool {
        guard case .checkingName(let offer) = state, let addresses = try? nameQuery.addresses(in: nameAnswer) else {
            return false
        }
        nextAt = now
        // The server may remember an earlier lease of this very client.
        return !addresses.isEmpty && !addresses.contains(offer.address)
    }

    /// Requests an offered address that the node has already, without changing its name at the server. Some servers
    /// (odhcpd) end the node's lease when they get the DHCPDISCOVER.
    private func confirmation(of grant: Grant, for offer: Message, from place: Place) -> Frame {
        var message = message(.request, requested: grant.address, server: grant.server, isNamed: false)
        message.clientHardwareAddress = offer.clientHardwareAddress
        return .broadcast(message, from: place.hardwareAddress)
    }

    private mutating func accept(
        _ grant: Grant, _ message: Message, at now: Instant, using rng: inout PRNG,
        _ directives: inout [Client.Directive]
    ) {
        self.grant = grant
        address = grant.address
        isNew = false
        state = .bound
        attempts = 0
        isSilent = false
        isRefused = false
        verifyAt = nil
        let time = message.seconds(.leaseTime).map { Duration.seconds($0) } ?? Self.longest
        let told = message.seconds(.renewalTime).map { Duration.seconds($0) }
        let renewal = told.flatMap { $0 < time * Self.rebindingPart ? $0 : nil } ?? time / 2
        expiresAt = now.advanced(by: time)
        rebindsAt = now.advanced(by: time * Self.rebindingPart)
        let least = time < Self.shortest ? Self.renewalPause : min(Self.renewalPause, time / 4)
        // Leases that began together are not renewed together.
        nextAt = now.advanced(by: max(least, renewal * Double.random(in: 0.9...1, using: &rng)))
        let isInOwnName = hardwareAddress == identity.hardwareAddress
        directives.append(
            .report(.granted(identity, grant.address, until: now.advanced(by: time), isInOwnName: isInOwnName)))
    }

    // MARK: The end

    /// Another host was found at the address: the server is told (DHCPDECLINE), and asked for another one later.
    mutating func decline(at now: Instant, on place: Place, using rng: inout PRNG) -> Frame? {
        defer {
            begin(.selecting(offer: nil), using: &rng)
            address = nil
            grant = nil
            expiresAt = nil
            verifyAt = nil
            nextAt = now.advanced(by: Self.declinePause)
            quietUntil = nextAt
        }
        guard let grant else { return nil }
        return .broadcast(
            message(.decline, requested: grant.address, server: grant.server), from: place.hardwareAddress)
    }

    /// The client needs the address no more (DHCPRELEASE); nil if no server is known to have given it. If another node
    /// got it, the server has to be found first.
    mutating func release(from place: Place?) -> Frame? {
        if grant == nil, case .verifying = state {
            state = .ending
            attempts = 0
            return nil
        }
        state = .over
        guard let grant, let place else { return nil }
        var message = message(.release, server: grant.server)
        message.clientAddress = grant.address
        message.isBroadcast = false
        return Frame(
            destination: grant.macAddress, source: place.hardwareAddress, sourceAddress: grant.address,
            destinationAddress: grant.server, sourcePort: Frame.clientPort, destinationPort: Frame.serverPort,
            message: message)
    }
}

extension PRNG {
    fileprivate mutating func nonzero32() -> UInt32 { UInt32.random(in: 1 ... .max, using: &self) }
}
