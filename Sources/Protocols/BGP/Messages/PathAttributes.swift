public import Wire

/// The attributes that an UPDATE gives to all its routes (RFC 4271 section 5). Attributes that lbd neither sends nor
/// uses are checked on arrival, and not kept.
public struct PathAttributes: Hashable, Sendable {
    /// Where a route originates.
    public enum Origin: UInt8, Hashable, Sendable {
        /// Inside the AS (IGP), like all routes of lbd.
        case igp = 0
        /// In EGP, the protocol before BGP.
        case egp = 1
        /// Elsewhere (INCOMPLETE).
        case incomplete = 2
    }

    /// ORIGIN.
    public var origin: Origin?
    /// AS_PATH.
    public var asPath: ASPath?
    /// NEXT_HOP: the next hop of the IPv4 routes that are not in MP_REACH_NLRI.
    public var nextHop: IPv4Address?
    /// MULTI_EXIT_DISC.
    public var multiExitDiscriminator: UInt32?
    /// LOCAL_PREF: higher is better. Only used inside an AS.
    public var localPreference: UInt32?
    /// COMMUNITIES (RFC 1997).
    public var communities: [Community] = []
    /// LARGE_COMMUNITY (RFC 8092).
    public var largeCommunities: [LargeCommunity] = []
}
