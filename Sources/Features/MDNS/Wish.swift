import KubeWatch
import Model
import Wire

/// The names in `.local` that one object asks for. They are checked only once there is room for them.
struct Wish {
    /// How many bytes of an annotation are read.
    private static let annotationLimit = 16_384

    /// The Service that the names lead to.
    let service: Service
    /// At most `NameTable.objectLimit`.
    private(set) var names: [String] = []
    /// Whether the object has more.
    private(set) var isCut = false
    /// The route that asks, and its hosts with TLS; nil if the Service does.
    private var route: (key: ObjectKey, title: String, tlsHosts: Set<String>)?

    /// The object, as messages name it.
    var title: String { route?.title ?? "Service \(service.metadata.key)" }

    /// The object that asks.
    var key: ObjectKey { route?.key ?? service.metadata.key }

    /// The short name of `service`.
    init(ownNameOf service: Service) {
        self.service = service
        names = [Self.shortName(of: service)]
    }

    /// The names in the annotations of `service`; nil if there are none.
    init?(annotationsOf service: Service) {
        self.service = service
        for text in Service.hostNameAnnotations.compactMap({ service.annotations[$0] }) {
            var items = Array(text.utf8.prefix(Self.annotationLimit)).split(separator: UInt8(ascii: ","))
            let isLong = text.utf8.count > Self.annotationLimit
            // The last one may be incomplete.
            if isLong { _ = items.popLast() }
            add(items.lazy.filter { Self.isLocal($0) }.map { String(decoding: $0, as: UTF8.self) })
            isCut = isCut || isLong
        }
        guard isCut || !names.isEmpty else { return nil }
    }

    private init(_ route: WebRoute, controller: Service) {
        service = controller
        add(Self.localHosts(of: route))
        self.route = (route.metadata.key, route.title, Set(names.filter(route.hasTLS)))
    }

    /// The wishes of those `routes` whose address one of `controllers` has, and the others; the oldest first.
    static func of(_ routes: [WebRoute], controllers: [Service]) -> (wishes: [Wish], orphans: [WebRoute]) {
        guard !routes.isEmpty else { return ([], []) }
        // Of Services that share an address, the controller is the one that speaks HTTP.
        let byAddress = Dictionary(controllers.flatMap { service in service.ingressAddresses.map { ($0, service) } }) {
            $0.webPort == nil ? $1 : $0
        }
        var (wishes, orphans): ([Wish], [WebRoute]) = ([], [])
        for route in routes.sorted(by: { ($0.createdAt, $0.metadata.key) < ($1.createdAt, $1.metadata.key) }) {
            let found = route.addresses.compactMap { text in IPAddress(text).flatMap { byAddress[$0] } }
            if let first = found.first {
                wishes.append(Wish(route, controller: first))
            } else {
                orphans.append(route)
            }
        }
        return (wishes, orphans)
    }

    /// The hosts of `route` in `.local`.
    static func localHosts(of route: WebRoute) -> some Sequence<String> {
        route.hosts.lazy.filter { isLocal($0.utf8) }
    }

    /// The same with at most `count` names.
    func limited(to count: Int) -> Wish {
        var wish = self
        if count < names.count { (wish.names, wish.isCut) = (Array(names.prefix(count)), true) }
        return wish
    }

    private mutating func add(_ more: some Sequence<String>) {
        for name in more {
            guard names.count < NameTable.objectLimit else {
                isCut = true
                return
            }
            names.append(name)
        }
    }

    /// Whether `text` ends in ".local" in any case, but for blanks and a dot.
    private static func isLocal(_ text: some BidirectionalCollection<UInt8>) -> Bool {
        let letters = text.reversed().lazy.drop { !(UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0 | 0x20) }
        return letters.map { $0 | 0x20 }.starts(with: ".local".utf8.reversed())
    }

    /// `SERVICE.local`.
    static func shortName(of service: Service) -> String { "\(service.metadata.key.name).local" }

    /// `SERVICE-NAMESPACE.local`.
    static func longName(of service: Service) -> String {
        "\(service.metadata.key.name)-\(service.metadata.key.namespace).local"
    }

    /// Where a browser finds `host`; nil unless a route asks for it.
    func ingressURL(_ host: String) -> String? {
        guard let route else { return nil }
        // An annotated port is the controller's own dashboard.
        let port = service.annotations[WebPort.annotation] == nil ? service.webPort : nil
        return route.tlsHosts.contains(host) ? "https://\(host)/" : port?.url(at: host) ?? "http://\(host)/"
    }

    // MARK: Room

    /// How many names each of `wishes` gets. If the table is too small, the namespaces get equal shares of it, and the
    /// objects equal shares of their namespace's. So a flood of names costs only those who ask for many.
    static func grants(_ wishes: [Wish]) -> [Int] {
        var grants = wishes.map(\.names.count)
        guard grants.reduce(0, +) > NameTable.limit else { return grants }
        let namespaces = wishes.map(\.key.namespace)
        let groups = Dictionary(grouping: wishes.indices) { namespaces[$0] }.sorted { $0.key < $1.key }.map(\.value)
        let demands = groups.map { group in group.map { grants[$0] } }
        let rooms = shares(of: NameTable.limit, for: demands.map { $0.reduce(0, +) })
        for (number, group) in groups.enumerated() {
            for (index, share) in zip(group, shares(of: rooms[number], for: demands[number])) { grants[index] = share }
        }
        return grants
    }

    /// Equal shares of `room`, none above its demand. What one does not need goes to the others.
    private static func shares(of room: Int, for demands: [Int]) -> [Int] {
        var (shares, room) = (demands, room)
        for (rank, index) in demands.indices.sorted(by: { (demands[$0], $0) < (demands[$1], $1) }).enumerated() {
            let waiting = demands.count - rank
            shares[index] = min(demands[index], (room + waiting - 1) / waiting)
            room -= shares[index]
        }
        return shares
    }
}
