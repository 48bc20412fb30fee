public import Wire

/// Asks who has an address, and reports the answers. It asks as a host would that wants to send to the address (RFC
/// 826, RFC 4861 section 7.2.2).
///
/// A question is repeated until a station answers, up to `requestCount` times, from the node's own address on that
/// network. Without an IPv4 address there, the node sends a probe (RFC 5227 section 1.1). Without an IPv6 address it
/// cannot ask, since the answer would go to all hosts. Only an answer to this node alone counts: a station that
/// announces an address to all hosts need not answer for it.
public struct Resolver: Sendable {
    /// How many times a question is asked if no station answers.
    public static let requestCount = 5
    /// How long between two requests.
    public static let requestInterval = Duration.milliseconds(50)
    /// How long to wait for answers after the last request.
    public static let patience = Duration.milliseconds(100)
    /// How many questions can be open at once; any further one fails.
    static let questionLimit = 256
    /// How many stations count as answering one question.
    static let answerLimit = 4

    /// An interface as its network sees it.
    public struct Station: Hashable, Sendable {
        /// Its Ethernet address.
        public var hardwareAddress: MACAddress
        /// Its addresses, with their prefix lengths.
        public var addresses: [Prefix]

        /// An interface with these addresses.
        public init(_ hardwareAddress: MACAddress, addresses: [Prefix]) {
            self.hardwareAddress = hardwareAddress
            self.addresses = addresses
        }
    }

    /// What happens to a resolver.
    public enum Event: Hashable, Sendable {
        /// All interfaces that frames can leave by, by index; replaces the previous ones.
        case interfaces([UInt32: Station])
        /// Ask a question. One that is already open is not asked again.
        case ask(ScopedAddress)
        /// The frame of the last `Directive.send` for this question could not be sent.
        case unsent(ScopedAddress)
        /// A whole Ethernet frame came in on the interface with this index.
        case received(ArraySlice<UInt8>, on: UInt32)
        /// The instant of the last `Directive.wake` has come; also harmless at any other time.
        case timer
    }

    /// What became of a question.
    public enum Report: Hashable, Sendable {
        /// This station says that it has the address; reported immediately, and once for each station.
        case answered(ScopedAddress, by: MACAddress)
        /// The time to answer is over; these stations answered, in this order.
        case ended(ScopedAddress, answers: [MACAddress])
        /// The question could not be asked.
        case failed(ScopedAddress)

        /// What was asked.
        public var question: ScopedAddress {
            switch self {
            case .answered(let question, by: _), .ended(let question, answers: _), .failed(let question): question
            }
        }
    }

    /// What a resolver asks of its shell, to be carried out in order.
    public enum Directive: Hashable, Sendable {
        /// Send the frame on the question's interface.
        case send(Frame, for: ScopedAddress)
        /// Send `Event.timer` at this instant; replaces the instant asked for before.
        case wake(at: Instant)
        /// Pass on this report.
        case report(Report)
    }

    /// A question under way.
    private struct Inquiry {
        var sentCount = 0
        var unsentCount = 0
        /// When to ask again.
        var nextRequestAt: Instant?
        var endsAt: Instant
        var answers: [MACAddress] = []

        var nextDeadline: Instant { nextRequestAt ?? endsAt }
    }

    /// The host that has last been overheard asking for an address.
    public private(set) var lastAsker: ScopedAddress?
    private var stations: [UInt32: Station] = [:]
    private var inquiries: [ScopedAddress: Inquiry] = [:]
    private var wakeAt: Instant?

    /// A resolver that knows no interface.
    public init() {}

    /// Whether answers are waited for on the interface with this index.
    public func isAsking(on index: UInt32) -> Bool { inquiries.keys.contains { $0.interfaceIndex == index } }

    /// Takes an event and returns what is to be done about it, in order.
    public mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .interfaces(let stations):
            self.stations = stations
        case .ask(let question):
            guard inquiries[question] == nil else { return [] }
            guard inquiries.count < Self.questionLimit else { return [.report(.failed(question))] }
            inquiries[question] = Inquiry(nextRequestAt: now, endsAt: now)
            act(at: now, &directives)
        case .unsent(let question):
            inquiries[question]?.unsentCount += 1
        case .received(let bytes, on: let index):
            hear(bytes, on: index, &directives)
        case .timer:
            wakeAt = nil
            act(at: now, &directives)
        }
        return directives
    }

    /// Sends the requests that are due, and ends the questions whose time is over. The reports come last: each may lead
    /// to the next question immediately.
    private mutating func act(at now: Instant, _ directives: inout [Directive]) {
        var reports: [Directive] = []
        defer { directives += reports }
        for (question, inquiry) in inquiries.sorted(by: { $0.key < $1.key }) where inquiry.nextDeadline <= now {
            if inquiry.nextRequestAt != nil {
                request(question, at: now, &directives)
            } else {
                inquiries[question] = nil
                let isAsked = inquiry.sentCount > inquiry.unsentCount
                reports.append(
                    .report(isAsked ? .ended(question, answers: inquiry.answers) : .failed(question)))
            }
        }
        guard let next = inquiries.values.map(\.nextDeadline).min(), next != wakeAt else { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }

    private mutating func request(_ question: ScopedAddress, at now: Instant, _ directives: inout [Directive]) {
        guard var inquiry = inquiries[question] else { return }
        inquiry.nextRequestAt = nil
        inquiry.endsAt = now.advanced(by: Self.patience)
        if let station = stations[question.interfaceIndex],
            let frame = Frame.question(who: question.address, from: station)
        {
            inquiry.sentCount += 1
            if inquiry.sentCount < Self.requestCount {
                inquiry.nextRequestAt = now.advanced(by: Self.requestInterval)
            }
            directives.append(.send(frame, for: question))
        }
        inquiries[question] = inquiry
    }

    /// Notes an answer, or the sender of an ARP request; any other frame is ignored.
    private mutating func hear(_ bytes: ArraySlice<UInt8>, on index: UInt32, _ directives: inout [Directive]) {
        guard let own = stations[index]?.hardwareAddress, let frame = try? Frame(bytes) else { return }
        if case .arp = frame, let request = Request(frame), request.sender != own {
            lastAsker = ScopedAddress(request.senderAddress, on: index)
        }
        guard let (address, sender) = frame.answer(to: own) else { return }
        let question = ScopedAddress(address, on: index)
        guard sender != own, sender != .zero, !sender.isMulticast, var inquiry = inquiries[question],
            !inquiry.answers.contains(sender), inquiry.answers.count < Self.answerLimit
        else { return }
        inquiry.answers.append(sender)
        // There is no need to ask again: any other station with the address answers the same request.
        inquiry.nextRequestAt = nil
        inquiries[question] = inquiry
        directives.append(.report(.answered(question, by: sender)))
    }
}
