/// Why no node announces an address of a Service, as the election has found.
package enum UnservedReason: Error, Hashable, CustomStringConvertible {
    /// The lists of the API server are not complete yet.
    case clusterNotLoaded
    /// Another host uses the address too.
    case addressConflict
    /// No endpoint serves.
    case noEndpoint
    /// Only the endpoints' nodes may announce, and no endpoint names its node.
    case noEndpointNode
    /// Only the endpoints' nodes may announce the address, and lbd runs on none of them.
    case noDaemon(Set<String>)
    /// The Service's traffic is local, and this node announces the shared address for another Service.
    case ownerWithoutEndpoint(String)
    /// The address is to be announced to routers, and no peer is configured.
    case noPeers
    /// Only this node can announce the address to routers, and none of its sessions is up.
    case noSession(String)
    /// No advertisement of either kind selects this pool.
    case noAdvertisement(pool: String)
    /// The L2Advertisements of its pool are for other Services, or for no live node that could announce it.
    case notAdvertised
    /// No live node of these is in the address's network. Where the Service's traffic is local, they are the nodes with
    /// an endpoint.
    case noNodeInSubnet(among: TrafficNodes)
    /// The same for nodes with a peer.
    case noNodeWithBGPPeer(among: TrafficNodes)
    /// There are live nodes that could announce it, but all are ineligible. Ascending by name; never empty.
    case allIneligible([IneligibleNode])

    /// A node that may not announce, and why.
    package struct IneligibleNode: Hashable, Sendable {
        package internal(set) var node: String
        package internal(set) var reason: IneligibleReason

        /// The node with this name.
        package init(node: String, reason: IneligibleReason) { (self.node, self.reason) = (node, reason) }
    }

    private static let local = "its externalTrafficPolicy is Local"

    /// The reason, as messages give it after the Service's name.
    package var description: String {
        switch self {
        case .clusterNotLoaded: "lbd is still loading the cluster's state from the API server"
        case .addressConflict: "another host also uses the address, so no node announces it until the conflict ends"
        case .noEndpoint: "it has no ready endpoint"
        case .noEndpointNode: "\(Self.local), but none of its endpoints has a nodeName"
        case .noDaemon(let nodes):
            "\(Self.local), but lbd is not running where its endpoints are: \(nodes.nodeListText)"
        case .ownerWithoutEndpoint(let node):
            "\(Self.local), but it has no endpoint on node \"\(node)\", which announces the shared address"
        case .noPeers: "its pool uses BGP, but no BGP peer is configured"
        case .noSession(let node): "only node \"\(node)\" can announce it by BGP, and no BGP session is up there"
        case .noAdvertisement(let pool): "no L2Advertisement or BGPAdvertisement selects its pool \"\(pool)\""
        case .notAdvertised:
            "no L2Advertisement of its pool selects both this Service and an eligible node: check nodeSelectors, "
                + "interfaces and serviceSelectors"
        case .noNodeInSubnet(among: .everywhere): "no live node is in the address's subnet"
        case .noNodeInSubnet(among: .only(let nodes)):
            "\(Self.local), but no live node in the address's subnet has an endpoint: they are on \(nodes.nodeListText)"
        case .noNodeWithBGPPeer(among: .everywhere): "no live node has a BGP peer"
        case .noNodeWithBGPPeer(among: .only(let nodes)):
            "\(Self.local), but no live node with a BGP peer has an endpoint: they are on \(nodes.nodeListText)"
        case .allIneligible(let nodes):
            nodes.prefix(3).map { "node \"\($0.node)\" may not announce it: \($0.reason)" }.joined(separator: "; ")
        }
    }
}
