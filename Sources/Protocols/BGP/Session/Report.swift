/// What a `Session` reports to its owner.
public enum Report: Hashable, Sendable {
    /// The session is established.
    case up(Negotiation)
    /// The session was established, and no longer is.
    case down(Cause)
    /// The session could not be established. Reported again only when the cause changes.
    case failed(Cause)
    /// The session has ended as requested.
    case ended
}

/// Why a session ended or could not be established.
public enum Cause: Hashable, Sendable, CustomStringConvertible {
    /// No connection could be made; the text is the reason.
    case unreachable(String)
    /// The connection broke for this reason, or the peer has closed it (nil).
    case disconnected(String?)
    /// The peer has ended the session.
    case told(Notification)
    /// The peer has violated the protocol.
    case error(BGPError)
    /// BFD has lost the peer.
    case bfdDown
    /// The peer has restarted, and connected anew (RFC 4724 section 4.2).
    case replaced
    /// The session was stopped on this side.
    case stopped(Stop)

    /// The cause in words.
    public var description: String {
        switch self {
        case .unreachable(let why): "cannot connect: \(why)"
        case .disconnected(let why): why.map { "the connection broke: \($0)" } ?? "the peer closed the connection"
        case .told(let notification): "the peer ended the session: \(notification)"
        case .error(let error): "\(error)"
        case .bfdDown: "the BFD session went down"
        case .replaced: "the peer restarted"
        case .stopped(.shutdown): "shut down by this node"
        case .stopped(.restart): "lbd is restarting"
        case .stopped(.deconfigured): "the peer is no longer configured"
        case .stopped(.reconfigured): "the peer's settings changed on this node"
        }
    }
}
