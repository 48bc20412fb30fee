import Model
import YAMLParser

/// Finds the pools in manifests: in the text of a ConfigMap, or in MetalLB's custom resources.
extension PoolsReader {
    /// The pools of the Kubernetes object `first` and of those that follow it in `documents`.
    mutating func pools(ofObjects first: YAML.Node, _ documents: inout YAML.Documents) -> Pools {
        var objects = [first]
        while let next = documents.next(&diagnostics) { objects.append(next) }
        objects = objects.flatMap { $0.objectKind == "List" ? $0["items"]?.elements ?? [] : [$0] }
        let configMaps = objects.filter { $0.objectKind == "ConfigMap" }
        let withText = configMaps.first { $0["data"]?["config"]?.string != nil }
        if objects.contains(where: { $0.objectKind == "IPAddressPool" })
            || withText == nil && objects.contains(where: \.isMetalLBs)
        {
            return pools(ofResources: objects)
        }
        if withText == nil {
            var nothing = YAML.Documents([])
            for object in objects {
                if let node = object.inline { return pools(in: node, &nothing) }
                if let node = object.textWithInline { return pools(inText: node, of: documents) }
            }
        }
        guard let configMap = withText ?? configMaps.first else {
            diagnostics.error(
                "there are no pools in this Kubernetes object of kind \(quoted(first.objectKind)): define them in a "
                    + "ConfigMap, or in an IPAddressPool with an L2Advertisement", at: first.location)
            return Pools()
        }
        guard let text = configMap["data"]?["config"], text.string != nil else {
            let others = configMap["data"]?.keys ?? []
            let hint = others.count == 1 ? ": rename \(quoted(others[0]))" : ""
            diagnostics.error(
                "the ConfigMap has no text under the key \"config\" of its data\(hint)", at: configMap.location)
            return Pools()
        }
        return pools(inText: text, of: documents)
    }

    /// The pools in the text of `node`, a scalar of `documents`.
    mutating func pools(inText node: YAML.Node, of documents: YAML.Documents) -> Pools {
        var inner = YAML.Documents(Array((node.string ?? "").utf8), at: documents.origin(of: node))
        guard let root = inner.next(&diagnostics) else { return Pools() }
        return pools(in: root, &inner)
    }
}

extension YAML.Node {
    /// Whether it is an object of MetalLB's group.
    var isMetalLBs: Bool { self["apiVersion"]?.string?.hasPrefix("metallb.io/") == true }

    /// Whether its kind is one that only MetalLB has. Calico has a BGPPeer too.
    var hasMetalLBsKind: Bool { ["IPAddressPool", "L2Advertisement", "BGPAdvertisement"].contains(objectKind) }

    /// The value of `configInline`, which the values of MetalLB's Helm chart have up to version 0.12, wherever that is
    /// in the node: Flux, k3s and Argo CD have the values in objects of their own.
    var inline: YAML.Node? {
        guard case .mapping(let entries) = content else { return nil }
        return self["configInline"] ?? entries.lazy.compactMap(\.value.inline).first
    }

    /// The text in the node that has the values with `configInline`.
    fileprivate var textWithInline: YAML.Node? {
        switch content {
        case .mapping(let entries): entries.lazy.compactMap(\.value.textWithInline).first
        case .scalar(let scalar): scalar.text.contains("configInline:") ? self : nil
        default: nil
        }
    }

    /// The kind of the Kubernetes object; without a kind, an object with `data` is a ConfigMap.
    var objectKind: String { self["kind"]?.string ?? (self["data"] == nil ? "" : "ConfigMap") }

    /// `metadata.name` of the Kubernetes object.
    var objectName: String? { self["metadata"]?["name"]?.string }

    /// The keys of a mapping.
    var keys: [String] {
        if case .mapping(let entries) = content { entries.map(\.key) } else { [] }
    }
}
