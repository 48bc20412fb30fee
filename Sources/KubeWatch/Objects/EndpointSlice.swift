public import Wire

/// The part of discovery.k8s.io EndpointSlice (v1, v1beta1) that lbd uses. A core/v1 Endpoints object of an old server
/// is read as one slice of the same name.
public struct EndpointSlice: Hashable, Sendable {
    /// One backend.
    public struct Endpoint: Hashable, Sendable {
        /// endpoints[].nodeName, else (v1beta1) topology["kubernetes.io/hostname"]; nil if neither is set.
        public var nodeName: String?
        /// Whether kube-proxy sends traffic to it: conditions.ready is true or unset, or conditions.serving is true.
        public var isServing: Bool
        /// Whether it serves but is terminating. kube-proxy uses it only if no endpoint is ready.
        public var isDraining = false
        /// Whether its pod is an individual, as a StatefulSet's is: it has a hostname, or a name with an ordinal.
        public var hasIdentity = false
        /// endpoints[].addresses[0], which kube-proxy sends to. It identifies a backend that is in two slices.
        public var address: String?

        /// A backend on `nodeName`.
        public init(nodeName: String?, isServing: Bool = true, address: String? = nil) {
            self.nodeName = nodeName
            self.isServing = isServing
            self.address = address
        }
    }

    /// One of `ports`: where the slice's backends listen.
    public struct Port: Hashable, Sendable {
        /// The name of the Service's port that it belongs to.
        public var name: String
        /// The number, with a named `targetPort` resolved.
        public var number: UInt16
    }

    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// The label kubernetes.io/service-name: the Service, in the same namespace, that the slice belongs to.
    public var serviceName: String
    /// addressType; a Service of both families has slices of each.
    public var addressFamily: AddressFamily
    /// endpoints.
    public var endpoints: [Endpoint]
    /// ports; empty for core/v1 Endpoints.
    public var ports: [Port] = []

    /// A slice of the backends of the Service `serviceName`.
    public init(
        metadata: ObjectMeta, serviceName: String, addressFamily: AddressFamily = .ipv4, endpoints: [Endpoint]
    ) {
        self.metadata = metadata
        self.serviceName = serviceName
        self.addressFamily = addressFamily
        self.endpoints = endpoints
    }

    /// The key of the Service that the slice belongs to.
    public var serviceKey: ObjectKey {
        ObjectKey(namespace: metadata.key.namespace, name: serviceName)
    }
}
