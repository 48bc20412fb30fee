import DHCP
import Model
import Wire

/// Whether DHCP servers would hand out addresses of the pools.
enum DHCPCheck {
    /// Describes the device that has a MAC address.
    typealias Naming = (MACAddress) -> String

    /// A pool whose addresses come from a DHCP server.
    struct Leasing {
        var pool: String
        /// Whether a Service has an address from it.
        var hasLeases: Bool
    }

    /// Whether requests went out on all the interfaces `names`, and no server answered.
    static func isSilent(_ result: SurveyTransport.Result, names: [UInt32: String]) -> Bool {
        !names.isEmpty && result.offers.isEmpty && result.unasked.isEmpty
    }

    /// `names` are the names of the interfaces on which servers were asked, by index. `pooled` are the interfaces on
    /// which this node announces addresses of the pools. `leasing` is the pool that needs a DHCP server.
    static func findings(
        _ result: SurveyTransport.Result, names: [UInt32: String], pooled: Set<UInt32>, pools: [Pool],
        leasing: Leasing? = nil, naming: Naming
    ) -> [Finding] {
        if let leasing, isSilent(result, names: names) { return [silence(on: names.values.sorted(), leasing)] }
        var findings: [Finding] = []
        for index in names.keys.sorted() {
            let name = names[index] ?? ""
            if result.unasked.contains(index) {
                let reason = result.error.map { ": \($0)" } ?? ""
                findings.append(
                    .unknown(.dhcp, "no DHCP request was sent on \(name)\(reason)", advice: "Run lbd doctor as root."))
                continue
            }
            let offers = result.offers.filter { $0.interfaceIndex == index }
            guard !offers.isEmpty else {
                findings.append(silence(on: name, isPooled: pooled.contains(index)))
                continue
            }
            let servers = Dictionary(grouping: offers, by: \.server).sorted { $0.key < $1.key }
            for (server, offers) in servers {
                findings += self.findings(server, offers, on: name, pools, naming)
            }
            if servers.count > 1 {
                findings.append(
                    .hint(
                        .dhcp, "\(servers.count) DHCP servers answer on \(name)",
                        advice: "Check that their ranges do not overlap. A home network needs only one."))
            }
        }
        return findings
    }

    /// Some access points drop the test requests, which carry made-up MAC addresses, so leases count for more.
    private static func silence(on names: [String], _ leasing: Leasing) -> Finding {
        let what = "no DHCP server answered on \(names.joined(separator: ", "))"
        guard leasing.hasLeases else {
            return .error(
                .dhcp, "\(what), but the pool \"\(leasing.pool)\" gets its addresses by DHCP",
                advice: "Turn on the router's DHCP server, or use a pool of fixed addresses: see man lbd-pools.yaml.")
        }
        return .unknown(
            .dhcp, "\(what), although Services have leases from one in the pool \"\(leasing.pool)\"",
            advice: "Check that the router's DHCP server is on and has a free address. Some switches and access points "
                + "drop lbd doctor's test requests.")
    }

    /// Silence does not show that there is no server.
    private static func silence(on name: String, isPooled: Bool) -> Finding {
        guard isPooled else { return .fine(.dhcp, "no DHCP server answered on \(name), which has no pool") }
        return .unknown(
            .dhcp, "no DHCP server answered on \(name): cannot check that its range excludes the pools",
            advice: "Check in the router's settings that its DHCP range excludes the pools. A server that serves "
                + "only known clients does not answer this test.")
    }

    private static func findings(
        _ server: IPv4Address, _ offers: [DHCP.Offer], on name: String, _ pools: [Pool], _ naming: Naming
    ) -> [Finding] {
        let addresses = Set(offers.map(\.address)).sorted()
        let stations = Set(offers.map(\.station)).sorted().map(naming).joined(separator: ", ")
        let who = "the DHCP server \(server) (\(stations)) on \(name)"
        guard let first = addresses.first, let last = addresses.last else { return [] }
        let inside = pools.compactMap { pool -> Finding? in
            let taken = addresses.filter { pool.contains(.v4($0)) }
            guard !taken.isEmpty else { return nil }
            return .error(
                .dhcp, "\(who) would hand out \(listed(taken)) in the pool \"\(pool.name)\"",
                advice: "Shrink the range in the router's DHCP settings, or the pool, so that they do not overlap. "
                    + "Existing leases in the pool have to expire first.")
        }
        guard inside.isEmpty else { return inside }
        let between = pools.filter { pool in
            pool.ranges.contains { $0.last >= .v4(first) && $0.first <= .v4(last) }
        }
        if !between.isEmpty {
            return between.map { pool in
                .warning(
                    .dhcp, "\(who) would hand out \(listed(addresses)) on both sides of the pool \"\(pool.name)\"",
                    advice: "Check in the router's settings that its DHCP range excludes the pool.")
            }
        }
        return [.fine(.dhcp, "\(who) would hand out \(listed(addresses)) in no pool")]
    }

    /// Such as `192.168.2.60, 192.168.2.61, which are`.
    private static func listed(_ addresses: [IPv4Address]) -> String {
        addresses.map(\.description).joined(separator: ", ") + ", which \(addresses.count == 1 ? "is" : "are")"
    }
}
