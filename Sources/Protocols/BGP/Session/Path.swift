/// The attributes that can differ from route to route. The session adds the others: ORIGIN, AS_PATH, NEXT_HOP.
public struct Path: Hashable, Sendable {
    /// The most communities of each kind on a route, so that it fits in an UPDATE.
    public static let maximumCommunities = 128

    /// LOCAL_PREF: higher is better. Only sent to iBGP peers.
    public let localPreference: UInt32
    /// Standard communities, ascending.
    public let communities: [Community]
    /// Large communities, ascending.
    public let largeCommunities: [LargeCommunity]

    /// A path with these attributes. If there are more than `maximumCommunities`, the highest are left out; the
    /// configuration does not allow so many.
    public init(
        localPreference: UInt32 = 0, communities: some Sequence<Community> = [],
        largeCommunities: some Sequence<LargeCommunity> = []
    ) {
        self.localPreference = localPreference
        self.communities = Array(Set(communities).sorted().prefix(Self.maximumCommunities))
        self.largeCommunities = Array(Set(largeCommunities).sorted().prefix(Self.maximumCommunities))
    }

    /// The same path while the node drains: any other path is preferred (RFC 8326 section 4).
    public var draining: Path {
        Path(
            localPreference: 0, communities: [.gracefulShutdown] + communities.prefix(Self.maximumCommunities - 1),
            largeCommunities: largeCommunities)
    }
}
