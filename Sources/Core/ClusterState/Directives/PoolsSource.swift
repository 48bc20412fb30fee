public import KubeWatch

/// Where a pools configuration came from.
public enum PoolsSource: Hashable, Sendable {
    /// `pools.yaml` on this node.
    case file
    /// The cluster's ConfigMap: its metadata, and the text of its `config` key, unchanged.
    case configMap(ObjectMeta, text: String)
    /// MetalLB's custom resources in the cluster, and the text of their mirror. `about` are the IPAddressPools; if the
    /// resources are not valid, the first that is not. In `Directive.mirror`, `beside` are the other active pools.
    case resources(text: String, about: [ResourceReference] = [], beside: [Pool] = [])

    /// The text for the mirror; nil for the file.
    public var text: String? {
        switch self {
        case .file: nil
        case .configMap(_, let text), .resources(let text, _, _): text
        }
    }
}
