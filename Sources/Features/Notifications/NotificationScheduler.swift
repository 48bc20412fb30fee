import Reporting
import Wire

/// Decides when this node sends a notification. It needs no leader and no API server: a node with something to tell
/// asks the others first, and yields to one that has told it, is sending, or has the lower name. Without replies each
/// node sends, since a duplicate is better than silence.
struct NotificationScheduler {
    enum Event {
        /// All incidents, in the order of their ends, and the time in seconds since 1970 began.
        case incidents([Incident], nowSeconds: Int)
        case received(Message)
        /// The end of a `Directive.send` or `Directive.probe`.
        case finished(isSent: Bool)
        /// Its end if the server has refused, and is to be left alone for some time.
        case refused(pause: Duration)
        /// The file with the URL has changed, so earlier failures no longer count.
        case urlChanged
        /// Whether this node knows that it reaches the rest of the network.
        case connected(Bool)
        case timer
    }

    enum Directive: Hashable {
        case send([Ledger.Notice])
        /// Connect to the server, and send nothing.
        case probe
        /// Post to this node, or with nil to all.
        case post(Message, to: String?)
        /// Renew the server's addresses, which may soon be needed.
        case lookUp
        case save([String: [String]])
        case wake(at: Instant)
    }

    private enum State {
        case idle
        case claiming(until: Instant)
        case probing
        case sending([Ledger.Notice], madeAt: Int)
    }

    private static let claimTime: Duration = .seconds(1)
    /// How long another node's turn may take: longer than a request, and shorter than the wait after a failure.
    private static let turnTime: Duration = .seconds(15)
    /// How long a node that was cut off waits before it sends. It has taken the others for dead, and their reports must
    /// correct that first. A shorter separation does not count, so that a flapping link holds nothing back.
    private static let reunionTime: Duration = .seconds(10)
    /// The row of the `HourlyLimit` in the ledger's table.
    private static let limitKey: String = "sent"

    private let nodeName: String
    private var table: [String: [String]]
    private var ledger: Ledger?
    private var incidents: [Incident] = []
    /// The time of the last `Event.incidents`, on both clocks, and that of the first.
    private var clock: (seconds: Int, at: Instant) = (0, Instant(nanoseconds: 0))
    private var firstSeconds: Int = 0
    private var state: State = .idle
    private var waitsUntil: Instant?
    private var disconnectedAt: Instant?
    /// Whether a probe has reached the server since the last attempt, although this node seems to be cut off.
    private var hasProbedServer: Bool = false
    private var backoff = Backoff(first: .seconds(20), longest: .seconds(120))
    private var limit: HourlyLimit
    /// Whether there is something to tell, now or soon.
    private(set) var hasNews: Bool = false

