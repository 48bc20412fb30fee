import KubeWatch
import Model
import Wire

/// A container image, named as its runtime reports it: `nginx` is `docker.io/library/nginx:latest`.
struct Image: Hashable, Sendable {
    /// The registry's name or address, and its port if the reference has one.
    private let host: String
    private let port: UInt16?
    /// The repository, with the digest or else the tag.
    private let path: String

    init(_ reference: String) {
        var parts = reference.split(separator: "/")
        let hasRegistry = parts.count > 1 && (parts[0] == "localhost" || parts[0].contains { $0 == "." || $0 == ":" })
        var registry = hasRegistry ? parts.removeFirst() : "docker.io"
        port = registry.lastIndex(of: ":").flatMap { UInt16(registry[$0...].dropFirst()) }
        if port != nil, let colon = registry.lastIndex(of: ":") { registry = registry[..<colon] }
        host = registry == "index.docker.io" ? "docker.io" : registry.lowercased().filter { $0 != "[" && $0 != "]" }
        if host == "docker.io", parts.count == 1 { parts.insert("library", at: 0) }
        let name = parts.joined(separator: "/")
        let repository = name.prefix { $0 != ":" && $0 != "@" }
        path =
            name.firstIndex(of: "@").map { String(repository + name[$0...]) }
            ?? (name == repository ? name + ":latest" : name)
    }

    /// Whether a pull has to look up the registry's name.
    var needsResolver: Bool { host != "localhost" && IPAddress(host) == nil }

    /// The Service that a pull goes to: by its address, its node port, a name that the cluster gives it, or a route.
    func registry(among services: [Service], routes: [WebRoute]) -> ObjectKey? {
        let routes = routes.filter { $0.hosts.contains(host) }
        return services.first { isPulled(from: $0, through: routes) }?.metadata.key
    }

    private func isPulled(from service: Service, through routes: [WebRoute]) -> Bool {
        let hasPort = service.ports.contains { port == nil ? [80, 443].contains($0.number) : $0.number == port }
        if port != nil, service.proxying.ports.contains(where: { $0.nodePort == port }) { return true }
        if let address = IPAddress(host) { return hasPort && service.hasAddress(address) }
        let isRouted = routes.contains { route in
            route.backends.contains { $0.service == service.metadata.key }
                || hasPort && route.addresses.compactMap { IPAddress($0) }.contains(where: service.hasAddress)
        }
        let annotated = Service.hostNameAnnotations.compactMap { service.annotations[$0] }
            .flatMap { $0.lowercased().split { $0 == "," || $0.isWhitespace } }
        // A Service called `registry` is not registry.k8s.io.
        let isNamed =
            host.prefix { $0 != "." } == service.metadata.key.name && (port != nil || host.hasSuffix(".local"))
        return isRouted || hasPort && (isNamed || annotated.contains(host[...]))
    }
}
