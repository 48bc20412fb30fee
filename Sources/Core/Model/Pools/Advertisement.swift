public import BGP

/// One of a bgp pool's `bgp-advertisements`, or a BGPAdvertisement as it concerns one pool.
public struct Advertisement: Hashable, Sendable {
    /// `aggregation-length`: the prefix length that IPv4 addresses are announced with.
    public var aggregationLength: Int
    /// `aggregation-length-v6`: the prefix length that IPv6 addresses are announced with.
    public var aggregationLengthIPv6: Int
    /// `localpref`: LOCAL_PREF towards iBGP peers (RFC 4271 section 5.1.5).
    public var localPreference: UInt32
    /// `communities`: those attached, aliases resolved, ascending.
    public var communities: [Community]
    /// The large ones of `communities`, ascending.
    public var largeCommunities: [LargeCommunity]
    /// `nodeSelectors` of a BGPAdvertisement: the nodes that announce, any of these; all where empty.
    public var nodeSelectors: [LabelSelector] = []
    /// `serviceSelectors` of a BGPAdvertisement: the Services that it is for, any of these; all where empty.
    public var serviceSelectors: [LabelSelector] = []
    /// `peers` of a BGPAdvertisement: the names of the BGPPeers to announce to; all routers where empty.
    public var peers: Set<String> = []

    /// An advertisement with these settings.
    public init(
        aggregationLength: Int = 32, aggregationLengthIPv6: Int = 128, localPreference: UInt32 = 0,
        communities: [Community] = [], largeCommunities: [LargeCommunity] = []
    ) {
        self.aggregationLength = aggregationLength
        self.aggregationLengthIPv6 = aggregationLengthIPv6
        self.localPreference = localPreference
        self.communities = communities
        self.largeCommunities = largeCommunities
    }

    /// Whether `peer` is one of the routers to announce to.
    package func appliesToPeer(_ peer: Peer) -> Bool { peers.isEmpty || peer.resourceName.map(peers.contains) ?? false }
}
