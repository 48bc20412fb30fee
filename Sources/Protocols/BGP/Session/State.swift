/// The state of a session (RFC 4271 section 8.2.2).
public enum State: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// Stopped, or paused for a moment after an error: no connection is made or accepted.
    case idle = "Idle"
    /// A connection is being made.
    case connect = "Connect"
    /// No connection could be made. The peer may connect, and the next attempt follows after a while.
    case active = "Active"
    /// Connected, and waiting for the peer's OPEN.
    case openSent = "OpenSent"
    /// The peer's OPEN was accepted, and its first KEEPALIVE is awaited.
    case openConfirm = "OpenConfirm"
    /// Routes are announced.
    case established = "Established"

    /// The name that RFC 4271 gives it.
    public var description: String { rawValue }
}
