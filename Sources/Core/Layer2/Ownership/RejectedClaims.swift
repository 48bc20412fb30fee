import Wire

/// The claims that this node has recently rejected. It rejects each only once: if the other node insists, that one
/// could reach the gateway too, and the two must not trade the address for ever.
struct RejectedClaims {
    private static let lifetime = Duration.seconds(10)
    /// By then the other node has given way, unless it receives nothing from this one.
    private static let yieldTimeout = Duration.seconds(1)

    private var byNode: [String: (addresses: Set<IPAddress>, at: Instant)] = [:]

    /// Records the rejection of the claim of `node` to `address`. Returns whether it is the first.
    mutating func insertIfNew(_ address: IPAddress, claimedBy node: String, at now: Instant) -> Bool {
        byNode = byNode.filter { now < $0.value.at.advanced(by: Self.lifetime) }
        return byNode[node, default: ([], now)].addresses.insert(address).inserted
    }

    /// The addresses that `node` should have given up by now, ascending.
    func overdueAddresses(claimedBy node: String, at now: Instant) -> [IPAddress] {
        guard let (addresses, at) = byNode[node], (Self.yieldTimeout...Self.lifetime).contains(at.duration(to: now))
        else { return [] }
        return addresses.sorted()
    }
}
