import KubeWatch
import Wire

/// The addresses of the nodes' networks that no Service gets.
package struct ReservedAddresses: Hashable, Sendable {
    /// The reason for each reserved address.
    package private(set) var byAddress: [IPAddress: ReservedAddress] = [:]

    /// No reserved addresses.
    package init() {}

    /// The reserved addresses that follow from the nodes' attributes, `byNode`, from their Node objects, from the
    /// gateways that this node knows, and from the `external` addresses of other Services.
    package init(
        attributes byNode: [String: NodeAttributes], nodes: [String: Node], gateways: [IPAddress],
        external: [IPAddress: ObjectKey] = [:]
    ) {
        for (address, key) in external { byAddress[address] = .external(key) }
        // Later entries replace earlier ones, so the more important reasons come later.
        for prefix in byNode.values.flatMap(\.prefixes).sorted() { reserveNetworkAndBroadcast(of: prefix) }
        for (name, published) in byNode.sorted(by: { $0.key > $1.key }) {
            for leftover in published.leftovers { byAddress[leftover.prefix.address] = .leftover(leftover, on: name) }
        }
        for (name, published) in byNode.sorted(by: { $0.key > $1.key }) {
            for address in published.hostAddresses.keys { byAddress[address] = .host(name) }
        }
        for gateway in gateways.sorted() { byAddress[gateway] = .gateway }
        for (name, node) in nodes.sorted(by: { $0.key < $1.key }) {
            for address in node.internalAddresses { byAddress[address] = .node(name) }
        }
        for (name, published) in byNode.sorted(by: { $0.key < $1.key }) {
            let leftovers = Set(published.leftovers.map(\.prefix))
            for prefix in published.prefixes where !leftovers.contains(prefix) {
                byAddress[prefix.address] = .node(name)
            }
        }
    }

    private mutating func reserveNetworkAndBroadcast(of prefix: Prefix) {
        // A link of two hosts has neither (RFC 3021, RFC 6164).
        guard prefix.length < prefix.address.family.bitWidth - 1 else { return }
        let range = prefix.range
        guard let network = Prefix(range.first, length: prefix.length) else { return }
        byAddress[range.first] = .network(network)
        if range.family == .ipv4 { byAddress[range.last] = .broadcast(network) }
    }

    /// Why no Service gets `address`; nil if one may.
    package subscript(address: IPAddress) -> ReservedAddress? { byAddress[address] }

    /// The addresses for which `other` has a different entry, ascending.
    package func addressesDiffering(from other: ReservedAddresses) -> [IPAddress] {
        Set(byAddress.keys).union(other.byAddress.keys).filter { self[$0] != other[$0] }.sorted()
    }

    /// The reserved addresses in `pool`, ascending.
    package func entries(in pool: Pool) -> [(address: IPAddress, reason: ReservedAddress)] {
        byAddress.filter { pool.contains($0.key) }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}
