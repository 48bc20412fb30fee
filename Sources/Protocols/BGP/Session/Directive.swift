public import Wire

/// What a `Session` asks of its `Transport`, to be carried out in order.
public enum Directive: Hashable, Sendable {
    /// Connect to the peer. The connection gets this number; `Event.connected` or `.connectFailed` follows.
    case connect(Int)
    /// Accept the connection of the last `Event.accepted`, which gets this number.
    case take(Int)
    /// Refuse the connection of the last `Event.accepted`.
    case refuse
    /// Send these bytes on the connection, after those before; `Event.drained` follows. At most `Session.windowBytes`,
    /// one long message and a few small ones wait at once.
    case send([UInt8], on: Int)
    /// Close the connection once everything was sent, or after a short wait.
    case close(Int)
    /// Send `Event.timer` at this instant, which replaces the previous one.
    case wake(at: Instant)
    /// Report this to the session's owner.
    case report(Report)
}
