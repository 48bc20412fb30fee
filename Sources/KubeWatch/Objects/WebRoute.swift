/// An Ingress, an HTTPRoute or an IngressRoute of Traefik: hosts and paths that a controller passes on to Services.
public struct WebRoute: Hashable, Sendable {
    /// A port of a Service.
    public struct Backend: Hashable, Sendable {
        /// The Service.
        public var service: ObjectKey
        /// The port's name, or its number in decimal. A name always has a letter.
        public var port: String
    }

    /// Where the requests for a host and a path go.
    public struct Rule: Hashable, Sendable {
        /// nil for any host.
        public var host: String?
        /// A prefix, or a pattern of the controller's.
        public var path: String
        /// nil if the backend is no Service.
        public var backend: Backend?
        /// Whether it has the syntax of Traefik 2, which Traefik 3 refuses by default.
        public var hasOldSyntax = false

        /// A rule with these fields.
        public init(host: String? = nil, path: String, backend: Backend? = nil, hasOldSyntax: Bool = false) {
            (self.host, self.path, self.backend, self.hasOldSyntax) = (host, path, backend, hasOldSyntax)
        }
    }

    /// A Gateway that has accepted an HTTPRoute, and which of its listeners are meant.
    struct Parent: Hashable, Sendable {
        var gateway: ObjectKey
        var sectionName: String?
        var port: Int?
    }

    /// The most rules of one route that are looked at.
    public static let ruleLimit = 200

    /// Which of the three it is.
    public var kind = Kind.ingress
    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// metadata.creationTimestamp.
    public var createdAt = CreationTime()
    /// metadata.annotations, but only those that lbd reads.
    public var annotations: [String: String] = [:]
    /// The host names that it serves.
    public var hosts: [String]
    /// Those that have TLS, with wildcards; `*` for all.
    public var tlsHosts: [String] = []
    /// Where its controller is reached. As text: they need not parse.
    public var addresses: [String]
    /// The names or numbers of the controller's ports that serve it; empty if it does not say.
    public var ports: [String] = []
    /// All Services that it names.
    public var backends: [Backend] = []
    /// Its hosts and paths, each with its first backend.
    public var rules: [Rule] = []
    /// Whether its controller has an address or a host name.
    public var hasStatus = false
    /// Why its controller does not serve it, in the controller's words.
    public var rejection: String?
    var parents: [Parent] = []
    /// The IngressRoutes that pass their requests on to this one.
    var parentRoutes: [ObjectKey] = []
    /// The class of an IngressRoute.
    var className: String?

    /// Its kind, namespace and name, for messages.
    public var title: String { "\(kind.rawValue) \(metadata.key)" }

    /// Whether `host` is served with TLS.
    public func hasTLS(for host: String) -> Bool {
        let wildcard = "*" + host.drop { $0 != "." }
        return tlsHosts.contains { $0 == host || $0 == wildcard || $0 == "*" }
    }
}
