internal import System

/// Holds a packet socket until it is used: a dictionary cannot hold the socket itself, which is not copyable.
final class InheritedSocket {
    private var socket: PacketSocket?

    init(_ socket: consuming PacketSocket) { self.socket = consume socket }

    /// Removes and returns the socket; nil from the second call on.
    func popSocket() -> PacketSocket? { socket.take() }
}

/// A descriptor that is only kept open.
final class InheritedDescriptor {
    private let descriptor: FileDescriptor

    init(_ descriptor: consuming FileDescriptor) { self.descriptor = descriptor }
}
