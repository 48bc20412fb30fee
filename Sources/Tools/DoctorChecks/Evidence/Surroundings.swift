import Model
import NetLink
import Wire

/// How the pools fit a node's network, by the daemon's own rules. `lbd doctor` uses it beside a daemon, or without one.
struct Surroundings: Sendable {
    /// The addresses that no Service gets.
    let reservedAddresses: ReservedAddresses
    private let links: [Link]
    private let localNetworks: LocalNetworks
    private let others: [NodeAttributes]

    /// The surroundings of the node `name`. `links` are its interfaces, `others` the other nodes' addresses with prefix
    /// lengths by node name, and `gateways` those that this node knows.
    init(node name: String, links: [Link], others: [String: [Prefix]], gateways: [IPAddress]) {
        self.links = links.sorted { $0.interface.index < $1.interface.index }
        localNetworks = LocalNetworks(links)
        var attributes = others.filter { $0.key != name }.mapValues {
            NodeAttributes(prefixes: $0, hasNamedInterface: false)
        }
        self.others = Array(attributes.values)
        attributes[name] = localNetworks.nodeAttributes
        reservedAddresses = ReservedAddresses(attributes: attributes, nodes: [:], gateways: gateways)
    }

    /// The interfaces that addresses can be answered on, ascending by index.
    var usable: [Link] { links.filter(\.isUsable) }

    /// The usable interfaces that announce addresses of `range`, ascending by index.
    func interfaces(for range: AddressRange) -> [Link] {
        // One address for each network that the range is part of.
        let near = usable.flatMap(\.interface.addresses).filter { $0.overlapsRange(range) }.map {
            max($0.range.first, range.first)
        }
        let indices = Set((near.isEmpty ? [range.first] : near).flatMap(localNetworks.announcingInterfaces(for:)))
        return usable.filter { indices.contains($0.interface.index) }
    }

    /// The interfaces in a network of `range` that addresses cannot be answered on, with the reason for each.
    func unused(near range: AddressRange) -> [(link: Link, reason: String)] {
        links.filter { !$0.isUsable && $0.isIn(range) }.map { ($0, reason(for: $0)) }
    }

    /// Whether another node is in a network that `range` is part of.
    func isElsewhere(_ range: AddressRange) -> Bool {
        others.contains { $0.prefixes.contains { $0.overlapsRange(range) } }
    }

    /// Why addresses cannot be answered on an interface, in words that complete "it …".
    private func reason(for link: Link) -> String {
        let interface = link.interface
        if let master = interface.masterIndex {
            let name = links.first { $0.interface.index == master }?.interface.name ?? "another interface"
            return "is part of \(name)"
        }
        if link.isExcluded { return "is excluded by `interfaces` in lbd.yaml" }
        if !interface.isUp { return "is down, or has no link" }
        return "does not use ARP or NDP"
    }
}

extension Link {
    fileprivate func isIn(_ range: AddressRange) -> Bool {
        interface.addresses.contains { $0.overlapsRange(range) }
    }
}
