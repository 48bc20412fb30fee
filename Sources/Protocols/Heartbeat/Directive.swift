public import Wire

/// What a `FailureDetector` asks its shell to do. Directives must be carried out in order.
public enum Directive: Hashable, Sendable {
    /// Send the packet.
    case send(Packet, to: Audience)
    /// Send `Event.timer` at this instant. Replaces the instant asked for before.
    case wake(at: Instant)
    /// Pass this report on to the application.
    case report(Report)
}
