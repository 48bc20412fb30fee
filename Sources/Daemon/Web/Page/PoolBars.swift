import Model
import Reporting
import Wire

/// Each pool as one bar, which unfolds into the addresses that are not free.
struct PoolBars {
    /// The most pools that are shown, and the most addresses of each.
    private static let (poolLimit, addressLimit) = (50, 512)

    var status: NodeStatus

    /// The part of the page.
    var section: Markup {
        guard !status.pools.isEmpty else { return .none }
        let uses = uses.sorted { $0.key < $1.key }
        let bars = status.pools.prefix(Self.poolLimit).map { bar(of: $0, uses) }
        let rest = Markup.omitted(status.pools.count - Self.poolLimit)
        return "<section id=\"pools\"><h3>Address pools</h3>\(bars)\(rest)</section>"
    }

    /// What each address that is not free is used for.
    private var uses: [IPAddress: [String]] {
        var uses: [IPAddress: [String]] = [:]
        func add(_ text: String, _ use: String) {
            if let address = IPAddress(text) { uses[address, default: []].append(use) }
        }
        for service in status.services {
            for address in service.addresses { add(address.address, "\(service.namespace)/\(service.name)") }
        }
        for pool in status.pools {
            for reserved in pool.reserved ?? [] { add(reserved.address, reserved.reason) }
            for conflict in pool.conflicts { add(conflict.address, "used by another host, \(conflict.station)") }
        }
        return uses
    }

    private func bar(of pool: Overview.Pool, _ uses: [(key: IPAddress, value: [String])]) -> Markup {
        let ranges = pool.addresses.compactMap { AddressRange($0) }
        let inside = uses.filter { use in ranges.contains { $0.contains(use.key) } }
        let lines = inside.prefix(Self.addressLimit).map { address, uses -> Markup in
            "<li><b>\(address.description)</b> \(uses.joined(separator: ", "))</li>"
        }
        let isLeased = pool.addresses.first == "dhcp"
        let free = min(pool.free, 1_000_000)
        // The size of the router's range is not known.
        let usage: Markup =
            isLeased
            ? "<span>\(pool.used) leased from the router</span>"
            : """
            <span>\(pool.used) used, \(free < pool.free ? "over a million" : "\(free)") free</span>\
            <progress aria-hidden="true" value="\(pool.used)" max="\(pool.used + free)"></progress>
            """
        return """
            <details id="pool-\(pool.name)" class="pool"><summary><b>\(pool.name)</b> \(usage)</summary>\
            <p>\(isLeased ? "By DHCP" : pool.addresses.joined(separator: ", "))</p><ul>\(lines)</ul>\
            \(Markup.omitted(inside.count - Self.addressLimit))</details>
            """
    }
}

extension AddressRange {
    /// Parses `FIRST-LAST`.
    fileprivate init?(_ text: String) {
        let ends = text.split(separator: "-").compactMap { IPAddress($0) }
        guard ends.count == 2 else { return nil }
        self.init(ends[0], ends[1])
    }
}
