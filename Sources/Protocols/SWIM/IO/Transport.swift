public import EventLoop
public import System
public import Wire

/// Carries out the directives of a `GossipProtocol`. Has the port, the connections, the timer, and the keys and nonces
/// for encryption.
public final class Transport {
    /// Gets what the `GossipProtocol` has learnt.
    public var onReport: (Report) -> Void = { _ in }
    /// Gets the reason why the port cannot be opened, and nil once it can.
    public var onTrouble: (Errno?) -> Void = { _ in }
    /// Gets the messages that others have sent by `sendDirectly` or `sendToNetwork`, with their source and age.
    public var onDirect: ([UInt8], SocketAddress, Duration) -> Void = { _, _, _ in }
    /// Is offered each direct message of a member first, with its age in nanoseconds. Returns true if `onDirect` need
    /// not get it.
    package var intercept: (UnsafeRawBufferPointer, SocketAddress, Int64) -> Bool = { _, _, _ in false }
    /// Decides whether the gossip talks to the host at an address. Gets what that host says about members, if anything.
    /// Direct messages are not affected.
    public var admits: (SocketAddress, [Alive]) -> Bool = { _, _ in true }
    /// What has been counted since the start.
    public private(set) var counters = TransportCounters()
    /// The hosts whose packets no key could decrypt since the last `takeRefused`.
    private var refused: Set<IPAddress> = []

    /// The first bytes of user messages that go straight to their receivers and are not gossip.
    public static let directKinds: ClosedRange<UInt8> = 1...15
    /// The group that `sendToNetwork` sends to: an address for experiments on one link (RFC 4727 section 2.4.2).
    private static let group = IPAddress.v4(IPv4Address(rawValue: 0xE000_00FE))

    /// The most hosts in `refused`.
    private static let refusedLimit = 64

    private let loop: Loop
    private var instance: GossipProtocol
    private var rng: PRNG
    private var keys: Keys
    private var nonces = Nonces()
    /// The last direct message that was sent, and the last datagram that was read. They keep their memory for the next.
    private var outgoing: [UInt8] = []
    private var plaintext: [UInt8] = []
    /// A cache of the members' addresses, so that a heartbeat needs no lookup. It is emptied when the members change.
    private var knownMembers: [SocketAddress] = []
    private var port: Port?
    private var groupPort: GroupPort?
    private var timer: Timer?
    private var events = Mailbox<Event>()
    /// The connections that others have begun, by number.
    private var accepted: [Int: Stream] = [:]
    /// The connections that this node has begun, by the `GossipProtocol`'s `id`.
    private var begun: [Int: Begun] = [:]
    private var lastAccepted = 0

    /// A connection that this node has begun, and its purpose.
    private struct Begun {
        var request: StreamMessage
        var stream: Stream
        /// Whether the short key is used because the long one got no answer.
        var isSecondTry: Bool
    }

    /// The member `name` before it begins. The others reach it at `address`; it listens at `local`. `secret` and
    /// `others` are those of `use`; without a secret the group encrypts nothing. For `networkRest` after a packet of
    /// `sendToNetwork` was read, no other one wakes the process: a caller that calls `receiveAll` more often reads them
    /// while it is awake anyway. The `GossipProtocol`'s timer may fire up to `timerSlack` late, together with something
    /// else.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop takes no timer.
    public init(
        loop: Loop, name: String, address: SocketAddress, listeningAt local: SocketAddress, secret: [UInt8]?,
        accepting others: [[UInt8]] = [], timing: Timing = .lan, networkRest: Duration = .zero,
        timerSlack: Duration = .zero
    ) throws(Errno) {
        self.loop = loop
        instance = GossipProtocol(name: name, address: address, metadata: Member.mark, timing: timing)
        rng = PRNG(seed: try Random.seed())
        keys = Keys(secret, accepting: others)
        timer = try loop.timer(slack: timerSlack) { [unowned self] in
            // No member may be suspected because its answer was not read.
            receiveAll()
            handle(.timer)
        }
        port = try Port(
            loop, at: local, onDatagram: { [unowned self] bytes, source in receive(bytes, from: source) },
            onConnection: { [unowned self] (socket: consuming TCPSocket) in accept(socket) },
            onError: { [unowned self] error in
                onTrouble(error)
                guard error == nil else { return }
                groupPort?.open()
                // Not before: the answers would go to a port that another program has.
                handle(.started)
            })
        guard address.address.family == .ipv4 else { return }
        groupPort = try GroupPort(loop, group: SocketAddress(Self.group, port: address.port), rest: networkRest) {
            [unowned self] bytes, source, age in
            receive(bytes, from: source, ageNanoseconds: age)
        }
    }

