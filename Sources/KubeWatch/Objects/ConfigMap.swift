/// The part of core/v1 ConfigMap that lbd uses.
public struct ConfigMap: Hashable, Sendable {
    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// data["config"]; nil if the key is missing.
    public var config: String?
}
