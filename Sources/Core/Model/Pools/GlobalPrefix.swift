import NetLink
import Wire

/// A network of global unicast addresses (2000::/3) that an interface of this node is in.
package struct GlobalPrefix: Hashable, Sendable {
    /// The interface's name.
    package var interface: String
    /// The network: 64 bits, those that its own prefix lacks being 0.
    package var network: Prefix
    /// The state of the interface's addresses in it: deprecated only if all are, and as old as the oldest.
    package var state: AddressState

    /// The global networks of an interface, ascending. The prefix of a single host names no network. Unique local
    /// addresses (RFC 4193) are left out, since no provider changes them.
    package static func globalPrefixes(of interface: Interface) -> [GlobalPrefix] {
        mergedByNetwork(
            interface.addresses.compactMap { prefix in
                guard case .v6(let address) = prefix.address, address.high >> 61 == 1, prefix.length <= 64,
                    let network = Prefix(prefix.range.first, length: 64)
                else { return nil }
                return GlobalPrefix(
                    interface: interface.name, network: network, state: interface.states[prefix] ?? AddressState())
            })
    }

    /// One for each network, ascending.
    package static func mergedByNetwork(_ prefixes: [GlobalPrefix]) -> [GlobalPrefix] {
        Dictionary(prefixes.map { ($0.network, $0) }) { old, new in
            var both = old
            both.state.isDeprecated = old.state.isDeprecated && new.state.isDeprecated
            both.state.createdAt = min(old.state.createdAt, new.state.createdAt)
            return both
        }.values.sorted { $0.network < $1.network }
    }
}
