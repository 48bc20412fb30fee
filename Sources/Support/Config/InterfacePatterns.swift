import Model
import NetLink
import System

/// `interfaces`: regular expressions (POSIX, extended) for the interfaces to answer on and not to answer on.
package struct InterfacePatterns: Hashable, Sendable {
    /// Interfaces that never lead to the home network: those of containers and virtual machines, tunnels, and loopback.
    static let defaultExclude = [
        "^docker.*", "^cbr.*", "^dummy.*", "^virbr.*", "^lxcbr.*", "^veth.*", "^lo$", "^cali.*", "^tunl.*",
        "^flannel.*",
        "^kube-ipvs.*", "^cni.*", "^nodelocaldns.*", "^lxc.*",
    ]

    /// `include`: if set, only these are used, and they also announce addresses outside their own subnets.
    var include: [String] = []
    /// `exclude`: these are never used.
    var exclude = defaultExclude
    /// `wireless`: these are wireless, although the kernel does not show it, such as a bridge over WiFi.
    var wireless: [String] = []

    /// The interfaces for the Balancer. Those that the kernel shows as wireless are marked so, too.
    package func links(for interfaces: [Interface]) -> [Link] {
        var links = applyPatterns(to: interfaces)
        for index in links.indices where !links[index].isWireless {
            links[index].isWireless = File.exists("/sys/class/net/\(links[index].interface.name)/phy80211")
        }
        return links
    }

    /// The interfaces, judged by the settings alone.
    func applyPatterns(to interfaces: [Interface]) -> [Link] {
        let included = include.compactMap { RegularExpression($0) }
        let excluded = exclude.compactMap { RegularExpression($0) }
        let wireless = wireless.compactMap { RegularExpression($0) }
        return interfaces.map { interface in
            let isNamed = included.contains { $0.matches(interface.name) }
            let isExcluded = excluded.contains { $0.matches(interface.name) } || (!include.isEmpty && !isNamed)
            let isWireless = wireless.contains { $0.matches(interface.name) }
            return Link(interface, isNamed: isNamed, isExcluded: isExcluded, isWireless: isWireless)
        }
    }
}
