import ARP

/// The limits of serving from memory, by what the previous daemon knew last: the lists are not complete, and the API
/// server is silent or forbids them.
///
/// That memory is old. So this node comes after all others, and answers for no address that another host may have taken
/// meanwhile.
enum OfflineStart {
    /// How long the API server has to be silent before memory counts. By then the gossip has found the others.
    static let patience = Duration.seconds(10)
    /// How long memory still counts after the API server answers again, while the lists are not complete.
    static let listLimit = Duration.seconds(60)
    /// How many addresses are remembered: as many as are probed at once.
    static let addressLimit = Prober.probeLimit
    /// How many Services are remembered for each address.
    static let serviceLimit = 16
}
