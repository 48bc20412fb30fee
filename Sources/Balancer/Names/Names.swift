import KubeWatch
import Wire

/// The names of Services in `.local`, which the host's mDNS responder publishes.
///
/// Every node publishes every name, not the owner of its address alone. Equal records do not conflict, and a responder
/// contradicts another's goodbye for a record that it has too (RFC 6762 sections 9 and 6.6). So no name is away for a
/// moment when an address moves, or a node dies or restarts.
struct Names {
    /// How long changes are collected.
    private static let delay = Duration.milliseconds(500)

    private enum Responder: Hashable {
        case unknown
        case available
        case unavailable(String)
    }

    /// How far the Ingresses are known.
    enum Ingresses { case unasked, asked, answered, forbidden }

    var ingresses = Ingresses.unasked
    private var responder = Responder.unknown
    private var table = NameTable()
    private var records: [String: NameRecord] = [:]
    private var published: Set<String> = []
    private var taken: Set<String> = []
    private var hasTooManyServices = false
    private(set) var dueAt: Instant?

    /// Something has changed that names depend on. Without a responder nothing follows.
    mutating func review(at now: Instant) {
        if responder == .available, dueAt == nil { dueAt = now.advanced(by: Self.delay) }
    }

    mutating func note(_ change: Change, at now: Instant) {
        switch change {
        case .upserted(.service), .upserted(.ingress), .deleted(.service, _), .deleted(.ingress, _), .deleted(.node, _):
            break
        // The names of Services do not wait for a server that fails to list the Ingresses.
        case .synced(.ingress), .interrupted(.ingress, _): ingresses = .answered
        case .forbidden(.ingress, _): ingresses = .forbidden
        default: return
        }
        review(at: now)
    }

    mutating func note(_ report: ResponderReport, in turn: inout Turn) {
        switch report {
        case .available:
            (responder, records, published, dueAt) = (.available, [:], [], turn.now)
        case .unavailable(let reason):
            (responder, published, taken, dueAt) = (.unavailable(reason), [], [], nil)
        case .published(let name):
            published.insert(name)
            if taken.remove(name) != nil { review(at: turn.now) }
        case .taken(let name):
            published.remove(name)
            guard taken.insert(name).inserted else { return }
            turn.record(.notice, .localNameTaken, Self.text(taken: [name]))
            review(at: turn.now)
        }
    }

    /// Gives out the names anew. Returns their addresses.
    mutating func assign(in cluster: Cluster, _ settings: Settings, serviceCount: Int) -> [String: [IPAddress]] {
        // Going through more at each change would delay the beats.
        hasTooManyServices = serviceCount > NameTable.limit
        table = NameTable(
            services: hasTooManyServices ? [] : cluster.services.values.filter(settings.serves),
            ingresses: Array(cluster.ingresses.values), nodes: Array(cluster.nodes.keys), taken: taken)
        return table.addresses.filter { !$0.value.isEmpty }
    }

    /// Has these `names` published, each in the network of its address; if this node is not in it, in that of its `own`
    /// addresses. Not on all interfaces: each pod has one.
    mutating func publish(
        _ names: [String: [IPAddress]], on networks: LocalNetworks, own: [IPAddress], in turn: inout Turn
    ) {
        dueAt = nil
        let new = names.compactMapValues { addresses in
            (addresses + own).compactMap(networks.neighbouringInterface).first
                .map { NameRecord(addresses: addresses, interfaceIndex: $0) }
        }
        guard new != records else { return }
        records = new
        published.formIntersection(new.keys)
        taken.formIntersection(new.keys)
        turn.emit(.publish(new))
    }

    // MARK: For people

    /// The names of `service` that are answered for, and what a browser can open there.
    func overview(of service: Service) -> (names: [String]?, links: [Overview.Link]?) {
        let entries = (table.entries[service.metadata.key] ?? []).filter { published.contains($0.name) }
        let title = { (entry: NameTable.Entry) in String(entry.name.dropLast(".local".count)) }
        var links = entries.compactMap { entry in entry.ingressURL.map { Overview.Link(title: title(entry), url: $0) } }
        // An Ingress controller has no page under its own name.
        if links.isEmpty, let port = service.webPort, let address = service.ingressAddresses.first {
            let host = entries.first?.name ?? (address.family == .ipv6 ? "[\(address)]" : "\(address)")
            links = [
                Overview.Link(title: entries.first.map(title) ?? service.metadata.key.name, url: port.url(at: host))
            ]
        }
        return (entries.isEmpty ? nil : entries.map(\.name), links.isEmpty ? nil : links)
    }

    /// Why names are missing. These are no problems: the Services work without.
    var notes: [String] {
        if case .unavailable(let reason) = responder { return ["this node publishes no .local names: \(reason)"] }
        if hasTooManyServices { return ["no .local names: there are more than \(NameTable.limit) Services"] }
        var notes = taken.isEmpty ? [] : [Self.text(taken: taken.sorted())]
        if table.addresses.count == NameTable.limit { notes.append("only \(NameTable.limit) names are published") }
        if ingresses == .forbidden {
            notes.append(
                "Ingresses have no .local names, because lbd has no permission to read them: run `sudo lbd enroll`")
        }
        return notes
    }

    private static func text(taken names: [String]) -> String {
        let rest = names.count > 3 ? " and \(names.count - 3) more" : ""
        return "not published, since another host has the name: \(names.prefix(3).joined(separator: ", "))\(rest)"
    }
}
