public import Wire

/// What a `GossipProtocol` asks its shell to do. Directives must be carried out in order.
public enum Directive: Hashable, Sendable {
    /// Send these messages in one datagram. Together, encoded and encrypted, they fit 1,400 bytes.
    case send([Message], to: SocketAddress)
    /// Connect by TCP, send this state and read the peer's: `Event.pulled` with the same `id` follows.
    case exchange(PushPull, with: SocketAddress, id: Int)
    /// Send this state on the connection of `Event.pushed` with the same `id`.
    case answer(PushPull, id: Int)
    /// Connect by TCP and send this ping: `Event.streamAnswered` with the same `id` follows. An answer after `until`
    /// comes too late, so there is no use in waiting longer.
    case pingByStream(Ping, to: SocketAddress, id: Int, until: Instant)
    /// Send this on the connection of `Event.pinged` with the same `id`.
    case acknowledge(Ack, id: Int)
    /// Send `Event.timer` at this instant. Replaces the instant asked for before.
    case wake(at: Instant)

    /// Pass this report on to the application.
    case report(Report)
}
