extension Pod {
    private enum CodingKeys: CodingKey { case spec, status }

    /// The labels that name MetalLB and the part of it: in its manifests, and in its Helm chart.
    private static let componentLabels = [
        (name: "app", component: "component"),
        (name: "app.kubernetes.io/name", component: "app.kubernetes.io/component"),
    ]

    private struct Spec: Decodable {
        let nodeName: String?
    }

    private struct Status: Decodable {
        let phase: String?
    }

    /// Reads core/v1 Pod.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let spec = try members.decodeIfPresent(Spec.self, forKey: .spec)
        let status = try members.decodeIfPresent(Status.self, forKey: .status)
        self.init(
            metadata: metadata.identity, nodeName: spec?.nodeName, phase: status?.phase ?? "",
            component: Self.componentLabels.lazy.filter { metadata.labels[$0.name] == "metallb" }
                .compactMap { metadata.labels[$0.component].flatMap(MetalLBComponent.init) }.first,
            isBeingDeleted: metadata.isBeingDeleted)
    }
}
