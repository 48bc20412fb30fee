extension BFD {
    /// What a session leaves to its successor, so that the peer sees a single session that never goes down.
    public struct Handover: Hashable, Sendable {
        /// This side's number of the session (bfd.LocalDiscr).
        public var discriminator: UInt32
        /// The peer's number of the session (bfd.RemoteDiscr).
        public var peerDiscriminator: UInt32
        /// The sequence number of the last signed packet (bfd.XmitAuthSeq); nil if none was signed.
        public var sequence: UInt32?

        /// A handover with these numbers.
        public init(discriminator: UInt32, peerDiscriminator: UInt32, sequence: UInt32? = nil) {
            self.discriminator = discriminator
            self.peerDiscriminator = peerDiscriminator
            self.sequence = sequence
        }
    }
}
