import Wire

@testable import PortMapping

/// The home router's port forwarding, by one protocol. Like miniupnpd, it forwards while its daemon hangs.
struct NATRouter {
    enum Kind: CaseIterable {
        case pcp, natPMP, upnp
        /// UPnP without lifetimes.
        case permanent
    }

    /// A request of a `Link`.
    enum Request {
        case datagram([UInt8])
        case search
        case fetch(action: String?, body: String)
    }

    let kind: Kind
    /// The share of requests, and of replies, that is lost.
    let lossPercent: Int
    /// Until then requests wait in its sockets.
    var hungUntil = Instant.zero
    /// Until then they are lost.
    var deafUntil = Instant.zero
    private var expiries: [Forward: Instant] = [:]

    init(using rng: inout PRNG) {
        kind = Kind.allCases.randomElement(using: &rng) ?? .pcp
        lossPercent = [0, 0, 3, 10].randomElement(using: &rng) ?? 0
    }

    /// What it forwards, ascending. The names and UIDs are for the checks alone.
    func forwards(at now: Instant) -> [Forward] { expiries.filter { now < $0.value }.keys.sorted() }

    mutating func restart() { expiries = [:] }

    /// Carries out a request that `round` has sent. Returns the reply; nil for another protocol.
    mutating func answer(_ request: Request, of round: Round, at now: Instant) -> [UInt8]? {
        expiries = expiries.filter { now < $0.value }
        switch (request, kind) {
        case (.datagram(let bytes), .pcp): return answerPCP(bytes, of: round, at: now)
        case (.datagram(let bytes), .natPMP): return answerNATPMP(bytes, of: round, at: now)
        case (.datagram, _), (_, .pcp), (_, .natPMP): return nil
        case (.search, _): return []
        case (.fetch(let action, let body), _): return Array(answerUPnP(action, body, of: round, at: now).utf8)
        }
    }

    private mutating func add(_ port: UInt16, of round: Round, until end: Instant) -> Bool {
        guard let forward = round.wanted.first(where: { $0.externalPort == port }),
            !expiries.keys.contains(where: { $0.externalPort == port && $0.target != forward.target })
        else { return false }
        expiries = expiries.filter { $0.key.externalPort != port }
        expiries[forward] = end
        return true
    }

    private mutating func map(_ port: UInt16, to target: UInt16, seconds: UInt16, of round: Round, at now: Instant)
        -> Bool
    {
        guard seconds == 0 else { return add(port, of: round, until: now.advanced(by: .seconds(seconds))) }
        expiries = expiries.filter { $0.key.target != SocketAddress(round.address, port: target) }
        return true
    }

    private mutating func answerPCP(_ bytes: [UInt8], of round: Round, at now: Instant) -> [UInt8] {
        var reply = bytes
        reply[1] |= 0x80
        guard bytes[1] == 1 else { return reply }
        let isDone = map(
            bytes.number(at: 42), to: bytes.number(at: 40), seconds: bytes.number(at: 6), of: round, at: now)
        reply[3] = isDone ? 0 : 11
        reply[56..<60] = [203, 0, 113, 7]
        return reply
    }

    private mutating func answerNATPMP(_ bytes: [UInt8], of round: Round, at now: Instant) -> [UInt8] {
        let start = [0, bytes[1] | 0x80, 0]
        guard bytes[0] == 0 else { return start + [1, 0, 0, 0, 0] }
        guard bytes[1] != 0 else { return start + [0, 0, 0, 0, 0, 203, 0, 113, 7] }
        let isDone = map(
            bytes.number(at: 6), to: bytes.number(at: 4), seconds: bytes.number(at: 10), of: round, at: now)
        return start + [isDone ? 0 : 4, 0, 0, 0, 0] + bytes[4...]
    }

    private mutating func answerUPnP(_ action: String?, _ body: String, of round: Round, at now: Instant) -> String {
        guard let action = action?.split(separator: "#").last else {
            let type = "<serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>"
            return "<root><service>\(type)<controlURL>/c</controlURL></service></root>"
        }
        func done(_ results: KeyValuePairs<String, Any> = [:]) -> String {
            "<a><\(action)Response>\(results.map { "<New\($0)>\($1)</New\($0)>" }.joined())</\(action)Response></a>"
        }
        func fault(_ code: Int) -> String { "<a><errorCode>\(code)</errorCode></a>" }
        func number(_ name: String) -> UInt16 {
            body.split(separator: "<").first { $0.hasPrefix("New\(name)>") }
                .flatMap { UInt16($0.dropFirst(name.count + 4)) } ?? 0
        }
        let port = number("ExternalPort")
        switch (action, expiries.keys.first { $0.externalPort == port }) {
        case ("GetExternalIPAddress", _):
            return done(["ExternalIPAddress": "203.0.113.7"])
        case ("AddPortMapping", _):
            let seconds = number("LeaseDuration")
            guard kind != .permanent || seconds == 0 else { return fault(725) }
            return add(port, of: round, until: now.advanced(by: .seconds(seconds == 0 ? .max : seconds)))
                ? done() : fault(718)
        case ("DeletePortMapping", let forward?):
            expiries[forward] = nil
            return done()
        case (_, let forward?):
            let target = forward.target
            return done([
                "InternalClient": target.address, "InternalPort": target.port, "PortMappingDescription": "lbd a/b",
            ])
        case (_, nil):
            return fault(714)
        }
    }
}

extension [UInt8] {
    fileprivate func number(at index: Int) -> UInt16 { UInt16(self[index]) << 8 | UInt16(self[index + 1]) }
}

/// Lets a `Round`, which blocks, run in simulated time: it is run again with each further reply.
final class Replay: PortMapping.Link {
    let source: IPAddress
    private var replies: ArraySlice<[UInt8]?>
    /// The first request without a reply yet.
    private(set) var next: NATRouter.Request?

    init(_ replies: [[UInt8]?], source: IPAddress) { (self.replies, self.source) = (replies[...], source) }

    private func send(_ request: NATRouter.Request) throws(Refusal) -> [UInt8] {
        if replies.isEmpty { next = next ?? request }
        guard case let reply?? = replies.popFirst() else { throw .silent }
        return reply
    }

    func exchange<Reply>(_ request: [UInt8], decode: ([UInt8]) -> Reply?) throws(Refusal) -> Reply {
        guard let reply = decode(try send(.datagram(request))) else { throw .silent }
        return reply
    }

    func search() throws(Refusal) -> Location {
        _ = try send(.search)
        return Location(port: 5_000, path: "/")
    }

    func fetch(_ location: Location, soap: (action: String, body: String)?) throws(Refusal) -> [UInt8] {
        try send(.fetch(action: soap?.action, body: soap?.body ?? ""))
    }
}
