extension ServiceAnnouncement {
    /// The label by which lbd knows its own among those of MetalLB's speakers.
    static let ownerLabel = (key: "app.kubernetes.io/managed-by", value: "lbd")
    private static let labelPrefix = "metallb.io/"

    private enum CodingKeys: CodingKey { case status }

    private struct Status: Decodable {
        struct Interface: Decodable {
            let name: String?
        }

        let node: String?
        let interfaces: [Interface]?
        let peers: [String]?
    }

    /// Reads an object of `kind`.
    init(_ kind: Kind, _ metadata: Metadata, from decoder: any Decoder) throws {
        let labels = metadata.labels
        let status = try decoder.container(keyedBy: CodingKeys.self).decodeIfPresent(Status.self, forKey: .status)
        self.init(
            kind: kind, metadata: metadata.identity,
            service: ObjectKey(
                namespace: labels[Self.labelPrefix + "service-namespace"] ?? "",
                name: labels[Self.labelPrefix + "service-name"] ?? ""),
            node: status?.node ?? "",
            places: (status?.peers ?? status?.interfaces?.compactMap(\.name) ?? []).sorted())
    }

    /// The labels that MetalLB's speakers give theirs, and the owner's. A node's name may be too long for a label.
    private var labels: [String: JSONValue] {
        var labels: [String: JSONValue] = [
            Self.ownerLabel.key: .string(Self.ownerLabel.value),
            Self.labelPrefix + "service-name": .string(service.name),
            Self.labelPrefix + "service-namespace": .string(service.namespace),
        ]
        if node.utf8.count <= 63 { labels[Self.labelPrefix + "node"] = .string(node) }
        return labels
    }

    /// The object as it is created. The server drops a status in it.
    var creation: JSONValue {
        [
            "apiVersion": .string(CustomResource.apiVersion(of: kind)), "kind": .string(kind.rawValue),
            "metadata": [
                "name": .string(metadata.key.name), "namespace": .string(metadata.key.namespace),
                "labels": .object(labels),
            ],
        ]
    }

    /// The patch that sets the status.
    var statusPatch: JSONValue {
        let places: JSONValue =
            kind == .serviceBGPStatus
            ? .array(self.places.map { .string($0) }) : .array(self.places.map { ["name": .string($0)] })
        return [
            "status": [
                "node": .string(node), "serviceName": .string(service.name),
                "serviceNamespace": .string(service.namespace),
                kind == .serviceBGPStatus ? "peers" : "interfaces": places,
            ]
        ]
    }
}

extension PoolStatus {
    /// The patch that sets the status.
    var patch: JSONValue {
        [
            "status": [
                "assignedIPv4": .integer(assignedIPv4), "assignedIPv6": .integer(assignedIPv6),
                "availableIPv4": .integer(availableIPv4), "availableIPv6": .integer(availableIPv6),
            ]
        ]
    }
}
