public import Wire

/// What both sides of a session have agreed on, and what the peer has announced.
public struct Negotiation: Hashable, Sendable {
    /// The peer's AS.
    public let asn: UInt32
    /// The peer's BGP identifier.
    public let routerID: IPv4Address
    /// The peer's capabilities.
    public let capabilities: [Capability]
    /// The families whose routes are announced, ascending.
    public let families: [RouteFamily]
    /// How long the peer may be silent before the session ends; 0 for ever.
    public let holdTimeSeconds: UInt16
    /// The longest time between two KEEPALIVEs (RFC 4271 section 4.4); nil for none.
    let keepaliveInterval: Duration?
    /// Whether AS numbers in attributes have four octets.
    public let hasFourOctetASNs: Bool
    /// Whether the peer accepts messages of up to 65,535 bytes.
    public let takesExtendedMessages: Bool
    /// Whether the peer accepts IPv4 routes with an IPv6 next hop.
    public let takesIPv4OverIPv6: Bool
    /// The peer's capability for graceful restart; nil if it has none.
    public let peerRestart: GracefulRestart?
    /// Whether the peer keeps this node's routes while its daemon restarts.
    public let keepsRoutes: Bool

    /// Checks the peer's OPEN (RFC 4271 section 6.2).
    init(_ open: Open, _ settings: Settings) throws(BGPError) {
        let isExpected = settings.peerASN.map { $0 == open.asn } ?? (open.asn != settings.localASN && open.asn != 0)
        guard isExpected else { throw .badPeerASN(open.asn, expected: settings.peerASN) }
        let isOwn = settings.isInternal && open.routerID == settings.routerID
        guard open.routerID.rawValue != 0, !isOwn else { throw .badRouterID(open.routerID) }
        guard open.holdTimeSeconds == 0 || open.holdTimeSeconds >= 3 else {
            throw .unacceptableHoldTime(open.holdTimeSeconds)
        }
        let offered = Set(settings.families.map { RouteFamily(unicast: $0) })
        asn = open.asn
        routerID = open.routerID
        capabilities = open.capabilities
        families = Array(Set(open.families).intersection(offered)).sorted()
        holdTimeSeconds = min(open.holdTimeSeconds, settings.holdTimeSeconds)
        let third = Duration.seconds(Int(holdTimeSeconds)) / 3
        let wanted = settings.keepaliveTimeSeconds.map { Duration.seconds(Int($0)) }
        keepaliveInterval = holdTimeSeconds > 0 ? min(third, wanted ?? third) : nil
        hasFourOctetASNs = open.fourOctetASN != nil
        takesExtendedMessages = open.capabilities.contains(.extendedMessage)
        takesIPv4OverIPv6 = open.takesIPv4OverIPv6
        peerRestart = open.gracefulRestart
        keepsRoutes = settings.restart != nil && open.gracefulRestart != nil
    }

    /// The codec for the messages from now on.
    var codec: Codec {
        Codec(hasFourOctetASNs: hasFourOctetASNs, sendsExtendedMessages: takesExtendedMessages)
    }

    /// The hold time; nil for none.
    var holdTime: Duration? { holdTimeSeconds > 0 ? .seconds(Int(holdTimeSeconds)) : nil }
}
