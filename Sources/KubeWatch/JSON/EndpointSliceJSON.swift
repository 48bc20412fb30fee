import Wire

extension EndpointSlice {
    /// The label that names the Service of a slice.
    static let serviceLabel = "kubernetes.io/service-name"

    private enum CodingKeys: CodingKey { case addressType, endpoints, ports, subsets }

    private struct Backend: Decodable {
        let addresses: [String]?
        let nodeName: String?
        let conditions: Conditions?
        let topology: Topology?
        let hostname: String?
        let targetRef: Target?

        var endpoint: Endpoint {
            var endpoint = Endpoint(
                nodeName: nodeName ?? topology?.hostname,
                isServing: conditions?.isServing ?? true,
                address: addresses?.first)
            endpoint.isDraining = endpoint.isServing && conditions?.ready == false
            // Kubernetes sets the hostname only in the Service that the StatefulSet's serviceName names.
            endpoint.hasIdentity = hostname != nil || targetRef?.hasOrdinal == true
            return endpoint
        }
    }

    private struct Target: Decodable {
        let name: String?

        /// Whether it ends like `app-0`. A generated name ends in five characters, which may all be digits.
        var hasOrdinal: Bool {
            let bytes = (name ?? "").utf8.reversed()
            let count = bytes.prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }.count
            return (1...4).contains(count) && bytes.dropFirst(count).first == UInt8(ascii: "-")
        }
    }

    private struct PortSpec: Decodable {
        let name: String?
        let port: Int?
    }

    private struct Conditions: Decodable {
        let ready: Bool?
        let serving: Bool?

        /// One of the two is enough. With publishNotReadyAddresses an endpoint is ready whatever its pod says. A pod
        /// that ends is no longer ready, but may still serve.
        var isServing: Bool { ready ?? true || serving ?? false }
    }

    private struct Topology: Decodable {
        let hostname: String?

        enum CodingKeys: String, CodingKey { case hostname = "kubernetes.io/hostname" }
    }

    private struct Subset: Decodable {
        let addresses: [Address]?
        let notReadyAddresses: [Address]?
    }

    private struct Address: Decodable {
        let ip: String?
        let nodeName: String?
    }

    /// Reads discovery.k8s.io EndpointSlice, v1 and v1beta1. A slice without the label belongs to no Service.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let backends = try members.decodeIfPresent([Backend].self, forKey: .endpoints) ?? []
        let family = try members.decodeIfPresent(String.self, forKey: .addressType).flatMap(
            AddressFamily.init(rawValue:))
        self.init(
            metadata: metadata.identity, serviceName: metadata.labels[Self.serviceLabel] ?? "",
            addressFamily: family ?? .ipv4, endpoints: backends.map(\.endpoint))
        ports = (try members.decodeIfPresent([PortSpec].self, forKey: .ports) ?? []).compactMap { spec in
            spec.port.flatMap(UInt16.init(exactly:)).map { Port(name: spec.name ?? "", number: $0) }
        }
    }

    /// Reads core/v1 Endpoints, which have the name of their Service.
    init(endpoints metadata: Metadata, from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let subsets = try members.decodeIfPresent([Subset].self, forKey: .subsets) ?? []
        let endpoints = subsets.flatMap { subset in
            (subset.addresses ?? []).map { Endpoint(nodeName: $0.nodeName, address: $0.ip) }
                + (subset.notReadyAddresses ?? []).map {
                    Endpoint(nodeName: $0.nodeName, isServing: false, address: $0.ip)
                }
        }
        self.init(metadata: metadata.identity, serviceName: metadata.identity.key.name, endpoints: endpoints)
    }
}
