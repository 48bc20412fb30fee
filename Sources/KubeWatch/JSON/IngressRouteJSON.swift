private struct IngressRoute: Decodable {
    struct Spec: Decodable {
        let ingressClassName: String?
        let entryPoints: [String]?
        let parentRefs: [Reference]?
        let routes: [Route]?
        let tls: TLS?
    }

    struct Reference: Decodable {
        let namespace: String?
        let name: String
    }

    struct Route: Decodable {
        let match: String?
        let syntax: String?
        let services: [Target]?
    }

    struct Target: Decodable {
        let kind: String?
        let namespace: String?
        let name: String
        let port: JSONValue?
        let weight: Int?
    }

    struct TLS: Decodable {}

    let spec: Spec?
}

extension WebRoute {
    /// The annotation that chooses one of several controllers.
    static let classAnnotation = "kubernetes.io/ingress.class"

    /// Reads traefik.io/v1alpha1 IngressRoute.
    init(ingressRoute metadata: Metadata, from decoder: any Decoder) throws {
        let spec = try IngressRoute(from: decoder).spec
        self.init(
            kind: .ingressRoute, metadata: metadata.identity, createdAt: metadata.createdAt,
            annotations: metadata.annotations, hosts: [], addresses: [], ports: spec?.entryPoints ?? [])
        className = spec?.ingressClassName ?? annotations[Self.classAnnotation]
        parentRoutes = (spec?.parentRefs ?? []).prefix(Self.ruleLimit).map { parent in
            let namespace: String? = parent.namespace?.isEmpty == false ? parent.namespace : nil
            return ObjectKey(namespace: namespace ?? metadata.identity.key.namespace, name: parent.name)
        }
        // Traefik's chart switches TLS on for that entry point.
        if spec?.tls != nil || ports == ["websecure"] { tlsHosts = ["*"] }
        for route in spec?.routes?.prefix(Self.ruleLimit) ?? [] {
            let services = (route.services ?? []).compactMap { target -> Backend? in
                guard target.kind ?? "Service" == "Service", target.weight != 0, let port = target.port else {
                    return nil
                }
                let key = ObjectKey(namespace: target.namespace ?? metadata.identity.key.namespace, name: target.name)
                return Backend(service: key, port: port.string ?? port.text)
            }
            backends += services
            guard rules.count < Self.ruleLimit else { continue }
            rules += TraefikRule.matches(of: route.match ?? "").map {
                Rule(
                    host: $0.host, path: $0.path ?? "/", backend: services.first,
                    hasOldSyntax: $0.hasOldSyntax && route.syntax != "v2")
            }
        }
        hosts = Set(rules.compactMap(\.host)).sorted()
    }
}
