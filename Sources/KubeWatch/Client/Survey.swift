import Wire

/// Asks now and then whether the server has MetalLB's custom resources. A server that has just started may not serve
/// them yet, and people add and remove their definitions while it runs.
struct Survey: Sendable {
    /// The API group of the resources.
    static let path = "/apis/metallb.io"
    /// How long after an answer to ask again. Somebody who has just installed the definitions waits for this.
    static let period = Duration.seconds(11)
    /// How much earlier it asks if a Lease is renewed anyway, which every node does every 9.5 to 10.5 s. A request that
    /// wakes the process by itself costs several times as much.
    private static let slack = Duration.seconds(2)

    /// The request under way.
    private(set) var request: RequestID?
    private var answer = Answer(limitBytes: Limit.answerBytes)
    /// When to ask, or to give up the request under way; nil before the start.
    private(set) var deadline: Instant?
    /// Whether the server has them, as far as it is known.
    private(set) var areServed: Bool?

    /// Begins anew, perhaps with another server.
    mutating func restart(at now: Instant) {
        request = nil
        deadline = now
    }

    /// All connections were closed.
    mutating func loseConnection(at now: Instant) {
        guard request != nil else { return }
        wait(from: now)
    }

    /// Whether the next question is so near that it should go out together with another request.
    func isNearlyDue(at now: Instant) -> Bool {
        request == nil && deadline.map { $0 <= now.advanced(by: Self.slack) } == true
    }

    /// Asks if that is due, and gives up an overdue request. Returns whether it has asked.
    @discardableResult
    mutating func checkTime(at now: Instant, _ outbox: inout Outbox) -> Bool {
        guard let deadline, deadline <= now else { return false }
        if let request {
            outbox.append(.cancel(request))
            wait(from: now)
            return false
        }
        ask(at: now, &outbox)
        return true
    }

    mutating func ask(at now: Instant, _ outbox: inout Outbox) {
        answer = Answer(limitBytes: Limit.answerBytes)
        request = outbox.send(.get, Self.path)
        deadline = now.advanced(by: Limit.answer)
    }

    mutating func receiveHead(status: Int) {
        answer.receive(status: status, retryAfter: nil)
    }

    mutating func receive(_ bytes: [UInt8]) {
        answer.receive(bytes)
    }

    /// The answer is over. Returns whether `areServed` has changed.
    mutating func finish(failure: String?, at now: Instant) -> Bool {
        wait(from: now)
        guard failure == nil, let versions = Discovery.versions(in: answer) else { return false }
        let previous = areServed
        areServed = !versions.isEmpty
        return areServed != previous
    }

    private mutating func wait(from now: Instant) {
        request = nil
        deadline = now.advanced(by: Self.period)
    }
}
