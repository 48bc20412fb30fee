/// One of MetalLB's custom resources, as it is written in the cluster.
public struct CustomResource: Hashable, Sendable {
    /// One of `Kind.custom`.
    public var kind: Kind
    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// The manifest in YAML, with the name, the labels and the `spec` alone.
    public var manifest: String
}
