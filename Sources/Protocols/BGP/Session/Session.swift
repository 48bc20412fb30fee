public import Wire

/// One peering with a router: the finite state machine of RFC 4271 section 8, and the routes that are announced. It
/// connects, accepts connections, and keeps one of two (section 6.8). It announces the wanted routes, and nothing
/// twice. The peer's routes are checked, counted and dropped, so that no table grows.
///
/// There is no wait between UPDATEs (section 9.2.1.1). While the peer is slow to read, changes are combined, and those
/// that cancel each other out are not sent.
///
/// This file ties the parts together: `Session+Connections` makes and ends connections, `Session+Messages` handles the
/// peer's messages, `AdjRIBOut` holds the routes, and `UpdatePacker` encodes them.
public struct Session: Sendable {
    /// How many bytes of UPDATEs are sent at once. The next follow when these were passed to the kernel.
    public static let windowBytes = 1 << 16
    /// How late a timer may be before this process counts as having been stopped.
    private static let longestDelay = Duration.seconds(1)

    enum Mode: Hashable {
        case stopped
        case running
        /// Until this instant, or until all routes are withdrawn.
        case stopping(Stop, until: Instant)
    }

    /// The session's settings.
    public let settings: Settings
    /// How many UPDATEs were sent.
    public private(set) var updatesSent: UInt64 = 0
    /// How many routes the peer has announced. None is kept.
    public internal(set) var routesReceived: UInt64 = 0
    /// When `state` last changed.
    public private(set) var since = Instant.zero
    /// Why the last session or attempt ended.
    public internal(set) var lastCause: Cause?

    var mode = Mode.stopped
    /// The current connection, and for a moment a second one.
    var connections: [Connection] = []
    var lastConnectionID = 0
    var routes = AdjRIBOut()
    var backoff: Backoff
    /// Until when no connection is made or accepted after an error.
    var idleUntil: Instant?
    /// When to connect again.
    var retryAt: Instant?
    /// When the current session was established.
    var establishedAt: Instant?
    /// Whether to tell the peer that this daemon has restarted.
    var isRestarting: Bool
    private var lastWake: Instant?

    /// A stopped session.
    public init(_ settings: Settings) {
        self.settings = settings
        isRestarting = settings.isRestart
        backoff = Backoff(first: settings.timing.firstRetry, longest: settings.timing.longestRetry)
    }

    /// The session's state: that of the most advanced connection.
    public var state: State {
        guard mode != .stopped else { return .idle }
        if let connection = connections.max(by: { $0.phase < $1.phase }) { return connection.state }
        return idleUntil == nil ? .active : .idle
    }

    /// What both sides have agreed on; nil unless the session is established.
    public var negotiation: Negotiation? { established.flatMap { connections[$0].negotiation } }
    /// How many routes the peer knows.
    public var announcedCount: Int { routes.sent.count }
    /// How many routes are wanted. If the peer knows fewer although nothing waits to be sent, the others have no next
    /// hop, or are of a family that the peer does not accept.
    public var wantedCount: Int { routes.wantedCount }

    /// The index of the established connection.
    var established: Int? { connections.firstIndex { $0.phase == .established } }

