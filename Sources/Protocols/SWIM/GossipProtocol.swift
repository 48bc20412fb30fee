public import Wire

/// One node's part in the protocol of hashicorp/memberlist: SWIM (Das, Gupta and Motivala, 2002) with the extensions of
/// Lifeguard (Dadgar, Phillips and Currey, 2018), state exchanges by TCP and gossip. It decides as memberlist does, so
/// that it can be a member of a group of MetalLB's speakers.
///
/// Beyond memberlist: dead members are pinged for an hour (`LostMembers`), and addresses to join are tried until a
/// member answers (`Seeds`). A state that was pushed is merged before it is answered, so that one exchange heals a
/// split. Members pass on the broadcasts that they hear. A process that was stopped suspects no member for the answers
/// that it missed.
///
/// This file ties the parts together, which are values of their own. The extension `+Probing` detects failures,
/// `+Membership` handles what is said about members, and `+Exchange` exchanges the whole state.
public struct GossipProtocol: Sendable {
    let mutations: Mutation
    /// The times and counts that the protocol uses.
    public internal(set) var timing: Timing
    var list: MemberList
    var probe: Probe?
    var relays = Relays()
    var suspicions: [String: Suspicion] = [:]
    var lost = LostMembers()
    var seeds = Seeds()
    var unheard = Unheard()
    var exchanges = Exchanges()
    var queue = BroadcastQueue()
    private var heard = Heard()
    private var departure: Departure?
    var userState: [UInt8] = []
    /// The sequence number of the last ping.
    var sequence: UInt32 = 0
    /// The `id` of the last connection that was asked for.
    var streamID = 0
    /// When the next member is probed; nil while there is none to probe.
    var nextTick: Instant?
    /// Whether a probe is due that waits for the one under way.
    var isProbeDue = false
    /// For each member that is known to be alive by other means, how many turns went by since its last ping.
    var spared: [String: Int] = [:]
    /// When the state is exchanged with a random member again.
    var nextRepair: Instant?
    private var nextGossip = Instant(nanoseconds: .min)
    /// The addresses that this node had before.
    var formerAddresses: [SocketAddress] = []
    /// The address of another node with this node's name, if it was reported.
    var duplicateNameAddress: SocketAddress?
    /// How many messages, or entries of a `PushPull`, were not valid, not meant for this member, or beyond a limit.
    public internal(set) var droppedCount: UInt64 = 0
    /// How many probes got no answer.
    var failedProbeCount = 0
    private(set) var awareness = Awareness()
    private var hasStarted = false
    /// Whether the members were told about this node directly.
    var isIntroduced = false
    private var lastWake: Instant?

    /// The member `name` before its first event. It listens at `address` and says `metadata` about itself.
    public init(name: String, address: SocketAddress, metadata: [UInt8] = [], timing: Timing = .lan) {
        self.init(name: name, address: address, metadata: metadata, timing: timing, mutations: [])
    }

    /// The same member with planted bugs.
    package init(name: String, address: SocketAddress, metadata: [UInt8], timing: Timing, mutations: Mutation) {
        self.timing = timing
        self.mutations = mutations
        list = MemberList(
            own: Member(
                name: name, address: address, metadata: Array(metadata.prefix(Limit.metadataBytes)), incarnation: 1))
    }

    /// All known members including this node, ascending by name.
    public var members: [Member] { list.sorted }

    /// Whether this node or a member that is not gone listens at `address`.
    public func hasMember(at address: SocketAddress) -> Bool { list.hasListener(at: address) }

