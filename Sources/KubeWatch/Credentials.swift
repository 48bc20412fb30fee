/// How to reach the API server and authenticate to it: what a kubeconfig's current context says.
public struct Credentials: Hashable, Sendable {
    /// PEM text, or the file that holds it.
    public enum PEM: Hashable, Sendable {
        /// The text itself, decoded from a `…-data` key.
        case text(String)
        /// The absolute path of a file.
        case file(String)
    }

    /// How the client authenticates.
    public enum Identity: Hashable, Sendable {
        /// Not at all.
        case anonymous
        /// A client certificate and its key.
        case certificate(PEM, key: PEM)
        /// A bearer token.
        case token(String)
        /// The absolute path of a file that holds a bearer token and is read again when it changes.
        case tokenFile(String)
    }

    /// Where MetalLB is in the cluster.
    public struct MetalLBPlace: Hashable, Sendable {
        /// Its namespace.
        public var namespace: String
        /// The name of the Secret with the key of the gossip.
        public var secret: String

        /// In this namespace, with this Secret.
        public init(namespace: String, secret: String) {
            self.namespace = namespace
            self.secret = secret
        }
    }

    /// The server's URL, `https://HOST:PORT` (or `http://` for trying things out), without a trailing slash.
    public var server: String
    /// The CA certificates that the server's certificate is checked against; nil for those of the system.
    public var certificateAuthority: PEM?
    /// The name that the server's certificate must have; nil for the host of `server`.
    public var tlsServerName: String?
    /// insecure-skip-tls-verify: accept any certificate.
    public var skipsVerification: Bool
    /// How the client authenticates.
    public var identity: Identity
    /// Where `lbd enroll` has found MetalLB, if that is not the usual place. It is an extension of the context.
    public var metalLB: MetalLBPlace?

    /// Credentials for `server`.
    public init(
        server: String, certificateAuthority: PEM? = nil, tlsServerName: String? = nil, skipsVerification: Bool = false,
        identity: Identity = .anonymous, metalLB: MetalLBPlace? = nil
    ) {
        self.server = server
        self.certificateAuthority = certificateAuthority
        self.tlsServerName = tlsServerName
        self.skipsVerification = skipsVerification
        self.identity = identity
        self.metalLB = metalLB
    }
}
