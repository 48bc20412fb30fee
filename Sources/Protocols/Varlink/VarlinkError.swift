/// Why a message cannot be used.
public enum VarlinkError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The bytes are no message of the protocol.
    case malformed
    /// The other side answered with this error, `INTERFACE.ERROR`.
    case refused(name: String)

    /// The error in words.
    public var description: String {
        switch self {
        case .malformed: "this is not a Varlink message"
        case .refused(let name): "the call failed with the error \(name)"
        }
    }
}
