/// The routes of all kinds, and the Gateways that HTTPRoutes refer to.
public struct WebRoutes: Hashable, Sendable {
    /// The most layers of IngressRoutes below one without parents.
    private static let depthLimit: Int = 8

    private var byKind: [Kind: [ObjectKey: WebRoute]] = [:]
    private var gateways: [ObjectKey: WebGateway] = [:]

    /// No routes.
    public init() {}

    /// Adds or replaces `route`.
    public mutating func update(_ route: WebRoute) { byKind[route.kind, default: [:]][route.metadata.key] = route }

    /// Adds or replaces `gateway`.
    public mutating func update(_ gateway: WebGateway) { gateways[gateway.metadata.key] = gateway }

    /// Removes a route or a Gateway.
    public mutating func remove(_ kind: Kind, _ key: ObjectKey) {
        if kind == .gateway { gateways[key] = nil } else { byKind[kind]?[key] = nil }
    }

    /// The backends of all routes, in no order.
    public var backends: [WebRoute.Backend] { byKind.values.flatMap { $0.values.flatMap(\.backends) } }

    /// All routes, ascending. Only an Ingress has its controller's addresses itself: the others get them here, from
    /// their Gateways or from Traefik's among the `services`.
    public func resolved(among services: some Sequence<Service>) -> [WebRoute] {
        let traefiks = byKind[.ingressRoute]?.isEmpty == false ? services.filter(\.isTraefik) : []
        let layered: [ObjectKey: WebRoute] = reachableIngressRoutes
        let parents = Set<ObjectKey>(layered.values.flatMap(\.parentRoutes))
        return byKind.values.flatMap(\.values).map { route in
            var route = route
            if route.kind == .httpRoute { route.attach(to: gateways) }
            if route.kind == .ingressRoute, let reachable = layered[route.metadata.key] {
                route = reachable
                route.attach(toOneOf: traefiks)
                // A parent serves only what its children match.
                if parents.contains(route.metadata.key) { route.rules.removeAll { $0.backend == nil } }
            }
            return route
        }.sorted { ($0.metadata.key, $0.kind) < ($1.metadata.key, $1.kind) }
    }

    /// The IngressRoutes that requests can reach, each with what it inherits. Traefik refuses a child with a missing
    /// parent, and one with entry points or TLS of its own.
    private var reachableIngressRoutes: [ObjectKey: WebRoute] {
        let all: [ObjectKey: WebRoute] = byKind[.ingressRoute] ?? [:]
        var reached: [ObjectKey: WebRoute] = all.filter { $0.value.parentRoutes.isEmpty }
        for _ in 0..<Self.depthLimit where reached.count < all.count {
            let above: [ObjectKey: WebRoute] = reached
            for (key, var child) in all where above[key] == nil && child.ports.isEmpty && child.tlsHosts.isEmpty {
                let parents: [WebRoute] = child.parentRoutes.compactMap { above[$0] }
                guard parents.count == child.parentRoutes.count else { continue }
                child.inherit(from: parents)
                reached[key] = child
            }
        }
        return reached
    }
}

extension WebRoute {
    fileprivate mutating func attach(to gateways: [ObjectKey: WebGateway]) {
        var served: Set<String> = []
        for parent in parents {
            guard let gateway = gateways[parent.gateway] else { continue }
            addresses += gateway.addresses
            for listener in gateway.listeners
            where parent.sectionName ?? listener.name == listener.name && parent.port ?? listener.port == listener.port
            {
                let names = listener.served(of: hosts)
                guard hosts.isEmpty || !names.isEmpty else { continue }
                served.formUnion(names)
                ports.append("\(listener.port)")
                if listener.protocol == "HTTPS" { tlsHosts += names.isEmpty ? ["*"] : names }
            }
        }
        hasStatus = !addresses.isEmpty
        if !served.isEmpty { hosts = served.sorted() }
        guard !hosts.isEmpty else { return }
        let pairs = rules.lazy.flatMap { [hosts] rule in
            hosts.map { Rule(host: $0, path: rule.path, backend: rule.backend) }
        }
        rules = Array(pairs.prefix(Self.ruleLimit))
    }

    /// A request has to match a rule of a parent, and then one of the child.
    fileprivate mutating func inherit(from parents: [WebRoute]) {
        let own: [Rule] = rules
        rules = []
        for parent in parents {
            for outer in parent.rules where rules.count < Self.ruleLimit {
                let joined: [Rule] = own.compactMap { $0.nested(in: outer) }
                tlsHosts += joined.map { $0.host ?? "*" }.filter(parent.hasTLS)
                rules += joined
            }
            ports += parent.ports.filter { !ports.contains($0) }
            className = className ?? parent.className
            annotations.merge(parent.annotations) { own, _ in own }
        }
        hosts = Set(rules.compactMap(\.host)).sorted()
    }

    /// An IngressRoute has no status. Traefik's chart names its Service after the class, and the ports after the entry
    /// points.
    fileprivate mutating func attach(toOneOf traefiks: [Service]) {
        func exposes(_ service: Service) -> Bool { service.proxying.ports.contains { ports.contains($0.name) } }
        func rank(_ service: Service) -> (Int, Int, CreationTime, ObjectKey) {
            let key = service.metadata.key
            return (exposes(service) ? 0 : 1, key.name == className ?? "traefik" ? 0 : 1, service.createdAt, key)
        }
        // The entry point of the dashboard is usually not exposed.
        guard ports != ["traefik"] || traefiks.contains(where: exposes) else {
            (hosts, rules) = ([], [])
            return
        }
        for case .ip(let address) in traefiks.min(by: { rank($0) < rank($1) })?.ingress ?? [] {
            addresses.append(address)
        }
        hasStatus = !addresses.isEmpty
    }
}

extension WebRoute.Rule {
    /// The rule for the requests that match `outer` and then this one; nil if none can.
    fileprivate func nested(in outer: WebRoute.Rule) -> WebRoute.Rule? {
        guard host == nil || outer.host == nil || host == outer.host else { return nil }
        var rule: WebRoute.Rule = self
        (rule.host, rule.hasOldSyntax) = (host ?? outer.host, hasOldSyntax || outer.hasOldSyntax)
        if outer.path.hasPrefix(path) {
            rule.path = outer.path
        } else if !path.hasPrefix(outer.path) {
            // Both match only if a middleware of the parent strips its prefix.
            rule.path = outer.path.dropLast(outer.path.hasSuffix("/") ? 1 : 0) + path
        }
        return rule
    }
}

extension Service {
    /// Whether this is the LoadBalancer Service of Traefik.
    public var isTraefik: Bool {
        let names: [String?] = [selector["app.kubernetes.io/name"], selector["app"], metadata.key.name]
        return isLoadBalancer && (names.contains("traefik") || names.contains("rke2-traefik"))
    }
}
