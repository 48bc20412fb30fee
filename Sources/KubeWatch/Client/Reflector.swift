import Wire

/// Tracks one kind: lists it page by page, then watches from the list's resourceVersion, and recovers from failures.
struct Reflector: Sendable {
    enum State: Sendable {
        /// Before the start.
        case idle
        /// No request is under way; `step` is next.
        case waiting(until: Instant, step: Step)
        /// The server was asked which API version it has the kind in.
        case discovering(RequestID, Answer, deadline: Instant)
        /// A page of a list was requested.
        case listing(Listing)
        /// A watch is open, or was requested.
        case watching(Watching)
    }

    /// What to do next. `list` discovers the resource first if it is unknown.
    enum Step: Hashable, Sendable {
        case list
        case watch
    }

    /// A list under way.
    struct Listing: Sendable {
        /// The request for the current page.
        var request: RequestID
        /// Its answer so far.
        var answer = Answer(limitBytes: Limit.pageBytes)
        /// The resourceVersion of the first page. A watch from there misses nothing.
        var resourceVersion: String?
        /// The keys on the earlier pages.
        var seen: Set<ObjectKey> = []
        /// When to give the page up.
        var deadline: Instant
    }

    /// A watch under way.
    struct Watching: Sendable {
        /// Its request.
        var request: RequestID
        /// The head; also the body if the status is not 200.
        var answer = Answer(limitBytes: Limit.answerBytes)
        /// The body if the status is 200.
        var lines = DelimitedBuffer(delimiter: UInt8(ascii: "\n"), limitBytes: Limit.lineBytes)
        /// When the watch was requested.
        var start: Instant
        /// How long the server was asked to keep the watch open.
        var timeout: Duration
        /// The watch has reported a change or a bookmark.
        var hasTold = false
    }

    /// What the Client must do after an event, besides the directives in the Outbox.
    enum Verdict: Hashable, Sendable {
        /// Nothing.
        case settled
        /// The request was not answered in time: its connection may be dead.
        case overdue(reason: String)
        /// The request failed without an answer.
        case unreachable
    }

    /// What was last reported about an object.
    struct Known: Sendable {
        var uid: String
        var revision: UInt64?
    }

    let kind: Kind
    var state = State.idle
    /// Where the kind's objects are; nil before discovery.
    var resource: Resource?
    /// Whether the resource depends on the server and must be discovered.
    let isDiscovered: Bool
    /// The objects that were reported, except those reported as deleted.
    var known: [ObjectKey: Known] = [:]
    /// The resourceVersion up to which all changes were passed on; empty if a list is needed.
    var resourceVersion = ""
    /// The same as a number. It stays when `resourceVersion` is emptied, so that the next list shows whether the server
    /// went back.
    var revision: UInt64?
    /// The history that these resourceVersions belong to; see `ObjectMeta.history`.
    var history: UInt32 = 0
    /// How many objects to request for a page.
    var pageObjects = Limit.pageObjects
    /// `interrupted` or `forbidden` was reported, and no `synced` since.
    var isInterrupted = false
    /// The reason in the last report of `interrupted`.
    var reportedReason = ""
    /// `forbidden` was reported, and no `synced` since.
    var isForbidden = false
    /// The client itself closed the connections. The next failure is reported even if `interrupted` already was.
    var isOwnDoing = false
    /// A list has been begun before.
    var hasListed = false
    /// The last `synced` meant that the server does not have this kind.
    var isAbsent = false
    /// The numbers of the writes that wait for the list under way.
    var listeners: [UInt64] = []
    var backoff: Backoff

    init(_ kind: Kind, configuration: Client.Configuration) {
        self.kind = kind
        resource = configuration.resource(kind)
        isDiscovered = resource == nil
        // Every node has to know a new gossip secret before the first one sends with it, ten seconds later.
        let longest = kind == .secret ? .seconds(4) : kind.isRoute && isDiscovered ? Discovery.period : .seconds(8)
        backoff = Backoff(first: .milliseconds(250), longest: longest)
    }

