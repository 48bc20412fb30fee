import ARP
import DHCP
import NetLink
import Wire

/// This node's usable interfaces, and on which of them an address is announced.
package struct LocalNetworks: Hashable, Sendable {
    /// A network that this node is in.
    package struct Network: Hashable, Sendable {
        /// This node's address, with the prefix length.
        package var prefix: Prefix
        /// The interface that has it.
        package var interfaceIndex: UInt32
    }

    fileprivate struct UsableInterface: Hashable {
        var index: UInt32
        var name: String
        var isNamed: Bool
        var isWireless: Bool
        var hardwareAddress: MACAddress?
        var prefixes: [Prefix]
        /// The secondary IPv4 addresses: those that came after another one of their network.
        var secondaries: Set<Prefix>
        var globalPrefixes: [GlobalPrefix]

        /// The networks that it is in, without IPv6's link-local one, which every interface has.
        var networks: Set<AddressRange> { Set(prefixes.filter { !$0.isLinkLocalIPv6 }.map(\.range)) }

        /// Whether any address can be announced on it.
        var canAnnounce: Bool { isNamed || prefixes.contains { !$0.isLinkLocalIPv6 } }

        /// Whether it is in no network of this family.
        func isUnnumbered(_ family: AddressFamily) -> Bool {
            !prefixes.contains { $0.address.family == family && !$0.isLinkLocalIPv6 }
        }
    }

    /// Whether the kernel's first list of interfaces has arrived.
    package private(set) var isKnown = false
    /// The usable interfaces, ascending by index.
    private var usableInterfaces: [UsableInterface] = []
    /// All addresses of this host, on any interface, except those of loopback interfaces and IPv6's link-local ones.
    package private(set) var addresses: Set<IPAddress> = []
    /// The IPv4 networks of interfaces that are not usable here, by their names.
    private var otherNetworks: [String: [Prefix]] = [:]
    /// What is published to the other nodes about the interfaces. Stored, because every event reads it.
    package private(set) var nodeAttributes = NodeAttributes(prefixes: [], hasNamedInterface: false)
    /// The MAC addresses of the first interfaces that announce in a network. Wi-Fi beside a cable does not.
    package private(set) var announcingMACAddresses: [MACAddress] = []

    /// No interface is known yet.
    package init() {}

    /// The networks of these interfaces.
    package init(_ links: [Link]) {
        isKnown = true
        addresses = Set(
            links.filter { !$0.interface.isLoopback }.flatMap(\.interface.addresses).filter { !$0.isLinkLocalIPv6 }
                .map(\.address))
        usableInterfaces = links.filter(\.isUsable).map { link in
            UsableInterface(
                index: link.interface.index, name: link.interface.name, isNamed: link.isNamed,
                isWireless: link.isWireless, hardwareAddress: link.interface.macAddress,
                prefixes: link.interface.addresses,
                secondaries: Set(link.interface.states.filter(\.value.isSecondary).keys),
                globalPrefixes: GlobalPrefix.globalPrefixes(of: link.interface))
        }.sorted { $0.index < $1.index }
        for link in links where !link.isUsable && !link.interface.isLoopback {
            let prefixes = link.interface.addresses.filter { $0.address.family == .ipv4 }
            if !prefixes.isEmpty { otherNetworks[link.interface.name] = prefixes }
        }
        nodeAttributes = NodeAttributes(of: usableInterfaces)
        let announcing = Set(nodeAttributes.prefixes.compactMap { interfaceInSubnet(of: $0.address) }).sorted()
        announcingMACAddresses = announcing.prefix(ShareOffer.macAddressLimit).compactMap(hardwareAddress)
    }

    /// The interfaces on which to announce `address`, ascending. That is the one in the subnet of `address`; of several
    /// only one, since clients would take two for two hosts. If there is none, it is those that the settings name. If
    /// some of these have no network of their own, it is only them: they can be named for nothing else.
    package func announcingInterfaces(for address: IPAddress) -> [UInt32] {
        if let index = interfaceInSubnet(of: address) { return [index] }
        let named = usableInterfaces.filter(\.isNamed)
        let unnumbered = named.filter { $0.isUnnumbered(address.family) }
        return (unnumbered.isEmpty ? named : unnumbered).map(\.index)
    }

    /// The same if an L2Advertisement chooses interfaces by these `names`; nil for none. If none of them is in the
    /// subnet of `address`, it is all of them: they were chosen for it.
    package func announcingInterfaces(for address: IPAddress, among names: Set<String>?) -> [UInt32] {
        guard let names else { return announcingInterfaces(for: address) }
        var chosen = self
        chosen.usableInterfaces = usableInterfaces.filter { names.contains($0.name) }
        return chosen.interfaceInSubnet(of: address).map { [$0] } ?? chosen.interfaces
    }

    /// Whether `address` may be announced on the interface `index`, chosen or not.
    package func canAnnounce(_ address: IPAddress, on index: UInt32) -> Bool {
        announcingInterfaces(for: address).contains(index)
            || usableInterfaces.contains { port in
                port.index == index && port.prefixes.contains { $0.contains(address) }
            }
    }

    /// Those of `names` that are usable interfaces of this node. A name with a comma cannot be published.
    package func usableInterfaceNames(among names: Set<String>) -> Set<String> {
        names.isEmpty ? [] : names.intersection(usableInterfaces.map(\.name).filter { !$0.contains(",") })
    }

    /// The interface in the subnet of `address`: the one with the longest prefix, by which the kernel reaches it too.
    /// Docker's network may contain the home's. Of several it is the first wired one, or else the first.
    package func interfaceInSubnet(of address: IPAddress) -> UInt32? {
        var best: (port: UsableInterface, length: Int)?
        for port in usableInterfaces {
            for prefix in port.prefixes where prefix.contains(address) {
                if let best {
                    let isBetter = best.port.isWireless && !port.isWireless
                    guard prefix.length > best.length || prefix.length == best.length && isBetter else { continue }
                }
                best = (port, prefix.length)
            }
        }
        return best?.port.index
    }

    /// `address` scoped to the interface in its subnet; nil if there is none.
    package func scopedToInterfaceInSubnet(_ address: IPAddress) -> ScopedAddress? {
        interfaceInSubnet(of: address).map { ScopedAddress(address, on: $0) }
    }

    /// Whether the interface `name` is in the subnet of `address`.
    package func isInSubnet(_ address: IPAddress, ofInterface name: String) -> Bool {
        let prefixes = usableInterfaces.first { $0.name == name }?.prefixes ?? otherNetworks[name] ?? []
        return prefixes.contains { $0.contains(address) }
    }

    /// The interface for DHCP requests: the one that has one of `addresses`, the node's own in Kubernetes, or else the
    /// first with an IPv4 address. One with a gateway, of those with the indices `gateways`, comes before all others:
    /// the nodes may have a network of their own, without a DHCP server.
    package func dhcpInterface(nodeAddresses addresses: [IPAddress], gateways: Set<UInt32> = []) -> DHCP.Place? {
        let numbered = usableInterfaces.filter { port in port.prefixes.contains { $0.address.family == .ipv4 } }
        let routed = numbered.filter { gateways.contains($0.index) }
        let candidates = routed.isEmpty ? numbered : routed
        let port =
            candidates.first { port in port.prefixes.contains { addresses.contains($0.address) } } ?? candidates.first
        guard let port, let hardwareAddress = port.hardwareAddress else { return nil }
        let own = port.prefixes.compactMap { prefix -> IPv4Address? in
            if case .v4(let address) = prefix.address { address } else { nil }
        }
        return DHCP.Place(interfaceIndex: port.index, hardwareAddress: hardwareAddress, addresses: Set(own))
    }

    /// All networks that this node is in, those of the first interface first.
    package var all: [Network] {
        usableInterfaces.flatMap { port in
            port.prefixes.map { Network(prefix: $0, interfaceIndex: port.index) }
        }
    }

    /// The networks that pools may follow, those of the first interface first.
    package var globalPrefixes: [GlobalPrefix] { usableInterfaces.flatMap(\.globalPrefixes) }

    /// The MAC addresses of all interfaces.
    package var hardwareAddresses: [MACAddress] { usableInterfaces.compactMap(\.hardwareAddress) }

    /// The MAC address of the interface `index`, while it is usable.
    package func hardwareAddress(of index: UInt32) -> MACAddress? {
        usableInterfaces.first { $0.index == index }?.hardwareAddress
    }

    /// The MAC address and the IP addresses of each usable interface, by index.
    package var addressesByInterface: [UInt32: Resolver.LocalInterface] {
        let pairs = usableInterfaces.compactMap { port in
            port.hardwareAddress.map { (port.index, Resolver.LocalInterface($0, addresses: port.prefixes)) }
        }
        return Dictionary(pairs) { $1 }
    }

    /// All interfaces, ascending.
    package var interfaces: [UInt32] { usableInterfaces.map(\.index) }

    /// The name of the interface `index`, while it is usable.
    package func interfaceName(of index: UInt32) -> String? {
        usableInterfaces.first { $0.index == index }?.name
    }

    /// The interface `index` as messages name it, while it is usable: its name, and whether it is wireless.
    package func interfaceDisplayName(of index: UInt32) -> String? {
        usableInterfaces.first { $0.index == index }.map { $0.isWireless ? "\($0.name) (Wi-Fi)" : $0.name }
    }

    /// Whether only wireless interfaces connect this node to the networks of `ranges`, those of the pools. The
    /// interfaces of containers, tunnels and virtual machines do not count, whatever their names.
    package func isWirelessOnly(for ranges: [AddressRange]) -> Bool {
        guard usableInterfaces.contains(where: \.isWireless) else { return false }
        let near = usableInterfaces.filter { port in
            port.prefixes.contains { prefix in ranges.contains { prefix.overlapsRange($0) } }
        }
        let named = usableInterfaces.filter(\.isNamed)
        return (near.isEmpty ? named.isEmpty ? usableInterfaces : named : near).allSatisfy(\.isWireless)
    }

    /// Whether `other` can announce wherever this one can: by the same interface, or another in the same network.
    package func areAllNetworksStillServed(by other: LocalNetworks) -> Bool {
        let networks = Set(other.usableInterfaces.flatMap(\.networks))
        let hasNamed = other.usableInterfaces.contains(where: \.isNamed)
        return usableInterfaces.filter(\.canAnnounce).allSatisfy { port in
            other.usableInterfaces.contains { $0.index == port.index && $0.canAnnounce }
                || port.networks.isSubset(of: networks) && (!port.isNamed || hasNamed)
        }
    }

    /// Why this node can announce no address, and what to do about it; nil if it can.
    package var problem: String? {
        if usableInterfaces.isEmpty { return "no usable interface: plug in a cable, or check `interfaces` in lbd.yaml" }
        guard nodeAttributes.prefixes.isEmpty, !nodeAttributes.hasNamedInterface else { return nil }
        let names = usableInterfaces.map(\.name).sorted().joined(separator: ", ")
        return "no address on \(names): check the router's DHCP server"
    }
}

extension NodeAttributes {
    /// The attributes to publish for these interfaces. Link-local IPv6 addresses are left out: no pool holds such
    /// addresses.
    fileprivate init(of ports: [LocalNetworks.UsableInterface]) {
        let prefixes = Set(ports.flatMap(\.prefixes)).filter { !$0.isLinkLocalIPv6 }
        self.init(prefixes: prefixes.sorted(), hasNamedInterface: ports.contains(where: \.isNamed))
        hasUnnumberedInterface = ports.contains { $0.isNamed && $0.isUnnumbered(.ipv4) }
        let leftovers = Set(leftovers.map(\.prefix))
        for port in ports {
            for prefix in port.prefixes where leftovers.contains(prefix) || port.secondaries.contains(prefix) {
                leftoverInterfaces[prefix] = port.name
            }
        }
    }
}

extension Link {
    /// Whether the interface can reply to ARP for an address: up, not excluded, and the node's own end of a link that
    /// resolves addresses.
    public var isUsable: Bool {
        !isExcluded && interface.isUp && !interface.isLoopback && interface.canBroadcast && !interface.isNoARP
            && interface.masterIndex == nil && interface.macAddress != nil
    }
}
