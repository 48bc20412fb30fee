import Model
import NetLink
import Wire

/// The part of the node that takes addresses. It makes one request at a time.
///
/// A round lists the owner's connections, installs them here, and has the pods' nodes redirect them. The addresses move
/// after the first round. Later rounds fetch the connections that were opened before each client had noticed the move.
/// Before an optional move changes anything, the pods' nodes confirm that they track the connections.
/// A necessary move does not wait for a slow round, so all nodes drop unknown segments until the last round has ended.
struct Receiver {
    typealias Directive = HandoverController.Directive

    /// The pauses before the later rounds. Most clients switch at once, and all are notified within 0.2 s.
    private static let pauses: [Duration] = [.milliseconds(30), .milliseconds(220)]
    private static let retryPeriod = Duration.milliseconds(50)
    /// How often a request is sent to a node that does not reply.
    private static let attemptLimit = 10
    /// How long a round may take on busy nodes. Listing a large conntrack table takes seconds there.
    private static let roundLimit = Duration.seconds(10)
    private static let holdPeriod = Duration.milliseconds(150)
    /// The most optional requests that wait. The Balancer repeats those that are dropped.
    private static let queueLimit = 64

    private struct Round {
        var request: HandoverRequest
        var dueAt: Instant
        var index = 0
        /// The connections that earlier rounds have listed.
        var known: Set<TrackedConnection> = []
        var movedCount = 0
        var strandedCount = 0

        /// Whether the addresses may still stay where they are.
        var mayCancel: Bool { request.isOptional && index == 0 && movedCount == 0 }

        func isOverdue(at now: Instant) -> Bool { dueAt.advanced(by: Receiver.roundLimit) <= now }
    }

    private enum Step {
        case listing(Listing, page: UInt16)
        /// First this node's kernel is asked, and then other nodes, for the entries that `Listing` needs.
        case checking(Listing, ArraySlice<Installation.Check>)
        case installing
        case telling([(node: String, body: Message.Body)])
    }

    /// A request that has no reply yet.
    private struct Call {
        var message: Message
        var node: String
        var attemptCount = 0
        var dueAt: Instant
    }

    private let nodeName: String
    private var number: UInt32
    private var waiting: [Round] = []
    private var current: (round: Round, step: Step)?
    private var call: Call?
    /// When to renew the hold; nil while none is needed.
    private var holdAt: Instant?
    /// The addresses that were reported as waiting for their connections to end.
    private var postponed: Set<IPAddress> = []
    /// The requests after a failover that have been carried out. The Balancer does not wait for these.
    private var recovered: [HandoverRequest] = []

    init(nodeName: String, number: UInt32) {
        self.nodeName = nodeName
        self.number = number
    }

    var nextDeadline: Instant? {
        [holdAt, current == nil ? waiting.lazy.map(\.dueAt).min() : call?.dueAt].compactMap { $0 }.min()
    }

    mutating func add(_ request: HandoverRequest, at now: Instant) {
        // A participant that has only now returned has had no `hold` yet.
        if request.isFailover { holdAt = nil }
        if request.isOptional {
            let isNew = !waiting.contains { $0.request.addresses == request.addresses }
            if isNew, waiting.count < Self.queueLimit { waiting.append(Round(request: request, dueAt: now)) }
        } else if let twin = waiting.firstIndex(where: {
            $0.index == 0 && !$0.request.isOptional && $0.request.donor == request.donor
                && ($0.request.isFailover, $0.request.isLate) == (request.isFailover, request.isLate)
        }) {
            waiting[twin].request.addresses = Set(waiting[twin].request.addresses + request.addresses).sorted()
            waiting[twin].request.participants = request.participants
        } else {
            waiting.append(Round(request: request, dueAt: now))
        }
    }

    /// The requests after a failover that have been carried out since the last call.
    mutating func drainRecovered() -> [HandoverRequest] {
        defer { recovered = [] }
        return recovered
    }

