public import Wire

/// Resolves addresses and reports the replies. It sends the same requests as a host that wants to send to the address
/// (RFC 826, RFC 4861 section 7.2.2).
///
/// A query sends up to `requestCount` requests until a host replies, from the node's own address on that network.
/// Without an IPv4 address there, the node sends a probe (RFC 5227 section 1.1). Without an IPv6 address it sends
/// nothing, since the reply would go to all hosts. Only a unicast reply to this node counts: a host that sends
/// gratuitous announcements for an address need not reply to requests for it.
public struct Resolver: Sendable {
    /// How many requests are sent if no host replies.
    public static let requestCount = 5
    /// How long between two requests.
    public static let requestInterval = Duration.milliseconds(50)
    /// The timeout for replies after the last request.
    public static let patience = Duration.milliseconds(100)
    /// How many queries can be open at once; any further one fails.
    static let queryLimit = 256
    /// The most replying hosts that are recorded for one query.
    static let replyLimit = 4

    /// An interface of this node, as its network sees it.
    public struct LocalInterface: Hashable, Sendable {
        /// Its MAC address.
        public var hardwareAddress: MACAddress
        /// Its addresses, with their prefix lengths.
        public var addresses: [Prefix]

        /// An interface with these addresses.
        public init(_ hardwareAddress: MACAddress, addresses: [Prefix]) {
            self.hardwareAddress = hardwareAddress
            self.addresses = addresses
        }
    }

    /// The input of a resolver.
    public enum Event: Hashable, Sendable {
        /// All interfaces that frames can leave by, by index; replaces the previous ones.
        case interfaces([UInt32: LocalInterface])
        /// Start a query. One that is already open does not start again.
        case ask(ScopedAddress)
        /// The frame of the last `Directive.send` for this query could not be sent.
        case unsent(ScopedAddress)
        /// A whole Ethernet frame came in on the interface with this index.
        case received(ArraySlice<UInt8>, on: UInt32)
        /// The instant of the last `Directive.wake` has come; also harmless at any other time.
        case timer
    }

    /// The result of a query.
    public enum Report: Hashable, Sendable {
        /// The host with this MAC address has replied; reported immediately, and once for each host.
        case answered(ScopedAddress, by: MACAddress)
        /// The query has ended; these hosts replied, in this order.
        case ended(ScopedAddress, answers: [MACAddress])
        /// No request could be sent.
        case failed(ScopedAddress)

        /// The address that was queried.
        public var question: ScopedAddress {
            switch self {
            case .answered(let target, by: _), .ended(let target, answers: _), .failed(let target): target
            }
        }
    }

    /// The output of a resolver, to be executed in order.
    public enum Directive: Hashable, Sendable {
        /// Send the frame on the query's interface.
        case send(Frame, for: ScopedAddress)
        /// Send `Event.timer` at this instant; replaces the instant asked for before.
        case wake(at: Instant)
        /// Pass on this report.
        case report(Report)
    }

    /// A query in progress.
    private struct Query {
        var sentCount = 0
        var unsentCount = 0
        /// When to send the next request.
        var nextRequestAt: Instant?
        var endsAt: Instant
        var answers: [MACAddress] = []

        var nextDeadline: Instant { nextRequestAt ?? endsAt }
    }

    /// The sender of the last ARP request that was overheard.
    public private(set) var lastAsker: ScopedAddress?
    private var interfaces: [UInt32: LocalInterface] = [:]
    private var queries: [ScopedAddress: Query] = [:]
    private var wakeAt: Instant?

    /// A resolver that knows no interface.
    public init() {}

    /// Whether replies are awaited on the interface with this index.
    public func isAsking(on index: UInt32) -> Bool { queries.keys.contains { $0.interfaceIndex == index } }

    /// Handles an event and returns the directives to execute, in order.
    public mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .interfaces(let fresh): self.interfaces = fresh
        case .ask(let target):
            guard queries[target] == nil else { return [] }
            guard queries.count < Self.queryLimit else { return [.report(.failed(target))] }
            queries[target] = Query(nextRequestAt: now, endsAt: now)
            sendAndFinishDueQueries(at: now, &directives)
        case .unsent(let target): queries[target]?.unsentCount += 1
        case .received(let bytes, on: let index): recordReplyOrRequester(inFrame: bytes, on: index, &directives)
        case .timer:
            wakeAt = nil
            sendAndFinishDueQueries(at: now, &directives)
        }
        return directives
    }

    /// Sends the requests that are due, and ends the queries that have timed out. The reports come last: each may start
    /// the next query immediately.
    private mutating func sendAndFinishDueQueries(at now: Instant, _ directives: inout [Directive]) {
        var reports: [Directive] = []
        defer { directives += reports }
        for (target, query) in queries.sorted(by: { $0.key < $1.key }) where query.nextDeadline <= now {
            if query.nextRequestAt != nil {
                sendRequest(target, at: now, &directives)
            } else {
                queries[target] = nil
                let isAsked = query.sentCount > query.unsentCount
                reports.append(.report(isAsked ? .ended(target, answers: query.answers) : .failed(target)))
            }
        }
        guard let next = queries.values.map(\.nextDeadline).min(), next != wakeAt else { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }

    private mutating func sendRequest(_ target: ScopedAddress, at now: Instant, _ directives: inout [Directive]) {
        guard var query = queries[target] else { return }
        query.nextRequestAt = nil
        query.endsAt = now.advanced(by: Self.patience)
        if let interface = interfaces[target.interfaceIndex],
            let frame = Frame.requestOrProbe(for: target.address, from: interface)
        {
            query.sentCount += 1
            if query.sentCount < Self.requestCount { query.nextRequestAt = now.advanced(by: Self.requestInterval) }
            directives.append(.send(frame, for: target))
        }
        queries[target] = query
    }

    /// Records a reply, or the sender of an ARP request; any other frame is ignored.
    private mutating func recordReplyOrRequester(
        inFrame bytes: ArraySlice<UInt8>, on index: UInt32, _ directives: inout [Directive]
    ) {
        guard let own = interfaces[index]?.hardwareAddress, let frame = try? Frame(bytes) else { return }
        if case .arp = frame, let request = Request(frame), request.sender != own {
            lastAsker = ScopedAddress(request.senderAddress, on: index)
        }
        guard let (address, sender) = frame.parseUnicastReply(to: own) else { return }
        let target = ScopedAddress(address, on: index)
        guard sender != own, sender != .zero, !sender.isMulticast, var query = queries[target],
            !query.answers.contains(sender), query.answers.count < Self.replyLimit
        else { return }
        query.answers.append(sender)
        // No further request is needed: any other host with the address replies to the same one.
        query.nextRequestAt = nil
        queries[target] = query
        directives.append(.report(.answered(target, by: sender)))
    }
}
