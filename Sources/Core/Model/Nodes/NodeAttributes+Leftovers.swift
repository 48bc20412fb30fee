import Wire

/// The addresses on a node's interfaces besides its own, as kube-vip and keepalived leave them.
extension NodeAttributes {
    /// How many of them are published with their interfaces.
    private static let interfaceLimit = 4

    /// These addresses, ascending. Those beyond the `interfaceLimit` are not marked. They are the addresses without a
    /// network, if the node also has one in a network.
    package var leftovers: [LeftoverAddress] {
        prefixes.filter {
            leftoverInterfaces[$0] != nil || $0.isSingleHost && prefixes.contains(where: $0.isSameFamilySubnet)
        }.sorted().map { LeftoverAddress(prefix: $0, interface: leftoverInterfaces[$0]) }
    }

    /// A word for each, `INTERFACE:PREFIX`. The name of an interface holds no colon.
    var interfaceWords: [String] {
        leftoverInterfaces.sorted { $0.key < $1.key }.prefix(Self.interfaceLimit).map { "\($0.value):\($0.key)" }
    }

    /// Reads such a word. Any other word is skipped.
    mutating func parseLeftoverAddressInterface(_ word: Substring) {
        guard let colon = word.firstIndex(of: ":"), let prefix = Prefix(word[word.index(after: colon)...]) else {
            return
        }
        leftoverInterfaces[prefix] = String(word[..<colon])
    }
}

extension Prefix {
    /// Whether some address of `range` is in the network.
    package func overlapsRange(_ other: AddressRange) -> Bool {
        address.family == other.family && range.first <= other.last && other.first <= range.last
    }

    /// Whether it is one host's alone: /32, or /128.
    var isSingleHost: Bool { length == address.family.bitWidth }

    /// Whether `other` is of the same family, and an address in a network.
    func isSameFamilySubnet(_ other: Prefix) -> Bool {
        other.address.family == address.family && !other.isSingleHost && !other.isLinkLocalIPv6
    }

    /// fe80::/10 (RFC 4291 section 2.5.6).
    package var isLinkLocalIPv6: Bool {
        guard case .v6(let address) = address else { return false }
        return address.high >> 54 == 0xFE80 >> 6
    }
}
