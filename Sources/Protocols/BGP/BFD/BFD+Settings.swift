extension BFD {
    /// The settings of a `Session`.
    public struct Settings: Hashable, Sendable {
        /// How many packets in a row may be lost before the peer considers this node lost; never 0.
        public var detectMultiplier: UInt8
        /// The shortest time between two packets of this node, once the session is up.
        public var transmitInterval: Duration
        /// The shortest time between two packets of the peer.
        public var receiveInterval: Duration
        /// Whether to send nothing before the peer does.
        public var isPassive: Bool
        /// The lowest TTL or hop limit that an arriving packet may have: 255 over one hop, and one less for each
        /// further hop.
        public var minimumHopLimit: UInt8
        /// The key that packets are signed with; nil for none.
        public var authentication: Authentication?

        /// Settings with these values, and the usual ones for the rest.
        public init(
            detectMultiplier: UInt8 = 3, transmitInterval: Duration = .milliseconds(300),
            receiveInterval: Duration = .milliseconds(300), isPassive: Bool = false, minimumHopLimit: UInt8 = 255,
            authentication: Authentication? = nil
        ) {
            self.detectMultiplier = max(detectMultiplier, 1)
            self.transmitInterval = transmitInterval
            self.receiveInterval = receiveInterval
            self.isPassive = isPassive
            self.minimumHopLimit = minimumHopLimit
            self.authentication = authentication
        }
    }
}
