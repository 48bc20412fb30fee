import KubeWatch
import Model
import Reporting
import Wire

/// Finds everything in the cluster that people can open.
struct Tiles {
    /// The most tiles of Ingresses, and the most of Services.
    private static let limit = 1_000

    /// By title.
    private(set) var all: [Tile] = []
    /// For the admin: the Ingresses whose backend does not work.
    private(set) var problems: Set<String> = []
    /// For the admin: the annotations that are ignored.
    private(set) var notes: [String] = []

    private let routing: Routing
    private let health: Health
    private let usesNames: Bool
    private let publishedNames: Set<String>
    /// The Services of ingress controllers.
    private var controllers: Set<ObjectKey> = []

    /// The tiles for a visitor who `usesNames` in `.local`, or cannot resolve them.
    init(_ status: NodeStatus, _ routing: Routing, usesNames: Bool) {
        (self.routing, self.usesNames, health) = (routing, usesNames, Health(status, routing))
        publishedNames = Set(status.services.flatMap { $0.names ?? [] })
        let byAddress = Dictionary(status.services.flatMap { one in one.addresses.map { ($0.address, one) } }) {
            // Of Services that share an address, the controller is the one on a standard port.
            routing.services[$1.key]?.ports.contains { [80, 443].contains($0.number) } == true ? $1 : $0
        }
        for (_, ingress) in routing.ingresses.sorted(by: { $0.key < $1.key }) where all.count < Self.limit {
            add(ingress, controller: ingress.addresses.compactMap { byAddress[$0] }.first)
        }
        let room = all.count + Self.limit
        for service in status.services where all.count < room { add(service) }
        if all.count >= Self.limit { notes.append("the page has room for \(Self.limit) tiles; some may be missing") }
        arrange()
    }

    private mutating func add(_ shown: Overview.Service) {
        guard let service = routing.services[shown.key],
            isShown(service.annotations, of: "Service \(shown.key)", ports: service.proxying.ports),
            let port = service.webPort,
            // A controller's own address only shows its error page, but it may have a dashboard on another port.
            !controllers.contains(shown.key) || service.annotations[WebPort.annotation] != nil
        else { return }
        let host = (usesNames ? shown.names?.first : nil) ?? shown.addresses.first.flatMap { Self.host($0.address) }
        let url = host.map(port.url) ?? "#problems"
        all.append(Tile(key: shown.key, title: Title(service), url: url, state: health.state(of: shown)))
    }

    private mutating func add(_ ingress: Ingress, controller: Overview.Service?) {
        let key = ingress.metadata.key
        if let controller { controllers.insert(controller.key) }
        guard isShown(ingress.annotations, of: "Ingress \(key)", ports: nil) else { return }
        for route in ingress.entrances {
            guard let host = route.host ?? ingress.addresses.first.flatMap(Self.host),
                let port = port(of: ingress, at: host, controller: controller)
            else { continue }
            let backend = route.backend.map { health.state(of: $0, in: key.namespace) }
            if let fault = backend?.fault, let service = route.backend?.service {
                problems.insert("Ingress \(key) is down: its Service \(service) \(fault)")
            }
            let states = [backend?.state, controller.map(health.state), reach(of: host, ingress)]
                .compactMap { $0 }
            let name = route.path.split(separator: "/").last ?? route.host?.split(separator: ".").first { $0 != "www" }
            all.append(
                Tile(
                    key: key, title: Title(annotations: ingress.annotations) ?? Title(name: name ?? key.name[...]),
                    url: port.url(at: host) + route.path,
                    state: states.first(where: \.isDown) ?? states.first { $0 != .up } ?? .up))
        }
    }

    /// The annotated port, or else the controller's for the scheme, preferably the standard one.
    private func port(of ingress: Ingress, at host: String, controller: Overview.Service?) -> WebPort? {
        if let chosen = ingress.annotations[WebPort.annotation].flatMap({ WebPort(chosen: $0, among: nil) }) {
            return chosen
        }
        let isSecure = ingress.hasTLS(for: host)
        let standard = WebPort(isSecure ? 443 : 80)
        let ports = controller.flatMap { routing.services[$0.key]?.proxying.ports } ?? []
        if ports.contains(where: { $0.port.number == standard?.number }) { return standard }
        let web = ports.compactMap { WebPort($0.port.number, name: $0.name) }
        return web.first { $0.isSecure == isSecure } ?? web.first ?? standard
    }

    /// Whether the visitor gets to the controller by the name `host`. Only names in `.local` are known to lbd.
    private func reach(of host: String, _ ingress: Ingress) -> Tile.State {
        guard ingress.hasStatus else { return .unsure("No address yet") }
        guard host.hasSuffix(".local") else { return .up }
        guard publishedNames.contains(host) else { return .unsure("Its name may not resolve") }
        return usesNames ? .up : .unsure("Only in the home network")
    }

    /// Whether the object wants a tile. Notes the annotations that are not valid.
    private mutating func isShown(_ annotations: [String: String], of object: String, ports: [Proxying.Port]?) -> Bool {
        func ignore(_ annotation: String, expected: String) {
            let text = shortened(annotations[annotation] ?? "", limit: TextLimit.name)
            notes.append("\(object): `\(annotation): \(text)` is ignored; use \(expected)")
        }
        if let text = annotations[WebPort.annotation], WebPort(chosen: text, among: ports) == nil {
            let port = ports == nil ? "a port number" : "the name or number of one of its TCP ports"
            ignore(WebPort.annotation, expected: "\(port), with `https:` before it for TLS")
        }
        let wish = annotations[Service.tileAnnotation].flatMap(Service.trimmed)?.lowercased() ?? "true"
        if Bool(wish) == nil { ignore(Service.tileAnnotation, expected: "`false` to hide the tile") }
        return wish != "false"
    }

    /// Drops repeated links, tells equal titles apart by their namespaces, and sorts.
    private mutating func arrange() {
        var urls: Set<String> = []
        all = all.filter { $0.url.hasPrefix("#") || urls.insert($0.url).inserted }
        for equal in Dictionary(grouping: all.indices, by: { all[$0].title.text }).values
        where Set(equal.map { all[$0].key.namespace }).count > 1 {
            for index in equal { all[index].title.text += " (\(all[index].key.namespace))" }
        }
        all = all.map { (order: Self.sortKey($0.title.text), tile: $0) }.sorted { $0.order < $1.order }.map(\.tile)
    }

    /// Ignores case, and puts "Camera 2" before "Camera 10".
    private static func sortKey(_ title: String) -> String {
        title.lowercased().split(separator: " ").map { word in
            String(repeating: "0", count: word.allSatisfy(\.isNumber) ? max(0, 8 - word.count) : 0) + word
        }.joined(separator: " ")
    }

    /// An address as URLs have it.
    private static func host(_ text: String) -> String? {
        IPAddress(text).map { $0.family == .ipv6 ? "[\($0)]" : "\($0)" }
    }
}

extension Overview.Service {
    fileprivate var key: ObjectKey { ObjectKey(namespace: namespace, name: name) }
}
