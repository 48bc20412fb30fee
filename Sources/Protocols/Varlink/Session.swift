public import Wire

/// One client's connection on the server's side (https://varlink.org/Method-Call). Calls are answered one after the
/// other, in their order. No more is read until a reply was taken, so a connection never holds more than one.
public struct Session: Sendable {
    /// What happens to a session.
    public enum Event: Hashable, Sendable {
        /// The client has connected; the first event.
        case opened
        /// Bytes came.
        case received([UInt8])
        /// The client will send nothing more.
        case ended
        /// The reply to the call of the last `Directive.answer`.
        case answered(Reply)
        /// All bytes of the last `Directive.send` were sent.
        case sent
        /// The instant of the last `Directive.wake` has come.
        case timer
    }

    /// What a session asks of its owner, to be carried out in order.
    public enum Directive: Hashable, Sendable {
        /// Answer this call of one of the server's own methods by `Event.answered`.
        case answer(Call)
        /// Send these bytes, and report that by `Event.sent`.
        case send([UInt8])
        /// Send `Event.timer` at this instant, which replaces the previous one.
        case wake(at: Instant)
        /// Close the connection. No directive follows.
        case close(Ending)
    }

    /// Why a connection is closed.
    public enum Ending: Hashable, Sendable {
        /// The client has nothing more to send.
        case done
        /// The client sent something that is no call, or that is longer than `Limit.callBytes`.
        case malformed
        /// The client was silent, or took no reply, for `Limit.idle`.
        case idle
        /// The reply is longer than `Limit.replyBytes`.
        case oversizedReply
    }

    private enum State: Hashable {
        /// Waiting for a call.
        case listening
        /// The session's owner has a call to answer.
        case answering
        /// A reply is being sent.
        case sending
        case closed
    }

    private let info: ServerInfo
    private var state = State.listening
    private var buffer = DelimitedBuffer(delimiter: 0, limitBytes: Limit.callBytes)
    /// Whole messages that wait for the reply to an earlier one.
    private var waiting: ArraySlice<[UInt8]> = []
    private var hasEnded = false
    private var deadline = Instant.zero
    private var directives: [Directive] = []

    /// The session of a client of the server `info`, before its first event.
    public init(_ info: ServerInfo) {
        self.info = info
    }

    /// Whether the owner should read from the connection now.
    public var wantsBytes: Bool { state == .listening && !hasEnded }

    /// Handles an event and returns what to do about it.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        guard state != .closed else { return [] }
        switch event {
        case .opened:
            deadline = now.advanced(by: Limit.idle)
            directives.append(.wake(at: deadline))
        case .received(let bytes):
            waiting += buffer.append(bytes)
        case .ended:
            hasEnded = true
        case .answered(let reply):
            if state == .answering { send(reply, at: now) }
        case .sent:
            if state == .sending { listen(at: now) }
        case .timer:
            if deadline <= now { close(.idle) } else { directives.append(.wake(at: deadline)) }
        }
        handleWaitingCalls(at: now)
        defer { directives = [] }
        return directives
    }

    private mutating func listen(at now: Instant) {
        state = .listening
        deadline = now.advanced(by: Limit.idle)
    }

    private mutating func handleWaitingCalls(at now: Instant) {
        while state == .listening, let message = waiting.popFirst() { receive(message, at: now) }
        guard state == .listening else { return }
        if buffer.isOverflowing { close(.malformed) } else if hasEnded { close(.done) }
    }

    private mutating func receive(_ message: [UInt8], at now: Instant) {
        guard let call = try? Call(message: message) else { return close(.malformed) }
        // The methods only return information, so there is nothing to do for a call without a reply.
        guard !call.isOneway else { return listen(at: now) }
        if let reply = info.reply(to: call) {
            send(reply, at: now)
        } else {
            state = .answering
            directives.append(.answer(call))
        }
    }

    private mutating func send(_ reply: Reply, at now: Instant) {
        let message = reply.message
        guard message.count <= Limit.replyBytes else { return close(.oversizedReply) }
        state = .sending
        deadline = now.advanced(by: Limit.idle)
        directives.append(.send(message))
    }

    private mutating func close(_ ending: Ending) {
        state = .closed
        waiting = []
        directives.append(.close(ending))
    }
}