    /// How many packets, messages and connections were dropped.
    public var droppedCount: UInt64 {
        instance.droppedCount + counters.undecryptable + counters.malformed + counters.refusedConnections
    }

    /// Where it listens; nil while it cannot.
    public var localAddress: SocketAddress? { port?.address }

    /// Begins, once the port can be opened.
    public func open() {
        port?.open()
    }

    /// Encrypts with `secret` from now on. Also accepts what is encrypted with one of the `others`, and with one of
    /// those `alongside`: members that use these are answered with them.
    public func use(_ secret: [UInt8]?, accepting others: [[UInt8]] = [], alongside: [[UInt8]] = []) {
        keys.replace(secret, accepting: others, alongside: alongside)
    }

    /// Hands an event to the `GossipProtocol`.
    public func handle(_ event: Event) {
        events.append(event)
        while let event = events.begin() {
            for directive in instance.handle(event, at: loop.now, using: &rng) { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: Directive) {
        switch directive {
        case .send(let messages, to: let address): if admits(address, []) { send(messages, to: address) }
        case .exchange(let state, with: let address, id: let id):
            begin(.pushPull(state), with: address, id: id)
        case .pingByStream(let ping, to: let address, id: let id, until: let instant):
            begin(.ping(ping), with: address, id: id, until: instant)
        case .answer(let state, id: let id): answer(.pushPull(state), id: id)
        case .acknowledge(let ack, id: let id): answer(.ack(ack), id: id)
        case .wake(at: let instant): timer?.arm(at: instant)
        case .report(let report):
            if case .changed = report {
                keys.learn(instance.members)
                knownMembers = []
            }
            onReport(report)
        }
    }

    // MARK: Direct messages

    /// Reads what waits at the ports, so that no member is suspected because its sign of life was not read.
    public func receiveAll() {
        port?.receive()
        groupPort?.receive()
    }

    /// Reads only what was sent to the network, which does not wake the process during `networkRest`.
    public func receiveMulticast() { groupPort?.receive() }

    /// Receives what others send to the network on these interfaces.
    public func hear(on interfaces: Set<UInt32>) {
        groupPort?.joinGroup(on: interfaces)
    }

    /// Sends a message that begins with one of the `directKinds` to a member.
    public func sendDirectly(_ bytes: [UInt8], to address: SocketAddress) {
        send(user: bytes, with: keys.sending(to: address.address, at: loop.now), to: address)
    }

    /// Sends a message that begins with one of the `directKinds` to all members on the links of these interfaces.
    public func sendToNetwork(_ bytes: [UInt8], by interfaces: Set<UInt32>) {
        guard groupPort != nil, let local = port?.address else { return }
        let group = SocketAddress(Self.group, port: local.port)
        for index in interfaces {
            send(user: bytes, with: keys.long, to: group, by: index)
            guard !keys.alongside.isEmpty else { continue }
            for codec in keys.alongsideInUse(at: loop.now) { send(user: bytes, with: codec, to: group, by: index) }
        }
    }

    private func send(user bytes: [UInt8], with codec: Codec, to address: SocketAddress, by interface: UInt32? = nil) {
        do {
            try codec.encode(user: bytes, nonce: nonces.pop(), into: &outgoing)
            try port?.send(outgoing, to: address, by: interface)
            counters.sent += 1
        } catch {
            counters.sendErrors += 1
        }
    }

    // MARK: Datagrams

    private func send(_ messages: [Message], to address: SocketAddress) {
        do {
            let codec = keys.sending(to: address.address, at: loop.now)
            try port?.send(codec.encode(messages, nonce: Array(nonces.pop())), to: address)
            counters.sent += 1
        } catch {
            counters.sendErrors += 1
        }
    }

    private func receive(_ bytes: ArraySlice<UInt8>, from source: SocketAddress, ageNanoseconds: Int64 = 0) {
        var age: Duration { Duration(nanoseconds: ageNanoseconds) }
        do throws(SWIMError) {
            try keys.decrypt(bytes, from: source, at: loop.now, into: &plaintext)
            // Most datagrams are heartbeats, which need no decoder and no memory.
            guard plaintext.count > 1, plaintext[0] == MessageType.user.rawValue,
                Self.directKinds.contains(plaintext[1])
            else { return receive(try Codec.decode(plaintext: plaintext[...]), from: source, age: age) }
            counters.received += 1
            let isIntercepted = plaintext.withUnsafeBytes {
                isMember(at: source) && intercept(UnsafeRawBufferPointer(rebasing: $0[1...]), source, ageNanoseconds)
            }
            guard !isIntercepted else { return }
            plaintext.remove(at: 0)
            onDirect(plaintext, source, age)
            if !isMember(at: source) { handle([], from: source) }
        } catch {
            count(error, from: source)
        }
    }

    private func receive(_ datagram: Datagram, from source: SocketAddress, age: Duration) {
        counters.received += 1
        counters.malformed += UInt64(datagram.errors.count)
        var messages: [Message] = []
        for message in datagram.messages {
            if case .user(let bytes) = message, let kind = bytes.first, Self.directKinds.contains(kind) {
                onDirect(bytes, source, age)
            } else {
                messages.append(message)
            }
        }
        if !messages.isEmpty || !isMember(at: source) { handle(messages, from: source) }
    }

    private func isMember(at address: SocketAddress) -> Bool {
        guard !knownMembers.contains(address) else { return true }
        guard instance.hasMember(at: address) else { return false }
        knownMembers.append(address)
        return true
    }

    /// `messages` may be empty: from an address that is no member's, every packet is a sign of life.
    private func handle(_ messages: [Message], from source: SocketAddress) {
        guard admits(source, messages.compactMap { if case .alive(let alive) = $0 { alive } else { nil } }) else {
            return
        }
        handle(.received(messages, from: source))
    }

    /// The hosts whose packets no key could decrypt since the last call, ascending.
    public func takeRefused() -> [IPAddress] {
        defer { refused = [] }
        return refused.sorted()
    }

    /// Counts what came and could not be read.
    private func count(_ error: SWIMError, from source: SocketAddress) {
        switch error {
        case .notDecryptable, .notEncrypted, .isEncrypted:
            counters.undecryptable += 1
            if refused.count < Self.refusedLimit { refused.insert(source.address) }
        default:
            counters.malformed += 1
        }
    }

    // MARK: Connections that others begin

    private func accept(_ socket: consuming TCPSocket) {
        let peer = socket.peer
        let countFromPeer = accepted.values.count { $0.peer.address == peer.address }
        guard accepted.count < TransportLimit.accepted, countFromPeer < TransportLimit.acceptedFromOne else {
            counters.refusedConnections += 1
            return
        }
        lastAccepted += 1
        let id = lastAccepted
        let stream = Stream(
            socket, isConnecting: false, loop: loop, reader: StreamReader(keys),
            onMessage: { [unowned self] result in received(result, onAccepted: id) },
            onEnd: { [unowned self] _ in accepted[id] = nil })
        accepted[id] = stream
        do throws(Errno) {
            try stream.open(until: loop.now.advanced(by: TransportLimit.streamTime))
        } catch {
            accepted[id] = nil
        }
    }

    private func received(_ result: Result<StreamReader.Reading, SWIMError>, onAccepted id: Int) {
        guard let stream = accepted[id] else { return }
        switch unwrap(result, from: stream.peer) {
        case .pushPull(let state): handle(.pushed(state, id: id, from: stream.peer))
        case .ping(let ping): handle(.pinged(ping, id: id))
        case .user(let bytes): handle(.received([.user(bytes)], from: stream.peer))
        case .ack, .error, nil: break
        }
        // Without an answer to send, the connection is over.
        if !stream.isEnding { accepted.removeValue(forKey: id)?.close() }
    }

    private func answer(_ message: StreamMessage, id: Int) {
        guard let stream = accepted[id], let bytes = encode(message, to: stream.peer) else { return }
        stream.send(bytes, isLast: true)
    }

    // MARK: Connections that this node begins

    private func begin(
        _ request: StreamMessage, with address: SocketAddress, id: Int, until deadline: Instant? = nil,
        isSecondTry: Bool = false
    ) {
        guard begun.count < TransportLimit.begun, admits(address, []),
            let bytes = encode(request, to: address, usesShortKey: isSecondTry)
        else {
            return handleStreamResult(request, nil, id: id)
        }
        do throws(Errno) {
            let stream = Stream(
                try TCPSocket(connectingTo: address), isConnecting: true, loop: loop,
                reader: StreamReader(keys),
                onMessage: { [unowned self] result in received(result, onBegun: id) },
                onEnd: { [unowned self] wasConnected in ended(id, nil, wasConnected: wasConnected) })
            begun[id] = Begun(request: request, stream: stream, isSecondTry: isSecondTry)
            stream.send(bytes, isLast: false)
            try stream.open(until: deadline ?? loop.now.advanced(by: TransportLimit.streamTime))
        } catch {
            begun[id] = nil
            handleStreamResult(request, nil, id: id)
        }
    }

    private func received(_ result: Result<StreamReader.Reading, SWIMError>, onBegun id: Int) {
        guard let stream = begun[id]?.stream else { return }
        let answer = unwrap(result, from: stream.peer)
        stream.close()
        ended(id, answer, wasConnected: true)
    }

    /// A connection has ended, with an answer or without.
    private func ended(_ id: Int, _ answer: StreamMessage?, wasConnected: Bool) {
        guard let connection = begun.removeValue(forKey: id) else { return }
        switch (connection.request, answer) {
        case (.pushPull, .pushPull?):
            handleStreamResult(connection.request, answer, id: id)
        case (.pushPull, _) where wasConnected && !connection.isSecondTry:
            // The peer listens but does not understand: it may know only the short key.
            begin(connection.request, with: connection.stream.peer, id: id, isSecondTry: true)
        default:
            handleStreamResult(connection.request, answer, id: id)
        }
    }

    /// Tells the `GossipProtocol` how its request has ended.
    private func handleStreamResult(_ request: StreamMessage, _ answer: StreamMessage?, id: Int) {
        switch (request, answer) {
        case (.pushPull, .pushPull(let state)?): handle(.pulled(state, id: id))
        case (.pushPull, _): handle(.pulled(nil, id: id))
        case (.ping(let ping), .ack(let ack)?):
            handle(.streamAnswered(isAnswered: ack.sequence == ping.sequence, id: id))
        default: handle(.streamAnswered(isAnswered: false, id: id))
        }
    }

    // MARK: What goes over connections

    /// The message that came from `peer`; nil if none could be read, or the peer is not admitted.
    private func unwrap(
        _ result: Result<StreamReader.Reading, SWIMError>, from peer: SocketAddress
    ) -> StreamMessage? {
        switch result {
        case .success(let reading):
            counters.received += 1
            var members: [Alive] = []
            if case .pushPull(let state) = reading.message {
                members = state.nodes.filter { $0.status == .alive }.map(\.alive)
            }
            guard admits(peer, members) else { return nil }
            keys.recordKeyUse(reading.choice, by: peer, at: loop.now)
            return reading.message
        case .failure(let error):
            count(error, from: peer)
            return nil
        }
    }

    private func encode(
        _ message: StreamMessage, to peer: SocketAddress, usesShortKey: Bool = false
    ) -> [UInt8]? {
        do {
            let codec = usesShortKey ? keys.short : keys.sending(to: peer.address, at: loop.now)
            let bytes = try codec.encode(message, nonce: Array(nonces.pop()))
            counters.sent += 1
            return bytes
        } catch {
            counters.sendErrors += 1
            return nil
        }
    }
}