    /// The request under way.
    var request: RequestID? {
        switch state {
        case .idle, .waiting: nil
        case .discovering(let request, _, _): request
        case .listing(let listing): listing.request
        case .watching(let watching): watching.request
        }
    }

    /// Whether a watch is open.
    var isWatching: Bool {
        if case .watching(let watching) = state { return watching.answer.status == 200 }
        return false
    }

    /// When `checkTime` must be called next.
    var deadline: Instant? {
        switch state {
        case .idle: nil
        case .waiting(let until, _): until
        case .discovering(_, _, let deadline): deadline
        case .listing(let listing): listing.deadline
        case .watching(let watching): watching.deadline
        }
    }

    // MARK: Requests

    /// Gives up what is under way and lists anew.
    mutating func list(at now: Instant, _ outbox: inout Outbox) {
        cancel(&outbox)
        hasListed = true
        guard let resource else {
            let request = outbox.send(.get, Discovery(kind).path)
            state = .discovering(
                request, Answer(limitBytes: Limit.answerBytes), deadline: now.advanced(by: Limit.answer))
            return
        }
        let request = outbox.send(.get, resource.list(limit: pageObjects, continuation: nil))
        state = .listing(Listing(request: request, deadline: now.advanced(by: Limit.answer)))
    }

    /// Watches from where the last list or watch ended; lists if there was none.
    mutating func watch(at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) {
        guard let resource, !resourceVersion.isEmpty else {
            list(at: now, &outbox)
            return
        }
        let timeout = rng.jittered(Limit.watch, by: Limit.watchSpread)
        let seconds = Int(timeout.components.seconds)
        let request = outbox.send(.get, resource.watch(from: resourceVersion, timeoutSeconds: seconds))
        state = .watching(Watching(request: request, start: now, timeout: timeout))
    }

    /// Begins a new history of the server's resourceVersions. Those of the old one are forgotten: they cannot be
    /// compared with it.
    mutating func enter(_ history: UInt32) {
        self.history = history
        revision = nil
        for key in known.keys { known[key]?.revision = nil }
    }

    /// Replaces the request under way, or the next step, by a list.
    mutating func relist(at now: Instant, _ outbox: inout Outbox) {
        resourceVersion = ""
        switch state {
        case .idle, .discovering: break
        case .waiting(let until, _): state = .waiting(until: until, step: .list)
        case .listing, .watching: list(at: now, &outbox)
        }
    }

    /// Begins a new list for the write `number`. A list under way began before the write, so it does not count.
    mutating func relist(for number: UInt64, at now: Instant, _ outbox: inout Outbox) {
        listeners.append(number)
        list(at: now, &outbox)
    }

    /// Begins anew with a server that may be another one. What is known stays, so that the list shows what is gone.
    mutating func restart(at now: Instant, _ outbox: inout Outbox) {
        resourceVersion = ""
        backoff.reset()
        if isDiscovered {
            resource = nil
        }
        list(at: now, &outbox)
    }

    /// Cancels the request under way.
    mutating func cancel(_ outbox: inout Outbox) {
        if let request {
            outbox.append(.cancel(request))
        }
        state = .idle
    }

    /// The server does not have this kind any more, and so none of its objects.
    mutating func end(_ outbox: inout Outbox) {
        cancel(&outbox)
        resourceVersion = ""
        for key in known.keys.sorted() { outbox.reportChange(.deleted(kind, key)) }
        known = [:]
        sync(&outbox)
    }

    /// The server lacks the definition of this kind of route, so it is asked again later.
    mutating func awaitDefinition(at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) {
        if !isAbsent || isInterrupted { end(&outbox) }
        isAbsent = true
        finishList(.done(nil), &outbox)
        // A server that once had it may only be starting.
        guard revision == nil else { return pause(before: .list, at: now, using: &rng) }
        state = .waiting(until: now.advanced(by: Discovery.period), step: .list)
    }

    // MARK: Failures

