/// A ServiceL2Status or ServiceBGPStatus of lbd's: that a node announces a Service, by layer 2 or to routers.
public struct ServiceAnnouncement: Hashable, Sendable {
    /// One of `Kind.announcements`.
    public var kind: Kind
    /// Namespace, name, uid and resourceVersion.
    public var metadata: ObjectMeta
    /// The labels metallb.io/service-namespace and metallb.io/service-name.
    public var service: ObjectKey
    /// status.node; empty until the status has been written.
    public var node: String
    /// The names in status.interfaces, or status.peers; ascending.
    public var places: [String]

    /// An announcement with these fields.
    public init(kind: Kind, metadata: ObjectMeta, service: ObjectKey, node: String, places: [String] = []) {
        self.kind = kind
        self.metadata = metadata
        self.service = service
        self.node = node
        self.places = places
    }
}

/// status of an IPAddressPool.
public struct PoolStatus: Hashable, Sendable {
    /// assignedIPv4: how many IPv4 addresses Services have.
    public var assignedIPv4: Int
    /// assignedIPv6.
    public var assignedIPv6: Int
    /// availableIPv4: how many more there are.
    public var availableIPv4: Int
    /// availableIPv6.
    public var availableIPv6: Int

    /// These counts.
    public init(assignedIPv4: Int, assignedIPv6: Int, availableIPv4: Int, availableIPv6: Int) {
        self.assignedIPv4 = assignedIPv4
        self.assignedIPv6 = assignedIPv6
        self.availableIPv4 = availableIPv4
        self.availableIPv6 = availableIPv6
    }
}