    /// Continues with the `table` of the last `Directive.save`.
    init(nodeName: String, table: [String: [String]]) {
        (self.nodeName, self.table, limit) = (nodeName, table, HourlyLimit(table[Self.limitKey] ?? []))
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .incidents(let fresh, let nowSeconds): updateIncidents(fresh, nowSeconds: nowSeconds, at: now)
        case .received(let message): directives = handleMessage(message, at: now)
        case .finished(let isSent): directives = finish(isSent: isSent, at: now)
        case .refused(let pause):
            directives = finish(isSent: false, at: now)
            wait(pause, from: now)
        case .urlChanged where backoff.hasFailed:
            backoff.reset()
            waitsUntil = nil
        case .connected(false): disconnectedAt = disconnectedAt ?? now
        case .connected(true): reconnect(at: now)
        case .urlChanged, .timer: break
        }
        let nowSeconds: Int = seconds(at: now)
        ledger?.prune(incidents, at: nowSeconds)
        var fresh: [String: [String]]? = ledger?.table
        fresh?[Self.limitKey] = limit.row
        if let fresh, fresh != table {
            table = fresh
            directives.append(.save(fresh))
        }
        return directives + act(at: now)
    }

    private func seconds(at now: Instant) -> Int { clock.seconds + Int(clock.at.duration(to: now).components.seconds) }

    private mutating func updateIncidents(_ fresh: [Incident], nowSeconds: Int, at now: Instant) {
        let step: Int = nowSeconds - seconds(at: now)
        if ledger == nil {
            (ledger, firstSeconds) = (Ledger(table.filter { $0.key != Self.limitKey }, now: nowSeconds), nowSeconds)
        } else if abs(step) > 10 {
            ledger?.shift(by: step, from: firstSeconds)
            firstSeconds += step
        }
        limit.clamp(to: nowSeconds)
        (incidents, clock) = (fresh, (nowSeconds, now))
    }

    private mutating func handleMessage(_ message: Message, at now: Instant) -> [Directive] {
        guard ledger != nil, message.sender != nodeName else { return [] }
        guard message.body != .sent else {
            let (before, nowSeconds) = (ledger, seconds(at: now))
            ledger?.merge(message.entries, at: nowSeconds)
            if ledger != before, message.entries.contains(where: { $0.toldAgeSeconds < 15 }) { count(at: now) }
            return []
        }
        var replies: [Message] = message.body == .claim ? report(at: now) : []
        switch state {
        case .sending:
            if message.body == .claim { replies.append(Message(.sending, from: nodeName)) }
        case .probing: break
        case .claiming where message.body == .claim && nodeName < message.sender:
            replies.append(Message(.claim, from: nodeName))
        case .idle, .claiming:
            state = .idle
            wait(Self.turnTime, from: now)
        }
        return replies.map { .post($0, to: message.sender) }
    }

    private mutating func finish(isSent: Bool, at now: Instant) -> [Directive] {
        if case .probing = state {
            (state, hasProbedServer) = (.idle, isSent && isCutOff(at: now))
            wait(isSent ? Self.reunionTime : backoff.next(), from: now)
            return isSent ? [] : [.lookUp]
        }
        guard case .sending(let notices, let madeAt) = state else { return [] }
        (state, hasProbedServer) = (.idle, false)
        guard isSent else {
            wait(backoff.next(), from: now)
            return [.lookUp]
        }
        backoff.reset()
        ledger?.recordDelivered(notices, madeAt: madeAt)
        count(at: now)
        return report(at: now).map { .post($0, to: nil) }
    }

    /// Records that some node has sent a notification, so its turn is over.
    private mutating func count(at now: Instant) {
        limit.record(at: seconds(at: now))
        waitsUntil = nil
    }

    private func isCutOff(at now: Instant) -> Bool {
        disconnectedAt.map { $0.duration(to: now) >= Self.reunionTime } ?? false
    }

    private mutating func reconnect(at now: Instant) {
        if isCutOff(at: now) {
            if case .claiming = state { state = .idle }
            wait(Self.reunionTime, from: now)
        }
        (disconnectedAt, hasProbedServer) = (nil, false)
    }

    private mutating func wait(_ time: Duration, from now: Instant) {
        waitsUntil = max(waitsUntil ?? now, now.advanced(by: time))
    }

    private func report(at now: Instant) -> [Message] {
        let entries: [Message.Entry] = ledger?.entries(at: seconds(at: now)) ?? []
        return stride(from: 0, to: entries.count, by: Message.entryLimit).map {
            Message(.sent, from: nodeName, entries: Array(entries[$0...].prefix(Message.entryLimit)))
        }
    }

    private mutating func act(at now: Instant) -> [Directive] {
        let seconds: Int = seconds(at: now)
        let pending = (ledger?.pending(incidents) ?? []).map {
            (notice: $0.notice, dueAt: max($0.dueAt, limit.pausesUntil))
        }
        let directives: [Directive] = !hasNews && !pending.isEmpty ? [.lookUp] : []
        hasNews = !pending.isEmpty
        let due: [Ledger.Notice] = pending.filter { $0.dueAt <= seconds }.map(\.notice)
        switch state {
        case .sending, .probing:
            return directives
        case .claiming(let until) where now < until:
            return directives + [.wake(at: until)]
        case .claiming where !due.isEmpty && isCutOff(at: now) && !hasProbedServer:
            // A request could get through just as the network returns, before this node has noticed that.
            state = .probing
            return directives + [.probe]
        case .claiming where !due.isEmpty:
            state = .sending(due, madeAt: seconds)
            return directives + [.post(Message(.sending, from: nodeName), to: nil), .send(due)]
        case .claiming, .idle:
            state = .idle
        }
        guard let first = pending.map(\.dueAt).min() else { return directives }
        let dueAt: Instant = clock.at.advanced(by: .seconds(min(max(first - clock.seconds, 0), 86_400)))
        let next: Instant = max(due.isEmpty ? max(dueAt, now.advanced(by: Self.claimTime)) : now, waitsUntil ?? now)
        guard next <= now else { return directives + [.wake(at: next)] }
        let until: Instant = now.advanced(by: Self.claimTime)
        state = .claiming(until: until)
        return directives + [.post(Message(.claim, from: nodeName), to: nil), .wake(at: until)]
    }
}
