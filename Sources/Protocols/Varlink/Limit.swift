/// The limits of a connection.
public enum Limit {
    /// The longest call. No client has reason to send a longer one.
    public static let callBytes = 64 << 10
    /// The longest reply. libsystemd's clients accept no longer one either.
    public static let replyBytes = 16 << 20
    /// How long a client may take to send a whole call, or to take a reply, before the connection is closed.
    public static let idle = Duration.seconds(30)
}