    /// Handles one event and returns what to do about it, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var turn = Turn(at: now, using: rng)
        noticeStop(in: &turn)
        dispatch(event, in: &turn)
        if hasStarted { act(in: &turn) }
        rng = turn.rng
        return turn.directives
    }

    private mutating func dispatch(_ event: Event, in turn: inout Turn) {
        switch event {
        case .started: start(in: &turn)
        case .received(let messages, from: let source): receive(messages, from: source, in: &turn)
        case .join(let addresses): seeds.replace(with: addresses.filter(isForeign), at: turn.now)
        case .metadata(let bytes): change(metadata: bytes)
        case .address(let address): change(address: address)
        case .broadcast(let bytes): broadcast(bytes)
        case .userState(let bytes): userState = bytes
        case .timing(let new): change(timing: new, at: turn.now)
        case .knownAlive(let names): spared = Dictionary(names.map { ($0, spared[$0] ?? 0) }) { $1 }
        case .leave: leave(in: &turn)
        case .pushed(let state, let id, from: _): pushed(state, id: id, in: &turn)
        case .pulled(let state, let id): pulled(state, id: id, in: &turn)
        case .pinged(let ping, let id):
            if isMeant(ping) { turn.emit(.acknowledge(Ack(sequence: ping.sequence), id: id)) }
        case .streamAnswered(let isAnswered, let id): streamAnswered(isAnswered, id: id, in: &turn)
        case .timer: lastWake = nil
        }
    }

    private mutating func start(in turn: inout Turn) {
        guard !hasStarted else { return }
        hasStarted = true
        nextRepair = turn.now.advanced(by: turn.rng.staggered(timing.pushPullInterval) + timing.pushPullInterval)
        gossipOwnState()
    }

    private mutating func receive(_ messages: [Message], from source: SocketAddress, in turn: inout Turn) {
        if let name = unheard.heard(from: source) { turn.report(.heard(name, true)) }
        lost.heard(from: source)
        if !list.hasListener(at: source) { seeds.heard(from: source, at: turn.now) }
        for message in messages {
            switch message {
            case .ping(let ping): replyToPing(ping, from: source, in: &turn)
            case .indirectPing(let ping): relay(ping, from: source, in: &turn)
            case .ack(let ack): receive(ack, from: source, in: &turn)
            case .nack(let sequence): handleNack(sequence)
            case .suspect(let suspect): receive(suspect, in: &turn)
            case .alive(let alive):
                receive(alive, in: &turn)
                correct(alive, from: source, in: &turn)
            case .dead(let dead): receive(dead, in: &turn)
            case .user(let bytes): handleUserBroadcast(bytes, in: &turn)
            }
        }
    }

    // MARK: Requests of the application

    private mutating func change(metadata: [UInt8]) {
        guard passes(metadata.count <= Limit.metadataBytes), metadata != list.own.metadata else { return }
        list.own.metadata = metadata
        renew()
    }

    /// Moves to another address. The members would take the same name at a new address for another node, so this node
    /// leaves the old address first.
    private mutating func change(address: SocketAddress) {
        guard address != list.own.address else { return }
        guard passes(address.isPlausible) else { return }
        formerAddresses.removeAll { $0 == address || $0 == list.own.address }
        formerAddresses = formerAddresses.suffix(Capacity.formerAddresses - 1) + [list.own.address]
        if hasStarted, !isLeaving { queue.insert(.dead(farewell), about: .move) }
        list.own.address = address
        renew()
    }

    /// Tells the members what has changed.
    private mutating func renew() {
        guard hasStarted, !isLeaving else { return }
        list.own.incarnation += 1
        gossipOwnState()
    }

    private var farewell: Dead { Dead(incarnation: list.own.incarnation, node: list.own.name, from: list.own.name) }

    private mutating func change(timing new: Timing, at now: Instant) {
        timing = new
        nextTick = nextTick.map { min($0, now.advanced(by: new.probeInterval)) }
        nextGossip = min(nextGossip, now.advanced(by: new.gossipInterval))
        nextRepair = nextRepair.map { min($0, now.advanced(by: new.pushPullInterval(members: list.count))) }
        adjustAwareness(by: 0)
    }

    mutating func adjustAwareness(by delta: Int) {
        awareness.apply(delta, maximum: timing.awarenessMaximum)
    }

    // MARK: Broadcasts

    private mutating func broadcast(_ bytes: [UInt8]) {
        guard passes(bytes.count <= Capacity.broadcastBytes), !isLeaving, heard.insert(bytes) else { return }
        if !queue.insert(bytes) { droppedCount += 1 }
    }

    private mutating func handleUserBroadcast(_ bytes: [UInt8], in turn: inout Turn) {
        guard passes(bytes.count <= Capacity.broadcastBytes), heard.insert(bytes) else { return }
        turn.report(.told(bytes))
        if !queue.insert(bytes) { droppedCount += 1 }
    }

    /// Sends a message, together with as much waiting gossip as fits.
    mutating func send(_ message: Message, to address: SocketAddress, in turn: inout Turn) {
        var budget = Budget()
        let isRoom = budget.spend(encodedLength: message.encodedLength)
        let news = isRoom ? queue.dequeue(within: budget, transmitLimit: timing.transmitLimit(members: list.count)) : []
        turn.emit(.send([message] + news, to: address))
    }

    /// Sends the waiting gossip to a few random members. Recently dead ones are among them, so that a live member
    /// learns that it was declared dead.
    private mutating func gossip(in turn: inout Turn) {
        guard !queue.isEmpty, !list.isAlone, nextGossip <= turn.now else { return }
        nextGossip = turn.now.advanced(by: timing.gossipInterval)
        let now = turn.now
        let deadTime = timing.gossipToTheDeadTime
        let targets = list.random(timing.gossipNodes, using: &turn.rng) { entry in
            entry.member.isListening
                || entry.member.status == .dead && entry.changedAt.duration(to: now) <= deadTime
        }
        for target in targets {
            let news = queue.dequeue(within: Budget(), transmitLimit: timing.transmitLimit(members: list.count))
            guard !news.isEmpty else { return }
            turn.emit(.send(news, to: target.address))
        }
    }

    // MARK: The farewell

    /// Whether this node has said farewell, or is about to.
    var isLeaving: Bool { departure != nil }

    private mutating func leave(in turn: inout Turn) {
        guard !isLeaving else { return }
        departure = Departure(deadline: turn.now.advanced(by: timing.leaveTimeout))
        list.own.status = .left
        probe = nil
        seeds.replace(with: [], at: turn.now)
        if hasStarted { queue.insert(.dead(farewell), about: .member(list.own.name)) } else { depart(in: &turn) }
    }

    /// Reports the end once the farewell was sent as often as any broadcast, its time is over, or there is no other
    /// member.
    private mutating func depart(in turn: inout Turn) {
        guard let departure, !departure.isOver else { return }
        let isTold = !queue.contains(.member(list.own.name))
        guard isTold || departure.deadline <= turn.now || !list.contains(where: { $0.member.isListening }) else {
            return
        }
        self.departure?.isOver = true
        turn.report(.hasLeft)
    }

    // MARK: What is due

    private mutating func act(in turn: inout Turn) {
        giveUpRelays(in: &turn)
        probeMembers(in: &turn)
        endSuspicions(in: &turn)
        beginExchanges(in: &turn)
        gossip(in: &turn)
        depart(in: &turn)
        guard let deadline = nextDeadline(after: turn.now), deadline != lastWake else { return }
        lastWake = deadline
        turn.emit(.wake(at: deadline))
    }

    /// A process that comes more than a probe interval late for its timer was stopped or starved. It missed answers
    /// through no fault of the others, and what it knows about them is old.
    private mutating func noticeStop(in turn: inout Turn) {
        guard let lastWake, case let delay = lastWake.duration(to: turn.now), delay > timing.probeInterval else {
            return
        }
        self.lastWake = nil
        probe = nil
        relays.removeAll()
        for name in suspicions.keys { suspicions[name]?.postpone(at: turn.now) }
        adjustAwareness(by: 1)
        catchUp(at: turn.now)
        turn.report(.late(by: delay))
    }

    /// Exchanges the whole state with a random member at once, because this node may have missed gossip.
    mutating func catchUp(at now: Instant) {
        if nextRepair != nil { nextRepair = now }
    }

    /// When the next part has something to do. A part that is due and did nothing just now waits for something other
    /// than time.
    private func nextDeadline(after now: Instant) -> Instant? {
        var next: Instant?
        func consider(_ deadline: Instant?) {
            if let deadline, deadline > now { next = min(next ?? deadline, deadline) }
        }
        consider(relays.nextDeadline)
        consider(probe?.deadline)
        consider(nextTick)
        consider(exchanges.nextDeadline)
        consider(seeds.nextDeadline)
        if !isLeaving {
            consider(lost.nextDeadline)
            consider(nextRepair)
        }
        if let departure, !departure.isOver { consider(departure.deadline) }
        if !queue.isEmpty, !list.isAlone { consider(nextGossip) }
        for suspicion in suspicions.values { consider(suspicion.deadline) }
        return next
    }
}

extension PRNG {
    /// A random part of `interval`, so that nodes that start together do not act in step.
    mutating func staggered(_ interval: Duration) -> Duration {
        interval * Double.random(in: 0..<1, using: &self)
    }
}
