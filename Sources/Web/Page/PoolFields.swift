import Balancer
import Reporting
import Wire

/// Each pool as a field of its addresses.
struct PoolFields {
    /// The most addresses of a pool that are shown one by one.
    private static let fieldLimit: UInt128 = 512
    /// The most pools that are shown so.
    private static let poolLimit = 20

    /// The state as people see it.
    var status: NodeStatus

    /// What is known of an address.
    private struct Cell {
        var kind: String
        var mark: String
        var text: String
    }

    /// The part of the page.
    var section: Markup {
        guard !status.pools.isEmpty else { return .none }
        let known = known
        let fields = status.pools.enumerated().map { index, pool -> Markup in
            let isLeased = pool.addresses.first == "dhcp"
            let free =
                isLeased
                ? "more from the router's DHCP server"
                : pool.free < 1_000_000 ? "\(pool.free) free" : "over a million free"
            let ranges = isLeased ? "Leased" : pool.addresses.joined(separator: ", ")
            return """
                <li class="pool"><h3>\(pool.name)</h3><p>\(ranges): \(pool.used) used, \(free)</p>\
                \(index < Self.poolLimit ? field(of: pool, known) : .none)</li>
                """
        }
        return """
            <section id="pools"><h2>Address pools</h2><ul class="pools">\(fields)</ul>\
            <p class="legend"><span class="used">7</span> assigned to a Service <span class="free">7</span> free \
            <span class="foreign">×</span> used by another host <span class="reserved">–</span> reserved</p></section>
            """
    }

    /// The addresses that are not free, of all pools.
    private var known: [IPAddress: Cell] {
        var known: [IPAddress: Cell] = [:]
        func note(_ text: String, _ cell: (IPAddress) -> Cell) {
            if let address = IPAddress(text) { known[address] = cell(address) }
        }
        for pool in status.pools {
            for reserved in pool.reserved ?? [] {
                note(reserved.address) { _ in Cell(kind: "reserved", mark: "–", text: reserved.reason) }
            }
            for conflict in pool.conflicts {
                note(conflict.address) { _ in
                    Cell(kind: "foreign", mark: "×", text: "used by another host, \(conflict.station)")
                }
            }
        }
        var owners: [String: [String]] = [:]
        for service in status.services {
            for address in service.addresses {
                owners[address.address, default: []].append("\(service.namespace)/\(service.name)")
            }
        }
        for (text, services) in owners {
            note(text) { Cell(kind: "used", mark: $0.lastPart, text: services.joined(separator: ", ")) }
        }
        return known
    }

    private func field(of pool: Overview.Pool, _ known: [IPAddress: Cell]) -> Markup {
        let ranges = pool.addresses.compactMap { AddressRange($0) }
        let isSmall = ranges.reduce(0 as UInt128) { $0 &+ min($1.count, Self.fieldLimit + 1) } <= Self.fieldLimit
        let cells: [Markup]
        if isSmall {
            cells = ranges.flatMap { range in
                (0..<range.count).map { offset in
                    let address = IPAddress(range.family, rawValue: range.first.rawValue + offset)
                    return known[address].map { self.cell($0, address) }
                        ?? "<li class=\"free\" aria-hidden=\"true\">\(address.lastPart)</li>"
                }
            }
        } else {
            let inside = known.keys.filter { address in ranges.contains { $0.contains(address) } }.sorted()
            cells = inside.prefix(Int(Self.fieldLimit)).compactMap { address in
                known[address].map { self.cell($0, address) }
            }
        }
        return "<ol class=\"field\">\(cells)</ol>"
    }

    private func cell(_ cell: Cell, _ address: IPAddress) -> Markup {
        """
        <li class="\(cell.kind)" tabindex="0"><span aria-hidden="true">\(cell.mark)</span><span class="name">\(address.description) \
        \(cell.text)</span></li>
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

extension IPAddress {
    /// What tells it from its neighbours: the last number.
    fileprivate var lastPart: String {
        description.split(whereSeparator: { $0 == "." || $0 == ":" }).last.map(String.init) ?? description
    }
}
