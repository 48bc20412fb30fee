internal import Wire

extension BFD {
    /// The peer's side of a session, as its packets show it (RFC 5880 section 6.8.1).
    struct Remote: Hashable {
        /// bfd.RemoteDiscr.
        private(set) var discriminator: UInt32 = 0
        /// bfd.RemoteSessionState.
        private(set) var state = State.down
        /// bfd.RemoteMinRxInterval; 1 µs before anything was heard.
        private(set) var receiveInterval = Duration.microseconds(1)
        /// The shortest interval at which the peer would like to send; nil before anything was heard.
        private(set) var transmitInterval: Duration?
        private(set) var detectMultiplier: UInt8 = 1
        /// bfd.RcvAuthSeq; nil unless bfd.AuthSeqKnown.
        private var sequence: UInt32?
        /// Until when packets with old sequence numbers are rejected.
        var provenUntil: Instant?

        /// A peer that was not heard yet. Its discriminator is known if another session is continued.
        init(discriminator: UInt32 = 0) {
            self.discriminator = discriminator
        }

        mutating func update(_ packet: ControlPacket) {
            discriminator = packet.myDiscriminator
            state = packet.state
            receiveInterval = .microseconds(Int64(packet.requiredMinRxMicroseconds))
            transmitInterval = .microseconds(Int64(packet.desiredMinTxMicroseconds))
            detectMultiplier = packet.detectMultiplier
        }

        /// Forgets a peer that was not heard for the detection time, but goes on rejecting its old packets.
        mutating func forget() {
            let (sequence, provenUntil) = (self.sequence, self.provenUntil)
            self = Remote()
            (self.sequence, self.provenUntil) = (sequence, provenUntil)
        }

        /// Whether an authentic packet with this sequence number is a new one (section 6.7.4).
        mutating func accepts(_ number: UInt32, isMeticulous: Bool, at now: Instant) -> Bool {
            if let sequence, let provenUntil, now <= provenUntil {
                let step = number &- sequence
                guard step <= 3 * UInt32(detectMultiplier), step > 0 || !isMeticulous else { return false }
            }
            sequence = number
            return true
        }
    }
}
