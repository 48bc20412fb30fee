internal import Glibc
public import Wire

/// A connected socket that belongs to a C library.
public enum Connected {
    /// The address of the other side; nil if it is gone.
    public static func peer(of descriptor: Int32) -> SocketAddress? {
        var address = InternetAddress()
        guard address.write({ getpeername(descriptor, $0, $1) }) == 0 else { return nil }
        return address.socketAddress
    }

    /// Ends the connection in both directions. The descriptor stays open for its owner, who reads the end of the
    /// stream.
    public static func end(_ descriptor: Int32) { _ = shutdown(descriptor, Int32(SHUT_RDWR)) }
}
