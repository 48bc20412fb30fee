internal import Wire

/// One connection to the peer. A session has two for a moment if both sides connect at once.
struct Connection {
    enum Phase: Comparable {
        case connecting
        case openSent
        case openConfirm
        case established
    }

    let id: Int
    /// Whether this side made the connection.
    let isOutgoing: Bool
    var phase: Phase
    /// This node's address in the connection.
    var localAddress: IPAddress?
    var decoder = StreamDecoder()
    var codec = Codec()
    var negotiation: Negotiation?
    /// When the connection is given up unless the next step comes first: the connection itself, the peer's OPEN, a sign
    /// of life.
    var deadline: Instant?
    /// When the next KEEPALIVE is due.
    var keepaliveAt: Instant?
    /// When the waiting bytes must have been sent; nil if none wait.
    var sendDeadline: Instant?

    var state: State {
        switch phase {
        case .connecting: .connect
        case .openSent: .openSent
        case .openConfirm: .openConfirm
        case .established: .established
        }
    }

    /// The earliest of the deadlines.
    var nextDeadline: Instant? {
        let sendDeadline = phase == .established ? sendDeadline : nil
        return [deadline, keepaliveAt, sendDeadline].compactMap { $0 }.min()
    }
}
