internal import Wire

/// The members that answer by TCP while no datagram of theirs arrives: a firewall on this node drops them, say.
struct Unheard {
    /// A member is unheard once it has answered this many pings in a row by TCP alone.
    private static let limit = 3

    private var misses: [SocketAddress: (name: String, count: Int)] = [:]

    /// The member `name` at `address` has answered a ping by TCP alone. Returns whether it is unheard from now on.
    mutating func missed(_ name: String, at address: SocketAddress) -> Bool {
        let count = (misses[address]?.count ?? 0) + 1
        misses[address] = (name, count)
        return count == Self.limit
    }

    /// A datagram came from `address`. Returns the name of the member there if it was unheard.
    mutating func heard(from address: SocketAddress) -> String? {
        guard !misses.isEmpty, let (name, count) = misses.removeValue(forKey: address), count >= Self.limit else {
            return nil
        }
        return name
    }
}
