public import Wire

/// What a peer did wrong. Each error ends the session with a NOTIFICATION (RFC 4271 section 6).
public enum BGPError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A message does not begin with 16 bytes of ones.
    case notSynchronized
    /// A message has a length that its type cannot have.
    case badMessageLength(UInt16)
    /// A message of a type that is not known.
    case badMessageType(UInt8)
    /// An OPEN whose fields do not fit together.
    case malformedOpen
    /// A version of the protocol other than 4.
    case unsupportedVersion(UInt8)
    /// The peer is in another AS than configured.
    case badPeerASN(UInt32, expected: UInt32?)
    /// The peer's identifier is 0, or equals ours within one AS.
    case badRouterID(IPv4Address)
    /// An OPEN has an unknown parameter.
    case unsupportedParameter(UInt8)
    /// A hold time of 1 or 2 seconds.
    case unacceptableHoldTime(UInt16)
    /// The fields of an UPDATE do not fit together.
    case malformedAttributeList
    /// An attribute with routes that cannot be read; its bytes.
    case malformedRoutes([UInt8])
    /// Prefixes that cannot be read.
    case invalidNetwork
    /// Nothing was heard for the hold time.
    case holdTimerExpired
    /// The peer has read nothing for too long (RFC 9687).
    case sendHoldTimerExpired
    /// A message that is not allowed in this state.
    case unexpectedMessage(in: State)

    /// The NOTIFICATION for the peer.
    public var notification: Notification {
        switch self {
        case .notSynchronized: Notification(code: 1, subcode: 1)
        case .badMessageLength(let length):
            Notification(code: 1, subcode: 2, data: [UInt8(length >> 8), UInt8(length & 0xFF)])
        case .badMessageType(let type): Notification(code: 1, subcode: 3, data: [type])
        case .malformedOpen: Notification(code: 2, subcode: 0)
        case .unsupportedVersion: Notification(code: 2, subcode: 1, data: [0, Codec.version])
        case .badPeerASN: Notification(code: 2, subcode: 2)
        case .badRouterID: Notification(code: 2, subcode: 3)
        case .unsupportedParameter: Notification(code: 2, subcode: 4)
        case .unacceptableHoldTime: Notification(code: 2, subcode: 6)
        case .malformedAttributeList: Notification(code: 3, subcode: 1)
        case .malformedRoutes(let bytes): Notification(code: 3, subcode: 9, data: bytes)
        case .invalidNetwork: Notification(code: 3, subcode: 10)
        case .holdTimerExpired: Notification(code: 4, subcode: 0)
        case .sendHoldTimerExpired: Notification(code: 8, subcode: 0)
        case .unexpectedMessage(let state): Notification(code: 5, subcode: state.unexpectedMessageSubcode)
        }
    }

    /// The error in words.
    public var description: String {
        switch self {
        case .notSynchronized: "the peer does not speak BGP: its port may belong to another service"
        case .badMessageLength(let length): "the peer sent a message whose type does not allow \(length) bytes"
        case .badMessageType(let type): "the peer sent a message of the unknown type \(type)"
        case .malformedOpen: "the peer's OPEN cannot be read"
        case .unsupportedVersion(let version): "the peer speaks version \(version) of BGP, not 4"
        case .badPeerASN(let asn, nil):
            "the peer is in AS \(asn), the same as this node, but should be in a different one"
        case .badPeerASN(let asn, let expected?):
            "the peer is in AS \(asn), not \(expected): set peer-asn to \(asn), or correct the AS on the peer"
        case .badRouterID(let id): "the peer's router ID is \(id): give each router a valid, unique ID"
        case .unsupportedParameter(let type): "the peer's OPEN has the unknown parameter \(type)"
        case .unacceptableHoldTime(let seconds):
            "the peer wants a hold time of \(seconds) s: set it there to 0, or to at least 3 s"
        case .malformedAttributeList: "the peer sent an UPDATE whose fields contradict each other"
        case .malformedRoutes: "the peer sent an UPDATE with an attribute whose routes cannot be read"
        case .invalidNetwork: "the peer sent an UPDATE with a prefix that cannot be read"
        case .holdTimerExpired: "the hold timer expired: no message from the peer"
        case .sendHoldTimerExpired: "the send hold timer expired: the peer has read nothing for minutes"
        case .unexpectedMessage(let state): "the peer sent a message that is not allowed in the state \(state)"
        }
    }
}

extension State {
    /// RFC 6608 section 3.
    fileprivate var unexpectedMessageSubcode: UInt8 {
        switch self {
        case .idle, .connect, .active: 0
        case .openSent: 1
        case .openConfirm: 2
        case .established: 3
        }
    }
}
