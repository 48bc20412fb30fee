import Balancer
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

    enum Event {
        /// These parts of the view have changed.
        case changed(Set<ClusterView.Part>)
        case responder(ResponderReport)
        /// The instant of the last `Directive.wake` has come.
        case timer(ClusterView)
    }

    enum Directive: Hashable {
        case wake(at: Instant)
        case watchIngresses
        /// Have the responder answer for these names and no others.
        case publish([String: NameRecord])
        /// Keep the addresses of each name for the next daemon.
        case save([String: [String]])
        /// Log that another host has a name.
        case logTaken(String)
    }

    private var responder = Responder.unknown
    private var table = NameTable()
    /// The addresses of each name. Until all lists are complete, they are those of the previous daemon.
    private var addresses: [String: [IPAddress]]
    private var records: [String: NameRecord] = [:]
    private var published: Set<String> = []
    private var taken: Set<String> = []
    private var watchesIngresses = false
    private var areIngressesForbidden = false
    private var isReviewDue = false

    /// `saved` is from the last `Directive.save`; invalid entries are left out.
    init(saved: [String: [String]]) {
        addresses = saved.mapValues { $0.compactMap { IPAddress($0) } }
            .filter { NameTable.localName($0.key) == $0.key && !$0.value.isEmpty }
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        switch event {
        case .changed(let parts):
            return parts.isSubset(of: [.leadership, .liveNodes]) ? [] : review(at: now)
        case .responder(.available):
            (responder, records, published, isReviewDue) = (.available, [:], [], true)
            return [.wake(at: now)]
        case .responder(.unavailable(let reason)):
            (responder, published, taken, isReviewDue) = (.unavailable(reason), [], [], false)
            return []
        case .responder(.published(let name)):
            published.insert(name)
            return taken.remove(name) == nil ? [] : review(at: now)
        case .responder(.taken(let name)):
            published.remove(name)
            return taken.insert(name).inserted ? [.logTaken(Self.text(taken: [name]))] + review(at: now) : []
        case .timer(let view):
            guard isReviewDue, view.phase != .leaving else { return [] }
            isReviewDue = false
            return (view.phase == .current ? assign(in: view) : []) + publish(in: view)
        }
    }

    /// Something has changed that names depend on. Without a responder nothing follows.
    private mutating func review(at now: Instant) -> [Directive] {
        guard responder == .available, !isReviewDue else { return [] }
        isReviewDue = true
        return [.wake(at: now.advanced(by: Self.delay))]
    }

    /// Gives out the names anew, once the Ingresses are known.
    private mutating func assign(in view: ClusterView) -> [Directive] {
        guard let ingresses = view.ingresses else {
            defer { watchesIngresses = true }
            return watchesIngresses ? [] : [.watchIngresses]
        }
        areIngressesForbidden = view.areIngressesForbidden
        table = NameTable(
            services: view.services, ingresses: ingresses, nodes: Array(view.nodes.keys),
            taken: taken)
        let new = table.addresses.filter { !$0.value.isEmpty }
        guard new != addresses else { return [] }
        addresses = new
        return [.save(new.mapValues { $0.map(\.description) })]
    }

    /// Has each name published in the network of its address; if this node is not in it, in that of the node's own
    /// addresses. Not on all interfaces: each pod has one.
    private mutating func publish(in view: ClusterView) -> [Directive] {
        let own = view.nodes[view.nodeName] ?? []
        let new = (view.phase == .aside ? [:] : addresses).compactMapValues { addresses in
            (addresses + own).compactMap(view.interface).first
                .map { NameRecord(addresses: addresses, interfaceIndex: $0) }
        }
        guard new != records else { return [] }
        records = new
        published.formIntersection(new.keys)
        taken.formIntersection(new.keys)
        return [.publish(new)]
    }

    // MARK: For people

    /// Adds the names of `service` that are answered for, and has its links use them.
    func describe(_ service: inout Overview.Service) {
        let key = ObjectKey(namespace: service.namespace, name: service.name)
        let entries = (table.entries[key] ?? []).filter { published.contains($0.name) }
        guard let first = entries.first else { return }
        service.names = entries.map(\.name)
        let link = { (name: String, url: String?) in
            url.map { Overview.Link(title: String(name.dropLast(".local".count)), url: $0) }
        }
        // An Ingress controller has no page under its own name.
        let hosts = entries.compactMap { link($0.name, $0.ingressURL) }
        service.links = hosts.isEmpty ? link(first.name, first.url).map { [$0] } : hosts
    }

    /// Why names are missing. These are no problems: the Services work without.
    var notes: [String] {
        if case .unavailable(let reason) = responder { return ["this node publishes no .local names: \(reason)"] }
        var notes = taken.isEmpty ? [] : [Self.text(taken: taken.sorted())]
        if !table.crowded.isEmpty {
            notes.append(
                "no .local names in the namespace \(Self.list(table.crowded)): there are more than "
                    + "\(NameTable.limit) Services")
        }
        if !table.cut.isEmpty {
            notes.append(
                "not all .local names of \(Self.list(table.cut)) are published: the limit is "
                    + "\(NameTable.objectLimit) for a Service or an Ingress, and \(NameTable.limit) in all; remove some"
            )
        }
        if areIngressesForbidden {
            notes.append(
                "Ingresses have no .local names, because lbd has no permission to read them: run `sudo lbd enroll`")
        }
        return notes
    }

    private static func text(taken names: [String]) -> String {
        "not published, since another host has the name: \(list(names))"
    }

    private static func list(_ names: [String]) -> String {
        names.prefix(3).joined(separator: ", ") + (names.count > 3 ? " and \(names.count - 3) more" : "")
    }
}
