public import KubeWatch

/// An invalid part of a pools configuration. The rest is active without it, or with what the part said before.
public struct PoolsProblem: Hashable, Sendable {
    /// The error, and what follows for the part, as people read it.
    public var problem: String
    /// The object in the cluster with the error; nil if that is the ConfigMap, or a file.
    public var object: ResourceReference?

    /// A problem with these fields.
    public init(_ problem: String, in object: ResourceReference? = nil) {
        self.problem = problem
        self.object = object
    }
}

/// An object that a Kubernetes Event or a status is about.
public struct ResourceReference: Hashable, Sendable {
    /// Its kind.
    public var kind: Kind
    /// Its metadata.
    public var metadata: ObjectMeta

    /// Refers to this object.
    public init(kind: Kind, metadata: ObjectMeta) {
        self.kind = kind
        self.metadata = metadata
    }
}
