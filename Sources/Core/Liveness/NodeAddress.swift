import Model
import Wire

/// What has become of the address by which Kubernetes knows a node, its InternalIP.
struct NodeAddress {
    /// Whether the node has lost the link with that address, and is still on the network by another.
    private(set) var isUnplugged = false
    /// The address that it has got instead, usually by DHCP. The pod network may still use the old one.
    private(set) var change: AddressChange?
    /// The node's addresses when it last had the InternalIP. Those of a second link were among them.
    private var formerAddresses: Set<IPAddress>?

    /// Compares with the node's present addresses. `isWireless` decides if the former ones are not known.
    mutating func update(_ internalIP: IPAddress?, among prefixes: [Prefix], isWireless: Bool) {
        (isUnplugged, change) = (false, nil)
        guard let internalIP else { return }
        let near = prefixes.filter { $0.contains(internalIP) }.map(\.address)
        guard !near.contains(internalIP) else {
            formerAddresses = Set(near)
            return
        }
        let secondLink = formerAddresses ?? (isWireless ? Set(near) : [])
        change = near.first { !secondLink.contains($0) }.map { AddressChange(from: internalIP, to: $0) }
        isUnplugged = change == nil && !near.isEmpty
    }
}
