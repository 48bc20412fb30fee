internal import Crypto
public import Wire

/// The BGP identifier of a node (RFC 6286): 32 bits that are not 0, and that no other speaker in its AS has.
public enum RouterID {
    /// The configured identifier, else the node's IPv4 address, else one that is derived from its name alone.
    public static func choose(configured: IPv4Address?, nodeAddress: IPv4Address?, nodeName: String) -> IPv4Address {
        for candidate in [configured, nodeAddress] {
            if let candidate, candidate.rawValue != 0 { return candidate }
        }
        // The low bit is set, so that the result is not 0.
        let hash = SHA256.digest(nodeName.utf8).prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
        return IPv4Address(rawValue: hash | 1)
    }
}