    /// What follows a broken watch. A server that was restored from a backup sends nothing on a watch until it has
    /// caught up with the past; only a list shows that. The Leases are listed, since they are few and are written all
    /// the time.
    var stepAfterWatch: Step { kind == .lease ? .list : .watch }

    /// Handles a failure: reports `interrupted`, unless that was reported before for the same reason; ends the writes
    /// that wait for the list with `outcome`; tries `step` again after a growing wait, and not before `wait` if the
    /// server named one.
    mutating func fail(
        _ reason: String, next step: Step, after wait: Duration? = nil, outcome: Outcome? = nil, at now: Instant,
        using rng: inout PRNG, _ outbox: inout Outbox
    ) {
        if !isInterrupted || isOwnDoing || (!isForbidden && reason != reportedReason) {
            isInterrupted = true
            isOwnDoing = false
            reportedReason = reason
            outbox.reportChange(.interrupted(kind, reason: reason))
        }
        finishList(outcome ?? .unanswered(reason: reason), &outbox)
        pause(before: step, atLeast: wait ?? .zero, at: now, using: &rng)
    }

    /// Handles a refusal, like `fail`, but reports `forbidden`. A server that has just started refuses until it has
    /// read its roles, so the first refusal after an outage makes the waits short again.
    mutating func forbid(
        _ message: String, next step: Step, after wait: Duration?, at now: Instant, using rng: inout PRNG,
        _ outbox: inout Outbox
    ) {
        if !isForbidden {
            backoff.reset()
        }
        if !isForbidden || isOwnDoing {
            isForbidden = true
            isInterrupted = true
            isOwnDoing = false
            outbox.reportChange(.forbidden(kind, message: message))
        }
        finishList(.forbidden(message: message), &outbox)
        pause(before: step, atLeast: wait ?? .zero, at: now, using: &rng)
    }

    /// Reports that everything is known again.
    mutating func sync(_ outbox: inout Outbox) {
        isInterrupted = false
        isForbidden = false
        isAbsent = false
        outbox.reportChange(.synced(kind))
    }

    /// Ends the writes that wait for the list with its outcome.
    mutating func finishList(_ outcome: Outcome, _ outbox: inout Outbox) {
        for number in listeners {
            outbox.append(.wrote(number, outcome))
        }
        listeners = []
    }

    /// Tries `step` after a growing wait, and not before `least`.
    mutating func pause(before step: Step, atLeast least: Duration = .zero, at now: Instant, using rng: inout PRNG) {
        // The server's own wait is only made longer, never shorter.
        let wait = max(least * (1 + Double.random(in: 0...0.5, using: &rng)), rng.jittered(backoff.next(), by: 0.5))
        state = .waiting(until: now.advanced(by: wait), step: step)
    }

    /// Cancels the request under way and lists anew, because the server's history or the watch could not be followed:
    /// at once the first time, then after a growing wait.
    mutating func relistAfterGone(at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) {
        resourceVersion = ""
        if !backoff.hasFailed {
            _ = backoff.next()
            list(at: now, &outbox)
        } else {
            cancel(&outbox)
            fail(
                "the API server keeps no history to watch \(kind.rawValue)s from", next: .list, at: now, using: &rng,
                &outbox)
        }
    }

    /// All connections were closed. Goes on at once if that `isDeliberate`, else after a wait.
    mutating func loseConnection(
        reason: String, isDeliberate: Bool, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) {
        defer { isOwnDoing = isDeliberate }
        guard request != nil else {
            if isDeliberate, case .waiting(_, let step) = state { state = .waiting(until: now, step: step) }
            return
        }
        var step = Step.list
        if case .watching = state { step = stepAfterWatch }
        state = .idle
        fail(reason, next: step, at: now, using: &rng, &outbox)
        if isDeliberate {
            state = .waiting(until: now, step: step)
        }
    }
}

extension Reflector.Watching {
    /// When to give the watch up: it did not begin, or the server did not end it in time.
    var deadline: Instant {
        start.advanced(by: answer.status == nil ? Limit.answer : timeout + Limit.answer)
    }
}