    /// Handles a reply.
    mutating func receive(_ reply: Message, at now: Instant, _ directives: inout [Directive]) {
        guard reply.number == call?.message.number, reply.sender == call?.node, let (round, step) = current else {
            return
        }
        switch (step, reply.body) {
        case (.listing(var listing, let page), .page(let connections, let hasMore, let isCut)):
            listing.connections += connections
            listing.isCut = isCut
            if isCut, round.mayCancel {
                postpone(
                    "there are more than \(Listing.limit), some are not TCP or UDP, or \"\(reply.sender)\" reaches a "
                        + "client by an interface that lbd does not use", &directives)
            } else if hasMore, !connections.isEmpty, listing.connections.count < Listing.limit {
                current?.step = .listing(listing, page: page + 1)
                startRequest(to: reply.sender, .next(page: page + 1), at: now)
            } else if round.mayCancel {
                (current, call) = ((round, .checking(listing, [])), nil)
                let wanted = listing.connections.filter { round.request.addresses.contains($0.destination.address) }
                directives.append(
                    .examine(wanted, participants: round.request.participants.union([nodeName]), donor: reply.sender))
            } else {
                install(listing, &directives)
            }
        case (.checking(let listing, let rest), .done): check(listing, rest, at: now, &directives)
        case (.checking, .unknown): postpone(Installation.untracked(on: reply.sender), &directives)
        case (.telling(let rest), .done): startNextRequestOrEndRound(rest, at: now, &directives)
        case (_, .busy): if !round.isOverdue(at: now) { call?.attemptCount = 0 }
        default: break
        }
    }

    /// Handles the end of a `Directive.examine` or `install`.
    mutating func finish(_ installation: Installation, at now: Instant, _ directives: inout [Directive]) {
        guard let (round, step) = current, call == nil else { return }
        if round.mayCancel, installation.moved.isEmpty, installation.strandedCount > 0 || installation.problem != nil {
            let reason =
                "\(installation.strandedCount) lead to endpoints that are not on a node that can hand them over"
            return postpone(installation.problem ?? reason, &directives)
        }
        if case .checking(let listing, _) = step {
            return check(listing, installation.checks[...], at: now, &directives)
        }
        current?.round.movedCount += installation.moved.count
        current?.round.strandedCount += installation.strandedCount
        startNextRequestOrEndRound(installation.requests(donor: round.request.donor), at: now, &directives)
    }

    /// Begins a round, and sends or repeats a request, if that is due.
    mutating func act(at now: Instant, _ directives: inout [Directive]) {
        if let call, call.dueAt <= now, call.attemptCount == Self.attemptLimit { giveUp(call, at: now, &directives) }
        if current == nil { beginRound(at: now) }
        guard let call, call.dueAt <= now else { return }
        directives.append(.send(call.message, to: call.node))
        self.call?.attemptCount += 1
        self.call?.dueAt = now.advanced(by: Self.retryPeriod)
    }

    /// Sends `hold` to the participants, if that is due. Returns whether it was.
    mutating func renewHold(at now: Instant, _ directives: inout [Directive]) -> Bool {
        if let holdAt, now < holdAt { return false }
        let rounds = (waiting + (current.map { [$0.round] } ?? [])).filter { !$0.mayCancel && !$0.isOverdue(at: now) }
        holdAt = rounds.isEmpty ? nil : now.advanced(by: Self.holdPeriod)
        for node in Set(rounds.flatMap(\.request.participants)).subtracting([nodeName]).sorted() {
            directives.append(.send(Message(sender: nodeName, number: number, .hold), to: node))
        }
        return !rounds.isEmpty
    }

    private mutating func beginRound(at now: Instant) {
        // Clients are waiting for all other rounds.
        let due = waiting.indices.filter { waiting[$0].dueAt <= now }
        guard let index = due.first(where: { !waiting[$0].mayCancel }) ?? due.first else { return }
        let round = waiting.remove(at: index)
        guard let first = round.request.addresses.min(), let last = round.request.addresses.max() else { return }
        current = (round, .listing(Listing(), page: 0))
        startRequest(to: round.request.donor, .list(first...last), at: now)
    }

    private mutating func startRequest(to node: String, _ body: Message.Body, at now: Instant) {
        number &+= 1
        call = Call(message: Message(sender: nodeName, number: number, body), node: node, dueAt: now)
    }

