import Wire

/// The claims that this node has recently rejected. It rejects each once: if the other node insists, that has kept the
/// gateway too, and the two must not trade the address for ever.
struct Rejections {
    private static let lifetime = Duration.seconds(10)

    private struct Claim: Hashable {
        var address: IPAddress
        var node: String
    }

    private var claims: Set<Claim> = []
    private var expiresAt = Instant.zero

    /// Returns whether the claim of `node` to `address` is new.
    mutating func insert(_ address: IPAddress, of node: String, at now: Instant) -> Bool {
        if expiresAt <= now { claims = [] }
        guard claims.insert(Claim(address: address, node: node)).inserted else { return false }
        expiresAt = now.advanced(by: Self.lifetime)
        return true
    }
}
