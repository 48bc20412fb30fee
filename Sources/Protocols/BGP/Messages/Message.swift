/// A message between two speakers (RFC 4271 section 4).
public enum Message: Hashable, Sendable {
    /// The sender's identity and capabilities.
    case open(Open)
    /// Announced and withdrawn routes.
    case update(Update)
    /// Why the sender ends the session.
    case notification(Notification)
    /// The sender is alive.
    case keepalive
    /// The sender wants all routes of a family again (RFC 2918). Subtypes other than 0 belong to RFC 7313, which lbd
    /// does not support.
    case routeRefresh(RouteFamily, subtype: UInt8)

    /// The length of the header: marker, length, type.
    public static let headerBytes = 19
    /// The longest message without RFC 8654, in bytes.
    public static let maximumBytes = 4_096
    /// The longest message with RFC 8654, in bytes. OPEN and KEEPALIVE stay within `maximumBytes`.
    public static let maximumExtendedBytes = 65_535
}

/// The types of messages, as they stand in the header.
enum MessageType: UInt8 {
    case open = 1
    case update = 2
    case notification = 3
    case keepalive = 4
    case routeRefresh = 5

    /// The lengths that such a message can have.
    var lengths: ClosedRange<Int> {
        switch self {
        case .open: 29...Message.maximumBytes
        case .update: 23...Message.maximumExtendedBytes
        case .notification: 21...Message.maximumExtendedBytes
        case .keepalive: Message.headerBytes...Message.headerBytes
        case .routeRefresh: 23...23
        }
    }
}
