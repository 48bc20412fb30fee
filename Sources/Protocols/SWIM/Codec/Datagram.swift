/// The content of a datagram.
public struct Datagram: Hashable, Sendable {
    /// The messages that could be read, in order.
    public var messages: [Message] = []
    /// Why other messages could not be read, for example because a later version added their kind.
    public var errors: [SWIMError] = []

    init() {}
}
