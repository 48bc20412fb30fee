/// The capability to restart without losing traffic (RFC 4724 section 3): for which routes the sender goes on
/// forwarding while its BGP is down, and for how long the peer keeps them.
public struct GracefulRestart: Hashable, Sendable {
    /// The state of one family's routes.
    public struct Family: Hashable, Sendable {
        /// The family of the routes.
        public var family: RouteFamily
        /// The F bit: the sender went on forwarding by these routes while its BGP was down.
        public var isForwardingPreserved: Bool

        /// The routes of `family`.
        public init(_ family: RouteFamily, isForwardingPreserved: Bool) {
            self.family = family
            self.isForwardingPreserved = isForwardingPreserved
        }
    }

    /// The longest time that fits in the capability: 12 bits.
    public static let longestRestartTimeSeconds: UInt16 = 4_095

    /// The R bit: the sender has just restarted, and its peer must not wait for its End-of-RIB.
    public var isRestarting: Bool
    /// How long the peer keeps the sender's routes after it has lost the sender.
    public var restartTimeSeconds: UInt16
    /// The families to which that applies. If there are none, the sender only helps others to restart.
    public var families: [Family]

    /// A capability with these fields. The time is limited to 4095 s.
    public init(isRestarting: Bool, restartTimeSeconds: UInt16, families: [Family]) {
        self.isRestarting = isRestarting
        self.restartTimeSeconds = min(restartTimeSeconds, Self.longestRestartTimeSeconds)
        self.families = families
    }
}

/// One family of the capability for long-lived graceful restart (RFC 9494 section 3.1): how long its routes are kept as
/// a last resort after the time of RFC 4724 is over.
public struct LongLivedFamily: Hashable, Sendable {
    /// The longest time that fits in the capability: 24 bits.
    public static let longestStaleTimeSeconds: UInt32 = 0xFF_FFFF

    /// The family of the routes.
    public var family: RouteFamily
    /// The F bit: the sender went on forwarding by these routes while its BGP was down.
    public var isForwardingPreserved: Bool
    /// How long the routes are kept.
    public var staleTimeSeconds: UInt32

    /// The routes of `family`. The time is limited to 24 bits.
    public init(_ family: RouteFamily, isForwardingPreserved: Bool, staleTimeSeconds: UInt32) {
        self.family = family
        self.isForwardingPreserved = isForwardingPreserved
        self.staleTimeSeconds = min(staleTimeSeconds, Self.longestStaleTimeSeconds)
    }
}