    private mutating func check(
        _ listing: Listing, _ checks: ArraySlice<Installation.Check>, at now: Instant, _ directives: inout [Directive]
    ) {
        guard let next = checks.first else { return install(listing, &directives) }
        current?.step = .checking(listing, checks.dropFirst())
        startRequest(to: next.node, .check(next.entries), at: now)
    }

    private mutating func install(_ listing: Listing, _ directives: inout [Directive]) {
        guard var round = current?.round else { return }
        let addresses = Set(round.request.addresses)
        let new = listing.connections.filter {
            addresses.contains($0.destination.address) && round.known.insert($0.identity).inserted
        }
        (current, call) = ((round, .installing), nil)
        let mode: Installation.Mode = round.mayCancel ? .optional : round.request.isLate ? .late : .necessary
        directives.append(.install(new, participants: round.request.participants.union([nodeName]), mode))
    }

    private mutating func startNextRequestOrEndRound(
        _ requests: [(node: String, body: Message.Body)], at now: Instant, _ directives: inout [Directive]
    ) {
        guard let next = requests.first else { return endRound(hasFailed: false, at: now, &directives) }
        current?.step = .telling(Array(requests.dropFirst()))
        startRequest(to: next.node, next.body, at: now)
    }

    private mutating func giveUp(_ call: Call, at now: Instant, _ directives: inout [Directive]) {
        guard let (round, step) = current else { return }
        if case .telling(let rest) = step {
            // Half of a handover would break the connections, so a node gets the grace time, unless the owner must go.
            let isUrgent = !round.request.isOptional && !round.request.isFailover
            let isLate = isUrgent || round.dueAt.advanced(by: HostState.graceTime) <= now
            let again = isLate ? [] : [(call.node, call.message.body)] + rest.filter { $0.node == call.node }
            return startNextRequestOrEndRound(rest.filter { $0.node != call.node } + again, at: now, &directives)
        }
        guard !round.mayCancel else {
            return postpone("\"\(call.node)\" does not reply", &directives)
        }
        endRound(hasFailed: true, at: now, &directives)
    }

    private mutating func endRound(hasFailed: Bool, at now: Instant, _ directives: inout [Directive]) {
        guard var round = current?.round else { return }
        (current, call) = (nil, nil)
        if round.index == 0, !hasFailed {
            postponed.subtract(round.request.addresses)
            if round.request.isFailover {
                recovered.append(round.request)
            } else {
                directives.append(.report(.fetched(round.request.addresses, from: round.request.donor)))
            }
        }
        if !hasFailed, round.index < Self.pauses.count {
            round.dueAt = now.advanced(by: Self.pauses[round.index])
            round.index += 1
            return waiting.append(round)
        }
        release(round.request.donor, &directives)
        guard round.movedCount + round.strandedCount > 0 else { return }
        let addresses = round.request.addresses
        let subject = addresses.count == 1 ? "\(addresses[0])" : "\(addresses.count) addresses"
        let rest = round.strandedCount > 0 ? "; \(round.strandedCount) could not be moved and will break" : ""
        directives.append(
            .log(
                "took over \(round.movedCount) open connection\(round.movedCount == 1 ? "" : "s") to \(subject) from "
                    + "\"\(round.request.donor)\"\(rest)", .connectionsMoved))
    }

    private mutating func postpone(_ reason: String, _ directives: inout [Directive]) {
        guard let request = current?.round.request else { return }
        (current, call) = (nil, nil)
        release(request.donor, &directives)
        if postponed.count >= Self.queueLimit { postponed = [] }
        for address in request.addresses where postponed.insert(address).inserted {
            directives.append(
                .log(
                    "\(address) can move to this node once its open connections can go along: \(reason)",
                    .cannotMoveConnections))
        }
    }

    /// Tells the previous owner that it may exit, unless another round needs it.
    private func release(_ donor: String, _ directives: inout [Directive]) {
        guard !waiting.contains(where: { $0.request.donor == donor }) else { return }
        directives.append(.send(Message(sender: nodeName, number: number, .end), to: donor))
    }
}
