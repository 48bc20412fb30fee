private struct HTTPRoute: Decodable {
    struct Spec: Decodable {
        let parentRefs: [Reference]?
        let hostnames: [String]?
        let rules: [Rule]?
    }

    /// To a parent or to a backend.
    struct Reference: Decodable {
        let kind: String?
        let namespace: String?
        let name: String
        let sectionName: String?
        let port: Int?
        let weight: Int?
    }

    struct Rule: Decodable {
        let matches: [Match]?
        let backendRefs: [Reference]?
    }

    struct Match: Decodable { let path: Value? }
    struct Status: Decodable { let parents: [ParentStatus]? }

    struct ParentStatus: Decodable {
        let parentRef: Reference
        let conditions: [Condition]?
    }

    struct Condition: Decodable {
        let type: String
        let status: String
        let reason: String?
    }

    let spec: Spec?
    let status: Status?
}

private struct Value: Decodable { let value: String? }

extension WebRoute {
    /// Reads gateway.networking.k8s.io HTTPRoute, v1 and v1beta1. Its rules get their hosts in `WebRoutes.resolved`.
    init(httpRoute metadata: Metadata, from decoder: any Decoder) throws {
        let route = try HTTPRoute(from: decoder)
        func key(_ reference: HTTPRoute.Reference) -> ObjectKey {
            ObjectKey(namespace: reference.namespace ?? metadata.identity.key.namespace, name: reference.name)
        }
        self.init(
            kind: .httpRoute, metadata: metadata.identity, createdAt: metadata.createdAt,
            annotations: metadata.annotations, hosts: route.spec?.hostnames ?? [], addresses: [])
        let wanted = route.spec?.parentRefs?.filter { $0.kind ?? "Gateway" == "Gateway" } ?? []
        var refusals: [HTTPRoute.Condition] = []
        for reference in wanted {
            // NGINX Gateway Fabric names the listener in the status although the route does not.
            let statuses = (route.status?.parents ?? []).filter {
                key($0.parentRef) == key(reference)
                    && [nil, $0.parentRef.sectionName].contains(reference.sectionName)
            }
            let conditions = statuses.flatMap { $0.conditions ?? [] }
            refusals += conditions.filter { $0.status == "False" }
            guard conditions.contains(where: { $0.type == "Accepted" && $0.status == "True" }) else { continue }
            parents.append(Parent(gateway: key(reference), sectionName: reference.sectionName, port: reference.port))
        }
        rejection = refusals.first { parents.isEmpty ? $0.type == "Accepted" : $0.reason == "RefNotPermitted" }?.reason
        for rule in route.spec?.rules ?? [] {
            let references = rule.backendRefs?.filter { $0.weight != 0 } ?? []
            let services = references.filter { $0.kind ?? "Service" == "Service" }
                .map { Backend(service: key($0), port: "\($0.port ?? 0)") }
            backends += services
            // A redirect has no backend, and the route of a service mesh has no Gateway.
            guard !references.isEmpty, !wanted.isEmpty else { continue }
            let paths = rule.matches?.map { $0.path?.value ?? "/" } ?? []
            rules += (paths.isEmpty ? ["/"] : paths).map { Rule(path: $0, backend: services.first) }
        }
    }
}

extension WebGateway {
    private struct Members: Decodable {
        let spec: Spec?
        let status: Status?
    }

    private struct Spec: Decodable { let listeners: [Listener]? }
    private struct Status: Decodable { let addresses: [Value]? }

    /// Reads gateway.networking.k8s.io Gateway, v1 and v1beta1.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try Members(from: decoder)
        self.init(
            metadata: metadata.identity,
            listeners: members.spec?.listeners?.filter { ["HTTP", "HTTPS"].contains($0.protocol) } ?? [],
            addresses: members.status?.addresses?.compactMap(\.value) ?? [])
    }
}
