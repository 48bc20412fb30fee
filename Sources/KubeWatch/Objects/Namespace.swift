/// The part of core/v1 Namespace that lbd uses.
public struct Namespace: Hashable, Sendable {
    /// Name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// metadata.labels.
    public var labels: [String: String] = [:]
}
