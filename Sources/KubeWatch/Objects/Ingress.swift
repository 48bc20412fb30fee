/// The part of networking.k8s.io/v1 Ingress that lbd uses.
public struct Ingress: Hashable, Sendable {
    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// metadata.creationTimestamp.
    public var createdAt = CreationTime()
    /// metadata.annotations, but only those that lbd reads.
    public var annotations: [String: String] = [:]
    /// spec.rules[].host.
    public var hosts: [String]
    /// spec.tls[].hosts.
    public var tlsHosts: [String] = []
    /// status.loadBalancer.ingress[].ip: where its controller is reached. As text: they need not parse.
    public var addresses: [String]
}
