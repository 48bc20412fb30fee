public import Wire

/// Proxy ARP or NDP for an address whose owner's daemon is stalled: the replies name the owner's MAC address.
public struct Proxy: Hashable, Sendable {
    /// The interface on which the clients' requests arrive.
    public var interfaceIndex: UInt32
    /// The owner's MAC address.
    public var owner: MACAddress
    /// The nodes' own addresses. They get no reply, which they would take for a sign that the owner's daemon runs.
    public var nodes: Set<IPAddress>

    /// A proxy with these properties.
    public init(on interfaceIndex: UInt32, for owner: MACAddress, nodes: Set<IPAddress>) {
        (self.interfaceIndex, self.owner, self.nodes) = (interfaceIndex, owner, nodes)
    }

    /// Whether `request` comes from a client. A probe has no sender, and may be a node's.
    func shouldReply(to request: Request) -> Bool {
        request.senderAddress.rawValue != 0 && !nodes.contains(request.senderAddress)
    }
}
