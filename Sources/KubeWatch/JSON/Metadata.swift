/// The members of metav1.ObjectMeta that are read.
struct Metadata: Decodable {
    /// Namespace, name, uid and resourceVersion.
    let identity: ObjectMeta
    /// creationTimestamp.
    let createdAt: CreationTime
    /// Annotations under one of `annotationPrefixes`.
    let annotations: [String: String]
    /// All labels: administrators choose objects by any of them.
    let labels: [String: String]
    /// deletionTimestamp is set.
    let isBeingDeleted: Bool
    /// metadata.finalizers while the object is being deleted; else empty.
    let finalizers: [String]

    /// The prefixes of the annotations that lbd reads. Others can be large, and are not kept. MetalLB's and lbd's are
    /// short, so that misspelt annotations are found too.
    static let annotationPrefixes =
        [
            "metallb", "lbd", "kube-vip.io/loadbalancerIPs", "lbipam.cilium.io/", "io.cilium/lb-ipam-",
            "purelb.io/addresses", Service.forwardAllAnnotation, WebRoute.classAnnotation, K3sArguments.annotation,
        ] + Service.hostNameAnnotations

    private enum CodingKeys: CodingKey {
        case name, namespace, uid, resourceVersion, annotations, labels, creationTimestamp, deletionTimestamp
        case finalizers
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let key = ObjectKey(
            namespace: try members.decodeIfPresent(String.self, forKey: .namespace) ?? "",
            name: try members.decode(String.self, forKey: .name))
        identity = ObjectMeta(
            key: key, uid: try members.decodeIfPresent(String.self, forKey: .uid) ?? "",
            resourceVersion: try members.decodeIfPresent(String.self, forKey: .resourceVersion) ?? "")
        createdAt = CreationTime(try members.decodeIfPresent(String.self, forKey: .creationTimestamp) ?? "")
        annotations = try Self.annotations(in: members)
        labels = try members.decodeIfPresent([String: String].self, forKey: .labels) ?? [:]
        isBeingDeleted = try members.decodeIfPresent(String.self, forKey: .deletionTimestamp) != nil
        finalizers = isBeingDeleted ? try members.decodeIfPresent([String].self, forKey: .finalizers) ?? [] : []
    }

    /// The annotations under one of `annotationPrefixes`.
    private static func annotations(in members: KeyedDecodingContainer<CodingKeys>) throws -> [String: String] {
        guard members.contains(.annotations), try !members.decodeNil(forKey: .annotations) else { return [:] }
        let map = try members.nestedContainer(keyedBy: MapKey.self, forKey: .annotations)
        var result: [String: String] = [:]
        for entry in map.allKeys where annotationPrefixes.contains(where: { entry.stringValue.hasPrefix($0) }) {
            result[entry.stringValue] = try map.decode(String.self, forKey: entry)
        }
        return result
    }

    /// A key of a map.
    private struct MapKey: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) {
            self.stringValue = stringValue
        }

        init?(intValue: Int) {
            nil
        }
    }
}
