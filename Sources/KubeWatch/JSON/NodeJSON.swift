import Wire

extension Node {
    /// The label that takes a node out of load balancing.
    static let exclusionLabel = "node.kubernetes.io/exclude-from-external-load-balancers"

    private enum CodingKeys: CodingKey { case spec, status }

    private struct Spec: Decodable {
        let podCIDRs: [String]?
        let taints: [Taint]?
        let unschedulable: Bool?
    }

    private struct Status: Decodable {
        let conditions: [Condition]?
        let addresses: [Address]?
    }

    private struct Address: Decodable {
        let type: String?
        let address: String?
    }

    private struct Condition: Decodable {
        let type: String?
        let status: String?
    }

    /// Reads core/v1 Node.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let status = try members.decodeIfPresent(Status.self, forKey: .status)
        let spec = try members.decodeIfPresent(Spec.self, forKey: .spec)
        let conditions = status?.conditions ?? []
        let internalAddresses = status?.addresses?.filter { $0.type == "InternalIP" }.compactMap { entry in
            entry.address.flatMap { IPAddress($0) }
        }
        self.init(
            metadata: metadata.identity,
            isNetworkUnavailable: conditions.contains { $0.type == "NetworkUnavailable" && $0.status == "True" },
            isUnreachable: conditions.contains { $0.type == "Ready" && $0.status == "Unknown" },
            isExcluded: metadata.labels[Self.exclusionLabel] != nil, internalAddresses: internalAddresses ?? [],
            labels: metadata.labels,
            podNetworks: spec?.podCIDRs?.compactMap { Prefix($0) } ?? [])
        taints = spec?.taints ?? []
        isNotReady = conditions.contains { $0.type == "Ready" && $0.status == "False" }
        isUnschedulable = spec?.unschedulable ?? false
        k3sRole = metadata.annotations[K3sArguments.annotation].flatMap(K3sArguments.role)
    }

    /// The Nodes in the body of a list.
    public static func list(in bytes: [UInt8]) -> [Node] {
        let items = (try? Schema.node.decode(ListPage.self, from: bytes))?.items ?? []
        return items.compactMap { if case .object(.node(let node)) = $0 { node } else { nil } }
    }
}
