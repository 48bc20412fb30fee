public import Wire

/// A host that has conntrack entries for a shared address on this node.
public struct Sender: Hashable, Sendable {
    /// How this node reaches a host.
    public enum Path: Hashable, Sendable {
        /// On a network of the hosts, or by no route at all.
        case direct
        /// Through the router with this address.
        case router(IPAddress)
        /// It is this node, or one of its pods.
        case local
    }

    /// Its address.
    public var address: IPAddress
    /// How this node reaches it.
    public var path: Path
    /// Whether a connection is open, or has just ended.
    public var isActive: Bool
    /// Whether netfilter has translated a connection to an endpoint.
    public var isTranslated: Bool

    /// A sender with these properties.
    public init(_ address: IPAddress, path: Path = .direct, isActive: Bool, isTranslated: Bool) {
        self.address = address
        self.path = path
        self.isActive = isActive
        self.isTranslated = isTranslated
    }
}
