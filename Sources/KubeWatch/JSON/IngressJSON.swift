extension Ingress {
    private struct Members: Decodable {
        let spec: Spec?
        let status: Service.Status?
    }

    private struct Spec: Decodable {
        let defaultBackend: BackendSpec?
        let rules: [Rule]?
        let tls: [TLS]?
    }

    private struct Rule: Decodable {
        let host: String?
        let http: HTTP?
    }

    private struct HTTP: Decodable {
        let paths: [Path]?
    }

    private struct Path: Decodable {
        let backend: BackendSpec?
    }

    private struct BackendSpec: Decodable {
        let service: ServiceSpec?
    }

    private struct ServiceSpec: Decodable {
        let name: String
        let port: PortSpec?
    }

    private struct PortSpec: Decodable {
        let name: String?
        let number: Int?
    }

    private struct TLS: Decodable {
        let hosts: [String]?
    }

    /// Reads networking.k8s.io/v1 Ingress.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try Members(from: decoder)
        self.init(
            metadata: metadata.identity, hosts: members.spec?.rules?.compactMap(\.host) ?? [],
            addresses: members.status?.loadBalancer?.ingress?.compactMap(\.ip) ?? [])
        createdAt = metadata.createdAt
        annotations = metadata.annotations
        tlsHosts = members.spec?.tls?.flatMap { $0.hosts ?? [] } ?? []
        let paths = members.spec?.rules?.flatMap { $0.http?.paths ?? [] } ?? []
        backends = ([members.spec?.defaultBackend] + paths.map(\.backend)).compactMap { $0?.service }.map { service in
            Backend(service: service.name, port: service.port?.name ?? "\(service.port?.number ?? 0)")
        }
    }
}
