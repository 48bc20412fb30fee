import NetLink
import Wire

/// The part of the old owner and of the pods' nodes: they answer requests, and carry out a repeated one only once.
struct Responder {
    /// How long a node is remembered after its last request.
    private static let idleTime = Duration.seconds(1)
    /// The most nodes that are served at a time.
    private static let callerLimit = 16

    private struct Caller {
        /// The number of its last request.
        var number: UInt32
        /// The reply to that; nil while the kernel is at work.
        var reply: Message.Body?
        /// The pages of its last list; nil if it has asked for none.
        var pages: [Message.Body]?
        var endsAt: Instant
    }

    private let nodeName: String
    private var callers: [String: Caller] = [:]

    init(nodeName: String) { self.nodeName = nodeName }

    /// The nodes that may ask for a further list.
    var recipients: Set<String> { Set(callers.filter { $0.value.pages != nil }.keys) }

    var nextDeadline: Instant? { callers.values.lazy.map(\.endsAt).min() }

    /// Handles a request.
    mutating func receive(_ request: Message, at now: Instant, _ directives: inout [HandoverController.Directive]) {
        let (name, known) = (request.sender, callers[request.sender])
        guard request.body != .end else {
            callers[name] = nil
            return
        }
        guard known != nil || callers.count < Self.callerLimit else { return }
        if let known, known.number == request.number || known.reply == nil {
            // One job at a time for each caller, so that none can pile up.
            keep(name, at: now)
            if known.number == request.number { reply(to: name, &directives) }
            return
        }
        var caller = Caller(number: request.number, pages: known?.pages, endsAt: now.advanced(by: Self.idleTime))
        switch request.body {
        case .list(let addresses):
            caller.pages = []
            directives.append(.list(addresses, for: name))
        case .next(let page):
            guard let pages = caller.pages, page < pages.count else { return }
            caller.reply = pages[Int(page)]
        case .redirect(let connections): directives.append(.redirect(connections, for: name))
        case .expire(let connections): directives.append(.expire(connections, for: name))
        case .check(let connections): directives.append(.check(connections, for: name))
        case .page, .done, .end, .busy, .hold, .unknown: return
        }
        callers[name] = caller
        if caller.reply != nil { reply(to: name, &directives) }
    }

    /// The node `name` is still at work.
    mutating func keep(_ name: String, at now: Instant) { callers[name]?.endsAt = now.advanced(by: Self.idleTime) }

    /// The kernel has made the list for the node `name`.
    mutating func finish(for name: String, listing: Listing, _ directives: inout [HandoverController.Directive]) {
        let parts = listing.connections.isEmpty ? [[]] : Message.pages(of: listing.connections)
        let pages = parts.indices.map {
            Message.Body.page(parts[$0], hasMore: $0 < parts.count - 1, isCut: listing.isCut)
        }
        callers[name]?.pages = pages
        finish(for: name, with: pages[0], &directives)
    }

    /// The kernel has done the job for the node `name`.
    mutating func finish(for name: String, with body: Message.Body, _ directives: inout [HandoverController.Directive])
    {
        callers[name]?.reply = body
        reply(to: name, &directives)
    }

    /// Forgets the callers that have been idle.
    mutating func act(at now: Instant) { callers = callers.filter { now < $0.value.endsAt } }

    private func reply(to name: String, _ directives: inout [HandoverController.Directive]) {
        guard let caller = callers[name] else { return }
        directives.append(.send(Message(sender: nodeName, number: caller.number, caller.reply ?? .busy), to: name))
    }
}
