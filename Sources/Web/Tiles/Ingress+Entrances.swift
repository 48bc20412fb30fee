import KubeWatch

extension Ingress {
    /// The most routes of one Ingress that are looked at.
    private static let routeLimit = 200

    /// The routes at which people begin: the root of each host, or else the shortest path to each backend. Their paths
    /// have no first slash, and end before any pattern.
    var entrances: [Route] {
        let usable = routes.prefix(Self.routeLimit).map { route in
            var route = route
            let plain = route.path.drop { $0 == "/" }.prefix(200).prefix {
                $0.isASCII && ($0.isLetter || $0.isNumber || "/-_.~".contains($0))
            }
            route.path = String(plain.last == "." ? plain.dropLast() : plain)
            return route
        }.filter { $0.host?.hasPrefix("*") != true && !$0.path.hasPrefix(".well-known") }
        var found: [Route] = []
        for route in usable.sorted(by: { $0.path.count < $1.path.count })
        where !found.contains(where: { $0.host == route.host && ($0.path.isEmpty || $0.backend == route.backend) }) {
            found.append(route)
        }
        return found
    }

    /// Whether spec.tls covers `host`.
    func hasTLS(for host: String) -> Bool {
        let wildcard = "*" + host.drop { $0 != "." }
        return tlsHosts.contains { $0 == host || $0 == wildcard || $0 == "*" }
    }
}
