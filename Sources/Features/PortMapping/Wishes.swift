import KubeWatch
import Wire

/// The forwards that the Services' annotations ask for. Every node comes to the same result.
struct Wishes: Sendable {
    /// The most ports in one annotation, and the most forwards or annotated Services. Routers have small tables.
    static let (portLimit, limit) = (32, 128)
    static let annotations = [Service.forwardAnnotation, Service.forwardAllAnnotation]

    /// A part of an annotation that has no effect, and why.
    struct Problem: Hashable, Sendable {
        var service: String
        var text: String
    }

    /// An annotated Service with the addresses that lbd has given it.
    struct Source {
        var service: Service
        var addresses: [IPAddress]
        /// Whether they are announced by ARP or NDP.
        var isLayer2 = true
        /// See `ClusterView.exclusiveSince`.
        var exclusiveSince: Instant? = .zero
    }

    private typealias Item = (transport: Forward.Transport, externalPort: UInt16, port: UInt16)

    var forwards: [Forward] = []
    var problems: [Problem] = []
    /// The former forwards of Services that wait for an IPv4 address, and keep their external ports meanwhile.
    var parked: [Forward] = []

    /// Whether an entry for `forward` is of use: it is wanted, or keeps the external port until its successor has one.
    func needs(_ forward: Forward, among entries: [Entry]) -> Bool {
        guard let next = (forwards + parked).first(where: forward.continues) else { return false }
        return next == forward || !entries.contains { $0.forward == next }
    }
}

extension Wishes {
    /// A contested port stays with the Service that has one of the `entries` for it, and otherwise goes to the oldest.
    init(_ sources: [Source], entries: [Entry]) {
        let oldestFirst = sources.sorted {
            ($0.service.createdAt, $0.service.metadata.key) < ($1.service.createdAt, $1.service.metadata.key)
        }
        let tooMany = "the limit is \(Self.limit) forwards in all: remove some, or add them by hand"
        let all = oldestFirst.prefix(Self.limit).flatMap { read($0, entries) } + parked
        let rank = { (forward: Forward) in
            entries.filter { $0.forward.continues(forward) }.map { $0.method == nil ? 1 : 0 }.min() ?? 2
        }
        for source in oldestFirst.dropFirst(Self.limit) {
            recordProblem(tooMany, source.service.metadata.key.description)
        }
        for (_, forward) in all.map({ (rank($0), $0) }).sorted(by: { $0.0 < $1.0 }) {
            if forwards.count == Self.limit {
                recordProblem(tooMany, forward.service)
            } else if let other = forwards.first(where: forward.collides) {
                guard other != forward else { continue }
                let place = "port \(other.target.port) of \(other.service)"
                recordProblem(
                    "port \(forward.port) already goes to \(place): choose another external port", forward.service)
            } else {
                forwards.append(forward)
            }
        }
        parked = parked.filter(forwards.contains)
        forwards = forwards.filter { !parked.contains($0) }.sorted()
    }

    private mutating func recordProblem(_ text: String, _ service: String) {
        let problem = Problem(service: service, text: text)
        if problems.count < Self.limit, !problems.contains(problem) { problems.append(problem) }
    }

    private mutating func read(_ source: Source, _ entries: [Entry]) -> [Forward] {
        let (name, uid) = (source.service.metadata.key.description, source.service.metadata.uid)
        let items = items(of: source.service)
        guard !items.isEmpty, !source.service.isBeingDeleted else { return [] }
        if !source.addresses.contains(where: { $0.family == .ipv4 }), source.service.ipFamilies != ["IPv6"] {
            let former = entries.map(\.forward).filter { $0.uid == uid && $0.target.address.family == .ipv4 }
            parked += items.compactMap { item in
                former.first { $0.transport == item.transport && $0.externalPort == item.externalPort }
            }
        }
        guard let first = source.addresses.first else { return [] }
        guard source.isLayer2 else {
            recordProblem("\(first) is announced only by BGP: use a layer 2 pool, or add the forward by hand", name)
            return []
        }
        return items.flatMap { item in
            let usable = source.addresses.filter {
                $0.family == .ipv4 || !$0.isPrivate && item.externalPort == item.port
            }
            if usable.isEmpty, first.isPrivate {
                recordProblem(
                    "\(first) is not routed on the Internet: give the Service an IPv4 or a global address", name)
            } else if usable.isEmpty {
                recordProblem(
                    "routers do not translate IPv6 ports: add the port \(item.externalPort) to the Service", name)
            }
            return usable.map {
                Forward(
                    service: name, uid: uid, transport: item.transport, externalPort: item.externalPort,
                    target: SocketAddress($0, port: item.port))
            }
        }
    }

    private mutating func items(of service: Service) -> [Item] {
        let name = service.metadata.key.description
        let ports = service.ports.filter { $0.transportProtocol != .sctp }
            .map { "\($0.number)/\($0.transportProtocol.rawValue.lowercased())" }
        let wantsAll = service.annotations[Service.forwardAllAnnotation] == "true"
        let text = service.annotations[Service.forwardAnnotation] ?? (wantsAll ? ports.joined(separator: ",") : "")
        // No valid text is longer, and the loop must not wait for a large one.
        let isShort = text.utf8.count <= 32 * Self.portLimit
        let words = isShort ? text.split { $0 == "," || $0.isNewline }.map(\.trimmed).filter { !$0.isEmpty } : []
        guard isShort, words.count <= Self.portLimit else {
            recordProblem(
                "the limit is \(Self.portLimit) ports for a Service: list fewer in \(Service.forwardAnnotation)", name)
            return []
        }
        return words.compactMap { word in
            let quoted = "\"\(shortened(String(word), limit: 40))\" in \(Service.forwardAnnotation)"
            guard let item = Self.item(word) else {
                recordProblem("\(quoted) is not a port: write a list such as \"443, 51820/udp, 8443:443\"", name)
                return nil
            }
            guard ports.contains("\(item.port)/\(item.transport.rawValue)") else {
                recordProblem(
                    "\(quoted) is not a port of the Service, which has \(ports.prefix(8).joined(separator: ", "))", name
                )
                return nil
            }
            return item
        }
    }

    /// Reads `[EXTERNAL:]PORT[/tcp|/udp]`.
    private static func item(_ word: Substring) -> Item? {
        let parts = word.lowercased().split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let numbers = parts[0].split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard let transport = parts.count == 1 ? .tcp : Forward.Transport(rawValue: String(parts[1])),
            let external = UInt16(numbers[0]), external > 0, let port = UInt16(numbers[numbers.count - 1])
        else { return nil }
        return (transport, external, port)
    }
}

extension Substring {
    /// Without white space at either end.
    var trimmed: Substring {
        let rest = drop(while: \.isWhitespace)
        return rest.lastIndex { !$0.isWhitespace }.map { rest[...$0] } ?? rest
    }
}
