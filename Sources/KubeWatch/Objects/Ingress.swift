/// The part of networking.k8s.io/v1 Ingress that lbd uses.
public struct Ingress: Hashable, Sendable {
    /// A port of a Service in the Ingress's namespace.
    public struct Backend: Hashable, Sendable {
        /// The Service's name.
        public var service: String
        /// The port's name, or its number in decimal. A name always has a letter.
        public var port: String
    }

    /// Where the requests for a host and a path go.
    public struct Route: Hashable, Sendable {
        /// nil for any host.
        public var host: String?
        /// A prefix, or a pattern of the controller's.
        public var path: String
        /// nil if the backend is no Service.
        public var backend: Backend?
    }

    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// metadata.creationTimestamp.
    public var createdAt = CreationTime()
    /// metadata.annotations, but only those that lbd reads.
    public var annotations: [String: String] = [:]
    /// spec.rules[].host.
    public var hosts: [String]
    /// spec.tls[].hosts; `*` for an entry without hosts.
    public var tlsHosts: [String] = []
    /// status.loadBalancer.ingress[].ip: where its controller is reached. As text: they need not parse.
    public var addresses: [String]
    /// spec.defaultBackend and spec.rules[].http.paths[].backend.
    public var backends: [Backend] = []
    /// The paths of spec.rules. A rule without paths, and an Ingress without rules, lead to spec.defaultBackend.
    public var routes: [Route] = []
    /// Whether a controller has written an address or a host name into its status.
    public var hasStatus = false
}
