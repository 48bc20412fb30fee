public import Wire

/// Announced and withdrawn routes (RFC 4271 section 4.3).
public struct Update: Hashable, Sendable {
    /// The next hop of the routes in MP_REACH_NLRI (RFC 4760 section 3, RFC 2545).
    public struct NextHop: Hashable, Sendable {
        /// The address.
        public var address: IPAddress
        /// The link-local address of the same router, beside an IPv6 address.
        public var linkLocal: IPv6Address?

        /// The next hop `address`.
        public init(_ address: IPAddress, linkLocal: IPv6Address? = nil) {
            self.address = address
            self.linkLocal = linkLocal
        }
    }

    /// MP_REACH_NLRI: announced routes of one family.
    public struct Reach: Hashable, Sendable {
        /// The family of the routes.
        public var family: RouteFamily
        /// Where the routes lead.
        public var nextHop: NextHop
        /// The routes.
        public var prefixes: [Prefix]

        /// Routes to `prefixes` by way of `nextHop`.
        public init(_ family: RouteFamily, nextHop: NextHop, prefixes: [Prefix]) {
            self.family = family
            self.nextHop = nextHop
            self.prefixes = prefixes
        }
    }

    /// MP_UNREACH_NLRI: withdrawn routes of one family.
    public struct Unreach: Hashable, Sendable {
        /// The family of the routes.
        public var family: RouteFamily
        /// The routes; none for End-of-RIB.
        public var prefixes: [Prefix]

        /// The routes to `prefixes`.
        public init(_ family: RouteFamily, prefixes: [Prefix]) {
            self.family = family
            self.prefixes = prefixes
        }
    }

    /// Withdrawn IPv4 routes.
    public var withdrawn: [Prefix] = []
    /// The attributes of all announced routes.
    public var attributes = PathAttributes()
    /// Announced IPv4 routes.
    public var announced: [Prefix] = []
    /// Announced routes in MP_REACH_NLRI.
    public var reach: Reach?
    /// Withdrawn routes in MP_UNREACH_NLRI.
    public var unreach: Unreach?

    /// The message that says that all routes of `family` have been sent (RFC 4724 section 2).
    public static func endOfRIB(_ family: RouteFamily) -> Update {
        family == .ipv4Unicast ? Update() : Update(unreach: Unreach(family, prefixes: []))
    }

    /// The family whose End-of-RIB this is; nil for any other message.
    public var endOfRIB: RouteFamily? {
        guard withdrawn.isEmpty, announced.isEmpty, reach == nil, attributes == PathAttributes() else {
            return nil
        }
        guard let unreach else { return .ipv4Unicast }
        return unreach.prefixes.isEmpty ? unreach.family : nil
    }
}