    /// Handles an event and returns what to do about it.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var turn = Turn(at: now, using: rng)
        let before = state
        noticeStop(at: now)
        dispatch(event, in: &turn)
        act(in: &turn)
        if state != before { since = now }
        rng = turn.rng
        return turn.directives
    }

    private mutating func dispatch(_ event: Event, in turn: inout Turn) {
        switch event {
        case .start: start(at: turn.now)
        case .stop(let stop): self.stop(stop, in: &turn)
        case .wanted(let routes): self.routes.replace(with: routes)
        case .amended(let routes): self.routes.amend(routes)
        case .connected(let id, let localAddress): connected(id, localAddress, in: &turn)
        case .connectFailed(let id, let why): end(id, .unreachable(why), isClosed: true, in: &turn)
        case .accepted(let localAddress): accept(localAddress, in: &turn)
        case .received(let bytes, on: let id): receive(bytes, on: id, in: &turn)
        case .drained(let id): if let index = index(of: id) { connections[index].sendDeadline = nil }
        case .closed(let id, let why): end(id, .disconnected(why), isClosed: true, in: &turn)
        case .bfdDown: loseByBFD(in: &turn)
        case .timer: lastWake = nil
        }
    }

    private mutating func start(at now: Instant) {
        guard mode == .stopped else { return }
        mode = .running
        idleUntil = nil
        retryAt = settings.isPassive ? nil : now
        backoff.reset()
    }

    /// A timer this late means that the process was stopped or starved. The peer's messages from that time still wait
    /// to be read, and must be handled before the peer is given up.
    private mutating func noticeStop(at now: Instant) {
        guard let lastWake, lastWake.duration(to: now) > Self.longestDelay else { return }
        self.lastWake = nil
        for index in connections.indices {
            connections[index].deadline = connections[index].deadline.map {
                max($0, now.advanced(by: Self.longestDelay))
            }
        }
    }

    // MARK: The end

    private mutating func stop(_ stop: Stop, in turn: inout Turn) {
        guard mode == .running else {
            if mode == .stopped { turn.report(.ended) }
            return
        }
        idleUntil = nil
        retryAt = nil
        guard case .shutdown = stop, let established else { return finish(stop, in: &turn) }
        let id = connections[established].id
        for other in connections where other.id != id { close(other, telling: .cease(.connectionRejected), in: &turn) }
        mode = .stopping(stop, until: turn.now.advanced(by: settings.timing.farewell))
        routes.withdraw()
    }

    private mutating func finish(_ stop: Stop, in turn: inout Turn) {
        let wasEstablished = established != nil
        for connection in connections {
            close(connection, telling: Self.farewell(stop, connection.negotiation), in: &turn)
        }
        mode = .stopped
        lastCause = .stopped(stop)
        routes.end()
        establishedAt = nil
        if wasEstablished { turn.report(.down(.stopped(stop))) }
        turn.report(.ended)
    }

    /// The last message to the peer. Nil if the peer should keep the routes: a NOTIFICATION would make it drop them.
    private static func farewell(_ stop: Stop, _ negotiation: Negotiation?) -> Notification? {
        switch stop {
        case .shutdown(let text): .cease(.administrativeShutdown, text: text)
        case .restart: negotiation?.keepsRoutes == true ? nil : .cease(.administrativeReset)
        case .deconfigured: .cease(.peerDeconfigured)
        case .reconfigured: .cease(.otherConfigurationChange)
        }
    }

    // MARK: What is due

    private mutating func act(in turn: inout Turn) {
        if let due = idleUntil, due <= turn.now { idleUntil = nil }
        expireConnections(in: &turn)
        flush(in: &turn)
        if case .stopping(let stop, until: let deadline) = mode {
            if established == nil || !routes.isPending || deadline <= turn.now { finish(stop, in: &turn) }
        }
        connectIfDue(in: &turn)
        keepAlive(in: &turn)
        guard let deadline = nextDeadline, deadline != lastWake else { return }
        lastWake = deadline
        turn.emit(.wake(at: deadline))
    }

    private var nextDeadline: Instant? {
        var deadlines = connections.map(\.nextDeadline) + [idleUntil, retryAt]
        if case .stopping(_, until: let deadline) = mode { deadlines.append(deadline) }
        return deadlines.compactMap { $0 }.min()
    }

    /// Sends what the peer does not know yet, unless earlier bytes still wait.
    private mutating func flush(in turn: inout Turn) {
        guard let index = established, let negotiation = connections[index].negotiation, routes.isPending,
            connections[index].sendDeadline == nil
        else { return }
        let packer = UpdatePacker(settings, negotiation, localAddress: connections[index].localAddress)
        let bytes = routes.nextUpdates(packer, limitBytes: Self.windowBytes)
        if !routes.isPending { isRestarting = false }
        guard !bytes.isEmpty else { return }
        updatesSent += UInt64(Codec.messageCount(in: bytes))
        send(bytes, on: index, in: &turn)
    }
}
