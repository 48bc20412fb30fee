public import Wire

/// The first message of each side (RFC 4271 section 4.2): its identity and capabilities.
public struct Open: Hashable, Sendable {
    /// Replaces an AS number that does not fit in two octets (RFC 6793 section 9).
    public static let transitionASN: UInt16 = 23_456

    /// The AS number in two octets; `transitionASN` if it does not fit.
    public var shortASN: UInt16
    /// How long the sender may be silent before the peer gives it up: 0 for ever, else at least 3.
    public var holdTimeSeconds: UInt16
    /// The sender's BGP identifier.
    public var routerID: IPv4Address
    /// The sender's capabilities.
    public var capabilities: [Capability]

    /// The OPEN of a speaker in the AS `asn`, which is added to the capabilities.
    public init(asn: UInt32, holdTimeSeconds: UInt16, routerID: IPv4Address, capabilities: [Capability]) {
        shortASN = UInt16(exactly: asn) ?? Self.transitionASN
        self.holdTimeSeconds = holdTimeSeconds
        self.routerID = routerID
        self.capabilities = capabilities + [.fourOctetASN(asn)]
    }

    init(shortASN: UInt16, holdTimeSeconds: UInt16, routerID: IPv4Address, capabilities: [Capability]) {
        self.shortASN = shortASN
        self.holdTimeSeconds = holdTimeSeconds
        self.routerID = routerID
        self.capabilities = capabilities
    }

    /// The sender's AS number: the one of four octets if there is one.
    public var asn: UInt32 { fourOctetASN ?? UInt32(shortASN) }

    /// The AS number in the capability; nil if there is none.
    var fourOctetASN: UInt32? {
        for case .fourOctetASN(let asn) in capabilities { return asn }
        return nil
    }

    /// The families whose routes the sender accepts: IPv4 if it names none (RFC 4760 section 8).
    var families: [RouteFamily] {
        let told = capabilities.compactMap { if case .multiprotocol(let family) = $0 { family } else { nil } }
        return told.isEmpty ? [.ipv4Unicast] : told
    }

    /// The capability for graceful restart; the last one counts (RFC 4724 section 3).
    var gracefulRestart: GracefulRestart? {
        for case .gracefulRestart(let capability) in capabilities.reversed() { return capability }
        return nil
    }

    /// Whether the sender accepts IPv4 routes with an IPv6 next hop.
    var takesIPv4OverIPv6: Bool {
        capabilities.contains { capability in
            if case .extendedNextHop(let kinds) = capability { kinds.contains(.ipv4OverIPv6) } else { false }
        }
    }
}
