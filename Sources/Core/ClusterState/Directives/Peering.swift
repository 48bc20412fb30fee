public import BGP
public import Wire

/// A session with a router that this node is to have.
public struct Peering: Hashable, Sendable {
    /// The router, as the pools' configuration has it.
    public var peer: Peer
    /// This node's BGP identifier.
    public var routerID: IPv4Address
    /// The next hop of IPv4 routes over an IPv6 connection; nil for this node's end of the connection, if the router
    /// accepts that.
    public var ipv4NextHop: IPv4Address?
    /// The next hop of IPv6 routes over an IPv4 connection; nil if this node has no IPv6 address: then none are
    /// announced.
    public var ipv6NextHop: IPv6Address?

    /// The peering of the node `name` with `peer`. `addresses` are the node's own.
    package init(_ peer: Peer, node name: String, addresses: [IPAddress]) {
        self.peer = peer
        let ipv4 = addresses.lazy.compactMap { if case .v4(let address) = $0 { address } else { nil } }.first
        let ipv6 = addresses.lazy.compactMap { if case .v6(let address) = $0 { address } else { nil } }.first
        routerID = RouterID.choose(configured: peer.routerID, nodeAddress: ipv4, nodeName: name)
        ipv4NextHop = peer.address.family == .ipv6 ? ipv4 : nil
        ipv6NextHop = peer.address.family == .ipv4 ? ipv6 : nil
    }
}

/// The Balancer's commands for the BGP sessions.
public enum BGPDirective: Hashable, Sendable {
    /// Have a session with each of these peers and with no others. Peers that are dropped are notified.
    case with([Peering])
    /// Announce these routes and no others. Before this, nothing is announced.
    case routes([Prefix: PeerPaths])
    /// Change these routes; nil withdraws a route.
    case change([Prefix: PeerPaths?])
    /// Withdraw all routes, then end all sessions with this shutdown message; `PeeringReport.ended` follows.
    case end(text: String)
    /// End at once, so that the peers keep the routes for the daemon that follows.
    case pause
}

/// What the BGP sessions report to the Balancer.
public enum PeeringReport: Hashable, Sendable {
    /// A change in the session with a peer.
    case session(Peering, BGP.Report)
    /// All sessions have ended, as was asked for.
    case ended
}
