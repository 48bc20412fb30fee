extension BFD {
    /// What happens to a `Session`.
    public enum Event: Hashable, Sendable {
        /// Begin.
        case start
        /// End. The peer is told that this says nothing about the path (RFC 5880 section 6.8.16), so it does not
        /// withdraw routes. `Report.ended` follows once the peer has had time to hear it; the owner need not wait for
        /// that.
        case stop
        /// End at once, so that another session can continue with the `handover`. The peer is asked to wait this long
        /// for it.
        case handOver(within: Duration)
        /// A datagram has come from the peer with this TTL or hop limit.
        case received(ArraySlice<UInt8>, hopLimit: UInt8)
        /// The instant of the last `Directive.wake` has come. Harmless at any other time.
        case timer
    }
}
