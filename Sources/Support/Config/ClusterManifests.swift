import KubeWatch

/// MetalLB's custom resources in its namespace. They are read as one text, like a file with the same manifests.
package struct ClusterManifests {
    private var resources: [Kind: [ObjectKey: CustomResource]] = [:]
    private var listed: Set<Kind> = []
    private var forbidden: Set<Kind> = []

    package init() {}

    /// Whether all of them are known.
    package var isComplete: Bool { listed.isSuperset(of: Kind.custom) }
    /// Whether the server has listed each kind, or refused to.
    package var isAnswered: Bool { listed.union(forbidden).isSuperset(of: Kind.custom) }

    /// Applies a change of custom resources.
    package mutating func apply(_ change: Change) {
        switch change {
        case .upserted(.resource(let resource)):
            resources[resource.kind, default: [:]][resource.metadata.key] = resource
        case .deleted(let kind, let key): resources[kind]?[key] = nil
        case .synced(let kind): listed.insert(kind)
        case .forbidden(let kind, _): forbidden.insert(kind)
        case .upserted, .interrupted: break
        }
    }

    /// All resources, IPAddressPools first; empty if there is no IPAddressPool.
    package var activeResources: [CustomResource] {
        guard resources[.ipAddressPool]?.isEmpty == false else { return [] }
        return Kind.custom.flatMap { kind in
            (resources[kind] ?? [:]).values.sorted { $0.metadata.key < $1.metadata.key }
        }
    }
}

extension [CustomResource] {
    private static let separator = "---\n"

    /// All manifests.
    package var text: String { map(\.manifest).joined(separator: Self.separator) }

    /// The resource whose manifest has the line `number` of `text`.
    package func resource(atLine number: Int) -> CustomResource? {
        var end = 0
        return first { resource in
            end += resource.manifest.utf8.count { $0 == UInt8(ascii: "\n") } + 1
            return number <= end
        }
    }
}
