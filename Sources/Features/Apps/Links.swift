import KubeWatch
import Model
import Wire

/// Finds where a browser can open an app.
struct Links {
    /// The annotations that are ignored, for the admin.
    private(set) var notes: [String] = []

    /// The link to a Service by its name and by its address; nil if it has no tile.
    mutating func urls(of service: Service, _ shown: Overview.Service, isController: Bool) -> (String, String)? {
        guard wantsTile(service.annotations, of: "Service \(shown.key)", ports: service.proxying.ports),
            let port = service.webPort,
            // A controller's own address only shows its error page, but it may have a dashboard on another port.
            !isController || service.annotations[WebPort.annotation] != nil
        else { return nil }
        let byAddress: String = shown.addresses.first.flatMap { Self.host($0.address) }.map(port.url) ?? ""
        return (shown.names?.first.map(port.url) ?? byAddress, byAddress)
    }

    /// Whether the entrances of a route get tiles.
    mutating func wantsTiles(_ route: WebRoute) -> Bool {
        let unknown = Spelling.unknownAnnotationWarnings(
            route.annotations.keys, among: ["monitor", "names", "tile", "title", "web-port"])
        notes += unknown.prefix(1).map { "\(route.title): \($0)" }
        return wantsTile(route.annotations, of: route.title, ports: nil)
    }

    /// The link to an entrance of a route.
    static func url(of rule: WebRoute.Rule, in route: WebRoute, controller: Service?) -> String? {
        guard let host = rule.host ?? route.addresses.first.flatMap(host) else { return nil }
        return port(of: route, at: host, offered: controller?.proxying.ports ?? []).map { $0.url(at: host) + rule.path }
    }

    /// The annotated port, or else the controller's for the scheme, preferably the standard one.
    private static func port(of route: WebRoute, at host: String, offered: [Proxying.Port]) -> WebPort? {
        if let chosen = route.annotations[WebPort.annotation].flatMap({ WebPort(chosen: $0, among: nil) }) {
            return chosen
        }
        let isSecure = route.hasTLS(for: host)
        let standard = WebPort(isSecure ? 443 : 80)
        let named = offered.filter { route.ports.contains(where: $0.isCalled) }
        if named.count == 1, route.ports.count == 1 {
            return WebPort(chosen: "\(isSecure ? "https" : "http"):\(named[0].port.number)", among: nil)
        }
        let ports = named.isEmpty ? offered : named
        if ports.contains(where: { $0.port.number == standard?.number }) { return standard }
        let web = ports.compactMap { WebPort($0.port.number, name: $0.name) }
        return web.first { $0.isSecure == isSecure } ?? web.first ?? standard
    }

    /// Whether the object wants a tile. Notes the annotations that are not valid.
    private mutating func wantsTile(
        _ annotations: [String: String], of object: @autoclosure () -> String, ports: [Proxying.Port]?
    ) -> Bool {
        var ignored: [(annotation: String, expected: String)] = []
        if let text = annotations[WebPort.annotation], WebPort(chosen: text, among: ports) == nil {
            let port = ports == nil ? "a port number" : "the name or number of one of its TCP ports"
            ignored.append((WebPort.annotation, "\(port), with `https:` before it for TLS"))
        }
        let wish: Bool? = Self.flag(Service.tileAnnotation, in: annotations)
        if wish == nil { ignored.append((Service.tileAnnotation, "`false` to hide the tile")) }
        for (annotation, expected) in ignored {
            recordInvalidAnnotation(annotation, in: annotations, of: object(), use: expected)
        }
        return wish != false
    }

    /// Whether the object's app is in the headline and the notifications. Notes an annotation that is not valid.
    mutating func isMonitored(_ annotations: [String: String], of object: String) -> Bool {
        let wish: Bool? = Self.flag(Service.monitorAnnotation, in: annotations)
        if wish == nil {
            recordInvalidAnnotation(
                Service.monitorAnnotation, in: annotations, of: object, use: "`false` for no alarms")
        }
        return wish != false
    }

    /// The value of an annotation that is true by default; nil if it is not valid.
    static func flag(_ annotation: String, in annotations: [String: String]) -> Bool? {
        Bool(annotations[annotation].flatMap(Service.trimmedOrNilIfBlank)?.lowercased() ?? "true")
    }

    private mutating func recordInvalidAnnotation(
        _ key: String, in annotations: [String: String], of object: String, use: String
    ) {
        let text: String = shortened(annotations[key] ?? "", limit: TextLimit.name)
        notes.append("\(object): \"\(key): \(text)\" is ignored; use \(use)")
    }

    /// An address as URLs have it.
    private static func host(_ text: String) -> String? {
        text.utf8.contains(UInt8(ascii: ":")) ? IPAddress(text).map { "[\($0)]" } : IPAddress(text).map { _ in text }
    }
}
