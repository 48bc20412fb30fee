import ARP

/// The limits of serving from the state that the previous daemon saved, while the lists are not complete and the API
/// server is unreachable or forbids them.
///
/// That state is old. So this node comes after all others, and announces no address that another host may have taken
/// meanwhile.
enum OfflineStart {
    /// How long the server must be unreachable before the saved state is used. By then the gossip has found the others.
    static let serverTimeout = Duration.seconds(10)
    /// How long the saved state is still used after the API server is back, while the lists are not complete.
    static let listTimeout = Duration.seconds(60)
    /// How many addresses are remembered: as many as are probed at once.
    static let addressLimit = Prober.probeLimit
    /// How many Services are remembered for each address.
    static let serviceLimit = 16
}
