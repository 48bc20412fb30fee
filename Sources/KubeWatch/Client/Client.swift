public import Wire

/// Lists, watches and writes the objects of one API server, and checks that the connection works. Does no I/O itself.
public struct Client: Sendable {
    /// A write that was sent and not answered yet.
    private struct PendingWrite: Sendable {
        let number: UInt64
        /// Whether the answer is a Secret that is to be reported.
        var readsSecret = false
        var isCall = false
        var answer = Answer(limitBytes: Limit.answerBytes)
        let sentAt: Instant
        /// How long to wait for the answer.
        let limit: Duration

        var deadline: Instant { sentAt.advanced(by: limit) }
    }

    private var outbox = Outbox()
    private var reflectors: [Reflector]
    private var survey: Survey?
    private var access = AccessCheck()
    private var writes: [RequestID: PendingWrite] = [:]
    /// The probe under way.
    private var probe: (request: RequestID, sentAt: Instant)?
    /// When the last answered probe was sent. The server has received everything that was sent before it.
    private var provenAt = Instant.zero
    private var lastHeard = Instant.zero
    private var isServerAway = false
    private var lastWake: Instant?
    private var hasStarted = false

    /// A client before its first event.
    public init(_ configuration: Configuration) {
        let surveyed = configuration.surveysMetalLB ? Kind.allCases.filter(\.needsDefinitions) : []
        let kinds = configuration.kinds.union(surveyed)
        reflectors = kinds.sorted().map { Reflector($0, configuration: configuration) }
        survey = configuration.surveysMetalLB ? Survey() : nil
    }

    /// How many answers, objects and lines of watches could not be read, or were beyond a limit.
    public var droppedCount: UInt64 { outbox.droppedCount }

