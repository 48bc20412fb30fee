public import Wire

/// What happens to a `Session`. Connections have the numbers that its directives gave them. Events of a connection that
/// it has closed are ignored.
public enum Event: Hashable, Sendable {
    /// Begin.
    case start
    /// End. `Report.ended` follows, in the same call unless routes must be withdrawn first.
    case stop(Stop)
    /// All routes that the peer should know. Nothing is announced before the first of these events: a peer that has
    /// kept routes would drop those that are missing from an incomplete list.
    case wanted([Prefix: Path])
    /// Routes to change; nil to withdraw. The cost does not depend on the number of all routes. Has no effect before
    /// `wanted`.
    case amended([Prefix: Path?])
    /// The connection that was begun is established; this node has this address.
    case connected(Int, localAddress: IPAddress)
    /// The connection that was begun could not be made, and is closed. The text is the reason.
    case connectFailed(Int, String)
    /// The peer has connected to this address. `Directive.take` or `Directive.refuse` follows in the same call. The
    /// `Listener` has checked that it is the peer, by its address and its signatures.
    case accepted(localAddress: IPAddress)
    /// Bytes have come. The `Transport` reads only a limited number at once; if a peer floods, its own buffers hold the
    /// rest.
    case received(ArraySlice<UInt8>, on: Int)
    /// All bytes for the connection were passed to the kernel. Sent each time that this happens.
    case drained(Int)
    /// The connection is closed: it broke for this reason, or the peer has closed it (nil).
    case closed(Int, String?)
    /// BFD has lost the peer (RFC 5882 section 4.2).
    case bfdDown
    /// The instant of the last `Directive.wake` has come. Harmless at any other time.
    case timer
}

/// How a session is to end.
public enum Stop: Hashable, Sendable {
    /// For good: the routes are withdrawn, then the peer is told (RFC 9003), with a text for the people there.
    case shutdown(text: String)
    /// For a moment: the peer keeps the routes if it can (RFC 4724). A BFD session must be stopped before.
    case restart
    /// The peer is no longer configured.
    case deconfigured
    /// To begin again with other settings.
    case reconfigured
}
