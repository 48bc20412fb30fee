import Model
import NetLink
import Wire

extension [Link] {
    /// The same links, with those marked down whose IPv4 network the kernel routes through a link without carrier. By
    /// default Linux keeps the routes of an unplugged cable, so a Pi receives requests by Wi-Fi but cannot reply.
    var withoutDeadRoutes: [Link] {
        let down = filter { !$0.interface.isUp }.map(\.interface)
        let networks = down.flatMap(\.addresses).filter { $0.address.family == .ipv4 }
        guard !networks.isEmpty else { return self }
        let own = Set(flatMap(\.interface.addresses).map(\.address))
        // Any other host of the network will do.
        let hosts = networks.compactMap { network in
            (1...4).map { IPAddress(.ipv4, rawValue: network.range.first.rawValue + $0) }
                .first { network.contains($0) && !own.contains($0) }
        }
        let hops = (try? Routes.nextHops(to: Set(hosts))) ?? [:]
        let unreachable = hops.filter { _, hop in down.contains { $0.index == hop.interfaceIndex } }.keys
        let dead = Set(networks.filter { unreachable.contains(where: $0.contains) }.map(\.range))
        return map { link in
            var link = link
            let ranges = link.interface.addresses.filter { $0.address.family == .ipv4 }.map(\.range)
            if !ranges.isEmpty, ranges.allSatisfy(dead.contains) { link.interface.isUp = false }
            return link
        }
    }
}