    /// Handles an event and returns what to do about it.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        switch event {
        case .start: start(at: now, using: &rng)
        case .head(let id, let status, let retryAfter):
            receiveHead(id, status: status, retryAfter: retryAfter, at: now)
        case .body(let id, let bytes): receive(id, bytes, at: now, using: &rng)
        case .finished(let id, let failure): finish(id, failure: failure, at: now, using: &rng)
        case .write(let number, let write, let wallTime):
            send(number, write, wallTime: wallTime, at: now, using: &rng)
        case .call(let number, let call):
            let id = outbox.send(call.method, call.path, body: call.body)
            writes[id] = PendingWrite(number: number, isCall: true, sentAt: now, limit: Limit.exchange)
        case .dropConnections(let reason):
            drop(reason: reason, isDeliberate: true, at: now, using: &rng)
            // The server is not gone, only the connections are closed: lists and watches go on at once.
            checkReflectors(at: now, using: &rng)
        case .timer:
            lastWake = nil
            checkTime(at: now, using: &rng)
        }
        if reflectors.contains(where: { $0.history != outbox.history }) { relistAll(at: now) }
        updateWake()
        return outbox.drain()
    }

    // MARK: Connections

    private mutating func start(at now: Instant, using rng: inout PRNG) {
        if hasStarted {
            drop(reason: "no answer yet with the new kubeconfig", isDeliberate: true, at: now, using: &rng)
        }
        hasStarted = true
        isServerAway = false
        lastHeard = now
        for index in reflectors.indices where isToBeWatched(reflectors[index]) {
            reflectors[index].restart(at: now, &outbox)
        }
        survey?.restart(at: now)
        survey?.checkTime(at: now, &outbox)
    }

    /// Whether the server has `kind`, as far as it is known.
    private func hasResource(_ kind: Kind) -> Bool { !kind.needsDefinitions || survey?.areServed == true }

    private func isToBeWatched(_ reflector: Reflector) -> Bool {
        hasResource(reflector.kind) && (!reflector.kind.isOnRequest || reflector.hasListed)
    }

    /// The definitions of the custom resources were installed or removed.
    private mutating func syncWatchesWithDefinitions(at now: Instant) {
        for index in reflectors.indices where reflectors[index].kind.needsDefinitions {
            if isToBeWatched(reflectors[index]) {
                reflectors[index].restart(at: now, &outbox)
            } else if reflectors[index].kind.isResource, reflectors[index].hasListed {
                reflectors[index].end(&outbox)
            }
        }
    }

    /// Closes all connections. The requests under way are lost.
    private mutating func drop(reason: String, isDeliberate: Bool, at now: Instant, using rng: inout PRNG) {
        outbox.append(.closeConnections)
        probe = nil
        lastHeard = now
        let lost = writes.values.map(\.number).sorted()
        writes = [:]
        for number in lost {
            outbox.append(.wrote(number, .unanswered(reason: reason)))
        }
        for index in reflectors.indices {
            reflectors[index].loseConnection(
                reason: reason, isDeliberate: isDeliberate, at: now, using: &rng, &outbox)
        }
        survey?.loseConnection(at: now)
        access.loseConnection()
        if !isDeliberate { isServerAway = true }
    }

    /// A request failed without an answer. While a watch is open, only the request failed, not the connection.
    private mutating func recordRequestFailure() {
        if !reflectors.contains(where: \.isWatching) { isServerAway = true }
    }

    private mutating func recordServerResponse(at now: Instant) {
        guard isServerAway else { return }
        isServerAway = false
        // The server is back. Requests go out at once, and the next waits are short again if it is not quite ready.
        for index in reflectors.indices {
            reflectors[index].backoff.reset()
            if case .waiting(_, let step) = reflectors[index].state {
                reflectors[index].state = .waiting(until: now, step: step)
            }
        }
    }

    /// One list showed that the server's resourceVersions went back. The other kinds are from the old history and are
    /// listed anew.
    private mutating func relistAll(at now: Instant) {
        for index in reflectors.indices where reflectors[index].history != outbox.history {
            reflectors[index].enter(outbox.history)
            reflectors[index].relist(at: now, &outbox)
        }
    }

    // MARK: Answers

    private mutating func receiveHead(_ id: RequestID, status: Int, retryAfter: String?, at now: Instant) {
        guard isUnderWay(id) else { return }
        lastHeard = now
        recordServerResponse(at: now)
        if writes[id] != nil {
            writes[id]?.answer.receive(status: status, retryAfter: retryAfter)
        } else if survey?.request == id {
            survey?.receiveHead(status: status)
        } else if let kind = access.requests[id] {
            // The list reports the refusal, and is repeated until it succeeds.
            if status == 403, let index = reflectors.firstIndex(where: { $0.kind == kind }) {
                reflectors[index].relist(at: now, &outbox)
            }
        } else if let index = reflector(id) {
            reflectors[index].receiveHead(status: status, retryAfter: retryAfter, &outbox)
        }
    }

    private mutating func receive(_ id: RequestID, _ bytes: [UInt8], at now: Instant, using rng: inout PRNG) {
        guard isUnderWay(id) else { return }
        lastHeard = now
        if writes[id] != nil {
            writes[id]?.answer.receive(bytes)
        } else if survey?.request == id {
            survey?.receive(bytes)
        } else if let index = reflector(id) {
            reflectors[index].receive(bytes, at: now, using: &rng, &outbox)
        }
    }

    private mutating func finish(_ id: RequestID, failure: String?, at now: Instant, using rng: inout PRNG) {
        let failure = failure.map { outbox.cause(ofLoss: $0, at: now) }
        if let probe, probe.request == id {
            self.probe = nil
            if let failure {
                drop(reason: failure, isDeliberate: false, at: now, using: &rng)
            } else {
                provenAt = probe.sentAt
            }
        } else if let write = writes.removeValue(forKey: id) {
            finish(write, failure: failure, at: now)
        } else if survey?.request == id {
            if survey?.finish(failure: failure, at: now) == true { syncWatchesWithDefinitions(at: now) }
        } else if access.requests[id] != nil {
            access.finish(id)
        } else if let index = reflector(id) {
            let verdict = reflectors[index].finish(failure: failure, at: now, using: &rng, &outbox)
            if case .unreachable = verdict {
                recordRequestFailure()
            }
        }
    }

    private mutating func finish(_ write: PendingWrite, failure: String?, at now: Instant) {
        if let failure, write.answer.status == nil {
            recordRequestFailure()
            outbox.append(.wrote(write.number, .unanswered(reason: failure)))
            return
        }
        if failure != nil || write.answer.isOversized {
            outbox.droppedCount += 1
        } else if write.isCall, let status = write.answer.status {
            // A long answer is not parsed on the loop.
            let problem = write.answer.isRefusal ? write.answer.problem : ""
            let reply = Reply(status: status, body: write.answer.body, problem: problem, dateSeconds: nil)
            return outbox.append(.replied(write.number, reply))
        }
        if write.readsSecret, write.answer.status == 200,
            case .object(let object)? = try? Schema.secret.decode(Item.self, from: write.answer.body)
        {
            outbox.reportChange(.upserted(object))
        }
        var outcome = write.answer.outcome
        if case .done(var metadata?) = outcome {
            metadata.history = outbox.history
            outcome = .done(metadata)
        }
        outbox.append(.wrote(write.number, outcome))
    }

    // MARK: Writes

    private mutating func send(
        _ number: UInt64, _ write: Write, wallTime: String, at now: Instant, using rng: inout PRNG
    ) {
        guard let encoded = write.encoded(wallTime: wallTime, using: &rng) else {
            if case .relist(let kind) = write { relist(kind, for: number, at: now) }
            return
        }
        guard writes.count < Limit.waitingWrites else {
            outbox.append(.wrote(number, .busy(after: nil)))
            return
        }
        let id = outbox.send(encoded.method, encoded.path, body: encoded.body)
        let readsSecret = if case .readSecret = write { true } else { false }
        writes[id] = PendingWrite(number: number, readsSecret: readsSecret, sentAt: now, limit: write.limit)
        guard case .updateLease = write, survey?.isNearlyDue(at: now) == true else { return }
        survey?.ask(at: now, &outbox)
        access.sendChecks(for: reflectors, &outbox)
    }

    private mutating func relist(_ kind: Kind, for number: UInt64, at now: Instant) {
        guard let index = reflectors.firstIndex(where: { $0.kind == kind }) else {
            outbox.append(.wrote(number, .rejected(status: 0, message: "\(kind.rawValue)s are not watched")))
            return
        }
        reflectors[index].relist(for: number, at: now, &outbox)
    }

    // MARK: Time

    private mutating func checkTime(at now: Instant, using rng: inout PRNG) {
        if let probe, probe.sentAt.advanced(by: Limit.probe) <= now {
            drop(reason: "the connection to the API server timed out", isDeliberate: false, at: now, using: &rng)
        }
        giveUpWrites(at: now)
        checkReflectors(at: now, using: &rng)
        // Together, so that the process wakes only once for both.
        if survey?.checkTime(at: now, &outbox) == true { access.sendChecks(for: reflectors, &outbox) }
        if let due = probeDeadline, due <= now {
            probe = (outbox.send(.get, "/version"), now)
        }
    }

    /// Gives up only the overdue writes: the connection works, and the watches on it go on.
    private mutating func giveUpWrites(at now: Instant) {
        let overdue = writes.filter { $0.value.deadline <= now }
        for (id, write) in overdue.sorted(by: { $0.key < $1.key }) {
            writes[id] = nil
            outbox.append(.cancel(id))
            let reason = "the API server did not answer a write within \(write.limit.components.seconds) s"
            outbox.append(.wrote(write.number, .unanswered(reason: reason)))
        }
    }

    private mutating func checkReflectors(at now: Instant, using rng: inout PRNG) {
        for index in reflectors.indices {
            let verdict = reflectors[index].checkTime(at: now, using: &rng, &outbox)
            // If the server answers other requests on the connection, only this one hangs. If not, the connection is
            // dead.
            if case .overdue(let reason) = verdict, lastHeard.advanced(by: Limit.probe) <= now {
                drop(reason: reason, isDeliberate: false, at: now, using: &rng)
            }
        }
    }

    /// When to probe the connection: no probe has succeeded since a waiting write was sent, or all watches are silent.
    private var probeDeadline: Instant? {
        guard probe == nil else { return nil }
        let unproven = writes.values.map(\.sentAt).filter { $0 >= provenAt }.min()
        let silence = reflectors.contains(where: \.isWatching) ? lastHeard.advanced(by: Limit.silence) : nil
        return [unproven?.advanced(by: Limit.writeProbeDelay), silence].compactMap { $0 }.min()
    }

    private mutating func updateWake() {
        var wake: Instant?
        func consider(_ deadline: Instant?) {
            if let deadline { wake = min(wake ?? deadline, deadline) }
        }
        for index in reflectors.indices { consider(reflectors[index].deadline) }
        for write in writes.values { consider(write.deadline) }
        consider(probe?.sentAt.advanced(by: Limit.probe))
        consider(probeDeadline)
        consider(survey?.deadline)
        guard wake != lastWake else { return }
        lastWake = wake
        outbox.append(.wake(at: wake))
    }

    private func reflector(_ id: RequestID) -> Int? {
        reflectors.firstIndex { $0.request == id }
    }

    private func isUnderWay(_ id: RequestID) -> Bool {
        probe?.request == id || writes[id] != nil || survey?.request == id || access.requests[id] != nil
            || reflector(id) != nil
    }
}

extension Write {
    /// How long to wait for the answer.
    fileprivate var limit: Duration {
        switch self {
        case .createLease, .updateLease, .deleteLease: Limit.leaseWriteTime
        case .serviceStatus, .createSecret, .event, .relist, .readSecret, .createAnnouncement, .announcementStatus,
            .deleteAnnouncement, .poolStatus:
            Limit.writeTime
        }
    }
}
