public import Wire

/// The settings of a `Session`. Those of its connections (port, source address, TCP-MD5, TTL) are in `Way`.
public struct Settings: Hashable, Sendable {
    /// How long the peer is asked to keep this node's routes while its daemon restarts.
    public struct Restart: Hashable, Sendable {
        /// The restart time of RFC 4724, 1 to 4095 s.
        public var restartTimeSeconds: UInt16
        /// The time of RFC 9494 that follows it; nil to ask for none.
        public var longLivedStaleTimeSeconds: UInt32?

        /// Settings with these times.
        public init(restartTimeSeconds: UInt16 = 120, longLivedStaleTimeSeconds: UInt32? = nil) {
            self.restartTimeSeconds = restartTimeSeconds
            self.longLivedStaleTimeSeconds = longLivedStaleTimeSeconds
        }
    }

    /// The AS of this node; never 0.
    public var localASN: UInt32
    /// The AS of the peer; never 0. For iBGP the same as `localASN`, and nil for any other.
    public var peerASN: UInt32?
    /// This node's BGP identifier; never 0. See `RouterID`.
    public var routerID: IPv4Address
    /// The hold time to offer: 0 for none, else at least 3 s. The smaller one of both sides applies.
    public var holdTimeSeconds: UInt16
    /// How often to send a KEEPALIVE; never 0. At most a third of the hold time, which nil stands for.
    public var keepaliveTimeSeconds: UInt16?
    /// The families whose routes are announced.
    public var families: [AddressFamily]
    /// The next hop of IPv4 routes; nil for this node's address in the connection, if that is IPv4. Without either, the
    /// next hop is the IPv6 one if the peer accepts that (RFC 8950); if not, IPv4 routes are not announced.
    public var ipv4NextHop: IPv4Address?
    /// The next hop of IPv6 routes; nil for this node's address in the connection, if that is IPv6. Without either,
    /// IPv6 routes are not announced.
    public var ipv6NextHop: IPv6Address?
    /// Whether to wait for the peer to connect, and never connect to it.
    public var isPassive: Bool
    /// How long the peer keeps the routes while the daemon restarts; nil to have them dropped.
    public var restart: Restart?
    /// Whether this daemon follows one that had announced routes. A peer that has kept those is told of the restart
    /// (RFC 4724's R bit) until all were sent anew.
    public var isRestart: Bool
    /// Time limits and waits.
    public var timing: Timing

    /// Settings with these values, and the usual ones for the rest.
    public init(
        localASN: UInt32, peerASN: UInt32?, routerID: IPv4Address, holdTimeSeconds: UInt16 = 90,
        keepaliveTimeSeconds: UInt16? = nil,
        families: [AddressFamily] = [.ipv4, .ipv6], ipv4NextHop: IPv4Address? = nil, ipv6NextHop: IPv6Address? = nil,
        isPassive: Bool = false, restart: Restart? = Restart(), isRestart: Bool = false, timing: Timing = Timing()
    ) {
        self.localASN = localASN
        self.peerASN = peerASN
        self.routerID = routerID
        self.holdTimeSeconds = holdTimeSeconds
        self.keepaliveTimeSeconds = keepaliveTimeSeconds
        self.families = families
        self.ipv4NextHop = ipv4NextHop
        self.ipv6NextHop = ipv6NextHop
        self.isPassive = isPassive
        self.restart = restart
        self.isRestart = isRestart
        self.timing = timing
    }

    /// Whether the peer is in the same AS (iBGP).
    public var isInternal: Bool { localASN == peerASN }

    /// The OPEN of a session with these settings.
    func open(isRestarting: Bool) -> Open {
        let routes = families.map { RouteFamily(unicast: $0) }
        var capabilities = routes.map { Capability.multiprotocol($0) }
        capabilities += [.routeRefresh, .extendedMessage]
        if families.contains(.ipv4) { capabilities.append(.extendedNextHop([.ipv4OverIPv6])) }
        if let restart {
            // The kernel forwards without the daemon, so the forwarding state is always preserved.
            capabilities.append(
                .gracefulRestart(
                    GracefulRestart(
                        isRestarting: isRestarting, restartTimeSeconds: restart.restartTimeSeconds,
                        families: routes.map { .init($0, isForwardingPreserved: true) })))
            if let seconds = restart.longLivedStaleTimeSeconds {
                let kept = routes.map {
                    LongLivedFamily($0, isForwardingPreserved: true, staleTimeSeconds: seconds)
                }
                capabilities.append(.longLivedGracefulRestart(kept))
            }
        }
        return Open(
            asn: localASN, holdTimeSeconds: holdTimeSeconds, routerID: routerID, capabilities: capabilities)
    }
}
