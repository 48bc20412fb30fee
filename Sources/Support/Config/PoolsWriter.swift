import BGP
import FoundationEssentials
import Model
import Wire

/// Writes pools as MetalLB's ConfigMap would hold them. Every release reads this form, so that a node may go back to an
/// earlier one. It has no words for selectors: a pool that is for certain Services gives no address unasked there.
/// Routers are left out whose AS is not given, or whose password is in a Secret.
extension Pools {
    /// `1 pool, 128 addresses`.
    package var summary: String {
        let counts = pools.flatMap { pool in [pool.capacity] + pool.hosts.map(\.count) }
        let addresses = counts.reduce(into: UInt128(0)) { sum, count in
            sum = sum.addingReportingOverflow(count).overflow ? .max : sum + count
        }
        let routers = peers.isEmpty ? "" : ", \(peers.count) peer\(peers.count == 1 ? "" : "s")"
        let leased = pools.contains(where: \.isLeased) ? " plus addresses from DHCP" : ""
        return "\(pools.count) pool\(pools.count == 1 ? "" : "s"), "
            + "\(addresses) address\(addresses == 1 ? "" : "es")\(leased)\(routers)"
    }

    /// The text.
    var configuration: String {
        var lines = pools.isEmpty ? ["address-pools: []"] : ["address-pools:"] + pools.flatMap(\.lines)
        let peers = peers.flatMap(\.lines)
        if !peers.isEmpty { lines += ["peers:"] + peers }
        return lines.map { $0 + "\n" }.joined()
    }

    /// The text without "dhcp". Released daemons expect exactly this beside the custom resources in a mirror.
    var configurationWithoutLeases: String {
        var plain = self
        plain.pools = pools.compactMap { pool in
            var fixed = pool
            fixed.isLeased = false
            return pool.isLeased && pool.ranges.isEmpty && pool.hosts.isEmpty ? nil : fixed
        }
        return plain.configuration
    }
}

extension Pool {
    fileprivate var lines: [String] {
        let isForAll = allocation?.isForAll ?? true
        let lines = [
            "- name: \(name.quotedForYAML)", "  protocol: \(announcementProtocol.rawValue)", "  addresses:",
        ]
        let addresses = (isLeased ? ["dhcp"] : []) + ranges.map(\.description) + hosts.map(\.description)
        let rest = ["  auto-assign: \(isAutoAssigned && isForAll)", "  avoid-buggy-ips: \(avoidsBuggyIPs)"]
        // A layer2 pool must not have any.
        let routes = announcementProtocol == .bgp ? ["  bgp-advertisements:"] + advertisements.flatMap(\.lines) : []
        return lines + addresses.map { "  - \"\($0)\"" } + rest + routes
    }
}

extension Advertisement {
    fileprivate var lines: [String] {
        let names = (communities.map(\.description) + largeCommunities.map(\.description)).map(\.quotedForYAML)
        return [
            "  - aggregation-length: \(aggregationLength)", "    aggregation-length-v6: \(aggregationLengthIPv6)",
            "    localpref: \(localPreference)", "    communities: [\(names.joined(separator: ", "))]",
        ]
    }
}

extension Peer {
    fileprivate var lines: [String] {
        guard let peerASN, passwordSecret == nil else { return [] }
        var lines = [
            "- my-asn: \(localASN)", "  peer-asn: \(peerASN)", "  peer-address: \"\(address)\"", "  peer-port: \(port)",
            "  hold-time: \(holdTimeSeconds)s",
        ]
        if let routerID { lines.append("  router-id: \(routerID)") }
        if let sourceAddress { lines.append("  source-address: \"\(sourceAddress)\"") }
        if !password.isEmpty { lines.append("  password: \(password.quotedForYAML)") }
        if restart == nil { lines.append("  graceful-restart: {enabled: false}") }
        if let bfd {
            let intervals = [("transmit-interval", bfd.transmitInterval), ("receive-interval", bfd.receiveInterval)]
            lines += ["  bfd:", "    detect-multiplier: \(bfd.detectMultiplier)"]
            lines += intervals.map { "    \($0.0): \($0.1 / .milliseconds(1))ms" }
            if bfd.minimumHopLimit < 255 { lines.append("    hops: \(256 - Int(bfd.minimumHopLimit))") }
        }
        return lines + (nodeSelectors.isEmpty ? [] : ["  node-selectors:"] + nodeSelectors.flatMap(\.lines))
    }
}

extension LabelSelector {
    fileprivate var lines: [String] {
        guard !requirements.isEmpty else { return ["  - match-labels: {}"] }
        return ["  - match-expressions:"]
            + requirements.map { requirement in
                let values = requirement.values.map(\.quotedForYAML).joined(separator: ", ")
                return
                    "    - {key: \(requirement.key.quotedForYAML), operator: \(requirement.comparison.rawValue), "
                    + "values: [\(values)]}"
            }
    }
}

extension String {
    /// The text in quotes, as JSON has it, which YAML reads too.
    package var quotedForYAML: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        return (try? encoder.encode(self)).map { printable(yaml: String(decoding: $0, as: UTF8.self)) } ?? "\"\""
    }
}
