import Wire

extension Service {
    private enum CodingKeys: CodingKey { case spec, status }

    private struct Spec: Decodable {
        let type: String?
        let loadBalancerIP: String?
        let loadBalancerClass: String?
        let externalTrafficPolicy: String?
        let externalIPs: [String]?
        let ipFamilies: [String]?
        let ipFamilyPolicy: String?
        let clusterIP: String?
        let clusterIPs: [String]?
        let internalTrafficPolicy: String?
        let sessionAffinity: String?
        let loadBalancerSourceRanges: [String]?
        let ports: [PortSpec]?
        let selector: [String: String]?
    }

    private struct PortSpec: Decodable {
        let `protocol`: String?
        let port: UInt16
        let nodePort: UInt16?
        let name: String?
        let appProtocol: String?
    }

    /// An Ingress has the same.
    struct Status: Decodable {
        let loadBalancer: LoadBalancer?
    }

    struct LoadBalancer: Decodable {
        let ingress: [IngressStatus]?
    }

    struct IngressStatus: Decodable {
        let ip: String?
        let ipMode: String?
        let hostname: String?

        var ingress: Ingress? {
            if let ip, !ip.isEmpty { return ipMode == "Proxy" ? .proxy(ip) : .ip(ip) }
            if let hostname, !hostname.isEmpty { return .hostname(hostname) }
            return nil
        }
    }

    /// Reads core/v1 Service.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let spec = try members.decodeIfPresent(Spec.self, forKey: .spec)
        let status = try members.decodeIfPresent(Status.self, forKey: .status)
        self.init(
            metadata: metadata.identity, labels: metadata.labels,
            annotations: metadata.annotations.filter { $0.key != Lease.addressesAnnotation },
            isBeingDeleted: metadata.isBeingDeleted, finalizers: metadata.finalizers,
            isLoadBalancer: spec?.type == "LoadBalancer",
            loadBalancerIP: Self.unlessEmpty(spec?.loadBalancerIP),
            loadBalancerClass: Self.unlessEmpty(spec?.loadBalancerClass),
            isTrafficLocal: spec?.externalTrafficPolicy == "Local", ipFamilies: spec?.ipFamilies ?? [],
            ipFamilyPolicy: spec?.ipFamilyPolicy.flatMap(FamilyPolicy.init), clusterIP: spec?.clusterIP ?? "",
            ports: try (spec?.ports ?? []).map(Self.port),
            selector: spec?.selector ?? [:], ingress: status?.loadBalancer?.ingress?.compactMap(\.ingress) ?? [],
            externalIPs: spec?.externalIPs ?? [])
        createdAt = metadata.createdAt
        if let spec { proxying = Self.proxying(spec, ports: ports) }
        let web = (spec?.ports ?? []).filter { $0.protocol ?? "TCP" == "TCP" }
            .compactMap { WebPort($0.port, name: $0.name, appProtocol: $0.appProtocol) }
        let chosen = annotations[WebPort.annotation].flatMap { WebPort(chosen: $0, among: proxying.ports) }
        webPort = chosen ?? WebPort.best(of: web)
    }

    private static func proxying(_ spec: Spec, ports: [Port]) -> Proxying {
        // The API server allows spaces around a range.
        let ranges = (spec.loadBalancerSourceRanges ?? []).map { Prefix($0.filter { !$0.isWhitespace }) }
        return Proxying(
            ports: zip(spec.ports ?? [], ports).map { .init(name: $0.name ?? "", port: $1, nodePort: $0.nodePort) },
            secondClusterIP: spec.clusterIPs?.dropFirst().first.flatMap { IPAddress($0) },
            sourceRanges: ranges.isEmpty ? nil : ranges.compactMap { $0 },
            isInternalTrafficLocal: spec.internalTrafficPolicy == "Local",
            hasAffinity: spec.sessionAffinity == "ClientIP")
    }

    private static func unlessEmpty(_ text: String?) -> String? {
        text?.isEmpty == false ? text : nil
    }

    private static func port(_ spec: PortSpec) throws -> Port {
        guard let transport = TransportProtocol(rawValue: spec.protocol ?? "TCP") else {
            throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "an unknown protocol"))
        }
        return Port(transport, spec.port)
    }

    /// The Services in the body of a list.
    public static func list(in bytes: [UInt8]) -> [Service] {
        let items = (try? Schema.service.decode(ListPage.self, from: bytes))?.items ?? []
        return items.compactMap { if case .object(.service(let service)) = $0 { service } else { nil } }
    }
}
