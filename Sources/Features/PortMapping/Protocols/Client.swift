import Wire

/// One protocol for port forwarding. Its initializer checks that the router speaks it, and changes nothing: so a node
/// that cannot hear the replies opens no port.
protocol Client {
    /// Adds or renews the forward.
    func add(_ forward: Forward) throws(Refusal) -> Grant
    /// Removes the forward, which need not exist.
    func remove(_ forward: Forward) throws(Refusal)
}

/// What the router has granted.
struct Grant: Equatable {
    /// The port may differ from the one that was asked for.
    var external: SocketAddress
    /// nil if it is unlimited.
    var lifetime: Duration?
}
