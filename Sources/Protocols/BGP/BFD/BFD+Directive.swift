public import Wire

extension BFD {
    /// What a `Session` asks of its `BFDTransport`, to be carried out in order.
    public enum Directive: Hashable, Sendable {
        /// Send the datagram to the peer.
        case send([UInt8])
        /// Send `Event.timer` at this instant, to the millisecond. It replaces the previous one.
        case wake(at: Instant)
        /// Report this to the session's owner.
        case report(Report)
    }
}
