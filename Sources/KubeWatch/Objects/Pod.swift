/// The parts of MetalLB that run as Pods.
public enum MetalLBComponent: String, Hashable, Sendable {
    /// Gives Services their addresses.
    case controller = "controller"
    /// Announces the addresses, one on each node.
    case speaker = "speaker"
}

/// The part of core/v1 Pod that lbd uses. It watches those in MetalLB's namespace.
public struct Pod: Hashable, Sendable {
    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// spec.nodeName; nil until it has a node.
    public var nodeName: String?
    /// status.phase: `Pending`, `Running`, `Succeeded`, `Failed` or `Unknown`; empty if unset.
    public var phase: String
    /// The part of MetalLB that it is by its labels, as the plain manifests or the Helm chart set them; nil for other
    /// Pods.
    public var component: MetalLBComponent?
    /// metadata.deletionTimestamp is set: the Pod is being ended.
    public var isBeingDeleted: Bool

    /// A Pod with these fields.
    public init(
        metadata: ObjectMeta, nodeName: String? = nil, phase: String, component: MetalLBComponent? = .controller,
        isBeingDeleted: Bool = false
    ) {
        self.metadata = metadata
        self.nodeName = nodeName
        self.phase = phase
        self.component = component
        self.isBeingDeleted = isBeingDeleted
    }
}
