import Model
import Wire

/// Whether the pools fit the networks of this node and of the others.
enum PoolsCheck {
    /// The pools, or why there are none.
    enum Source {
        /// The pools in the file.
        case pools(Pools)
        /// There is no file at `path`.
        case missing(path: String, configMap: String)
        /// The file cannot be used; `problem` names the location.
        case refused(problem: String)

        /// The pools, if there are any.
        var pools: [Pool] {
            if case .pools(let pools) = self { pools.pools } else { [] }
        }
    }

    /// `isInCluster` says whether the cluster has IPAddressPools, of which the file is a copy. Unless the doctor
    /// `knowsNodes`, some may be in subnets that `surroundings` lack.
    static func findings(
        _ source: Source, _ surroundings: Surroundings, isInCluster: Bool = false, knowsNodes: Bool = true
    ) -> [Finding] {
        var findings: [Finding] = []
        switch source {
        case .pools(let pools) where !pools.pools.isEmpty: break
        case .pools:
            findings.append(
                .warning(.pools, "there are no pools", advice: "Define at least one: see man lbd-pools.yaml."))
        case .missing where isInCluster:
            findings.append(
                .fine(.pools, "the pools are IPAddressPools in the cluster, and the daemon has no copy yet"))
        case .missing(let path, let configMap):
            findings.append(
                .warning(
                    .pools, "there are no pools: \(path) is missing",
                    advice: "Create an IPAddressPool and an L2Advertisement in the cluster, or the ConfigMap "
                        + "\(configMap), or run lbd enroll --dhcp: see man lbd-pools.yaml."))
        case .refused(let problem):
            findings.append(
                .error(.pools, problem, advice: "Correct the file, and verify it with lbd check."))
        }
        if surroundings.usable.isEmpty {
            findings.append(
                .error(
                    .pools, "this node has no interface on which it can announce addresses",
                    advice: "Plug in a cable, or check `interfaces` in lbd.yaml."))
        }
        return findings + source.pools.flatMap { self.findings($0, surroundings, knowsNodes) }
    }

    /// What people should know before they remove MetalLB.
    static func findings(isMetalLBHoldingPools: Bool) -> [Finding] {
        guard isMetalLBHoldingPools else { return [] }
        return [
            .hint(
                .pools, "uninstalling MetalLB now would delete its CRDs, and with them all IPAddressPools",
                advice: "Save them first: run sudo lbd enroll on a control plane node.")
        ]
    }

    private static func findings(_ pool: Pool, _ surroundings: Surroundings, _ knowsNodes: Bool) -> [Finding] {
        var findings: [Finding] = []
        if pool.announcementProtocol == .layer2 {
            findings += pool.ranges.map { finding(about: $0, of: pool, surroundings, knowsNodes) }
        }
        for (address, obstacle) in surroundings.reservedAddresses.entries(in: pool) {
            let text =
                "the pool \"\(pool.name)\" contains \(address), which is \(obstacle.description): no Service gets it"
            let advice =
                switch obstacle {
                case .leftover: "Remove it from the node, unless something there needs it."
                default: "Remove the address from the pool."
                }
            // A pool that runs to the end of a subnet is common, and does no harm.
            findings.append(obstacle.isMisconfiguration ? .warning(.pools, text, advice: advice) : .fine(.pools, text))
        }
        return findings
    }

    private static func finding(
        about range: AddressRange, of pool: Pool, _ surroundings: Surroundings, _ knowsNodes: Bool
    ) -> Finding {
        let subject = "\(range) of the pool \"\(pool.name)\""
        let interfaces = surroundings.interfaces(for: range)
        if !interfaces.isEmpty {
            let names = interfaces.map(\.interface.name).joined(separator: ", ")
            return .fine(.pools, "this node can announce \(subject) on \(names)")
        }
        if let (link, reason) = surroundings.unused(near: range).first {
            return .error(
                .pools,
                "\(subject) is in the subnet of \(link.interface.name), which lbd cannot use: it \(reason)",
                advice: link.interface.masterIndex != nil
                    ? "Move the IP address to the bridge or bond that the interface belongs to."
                    : "Bring the interface up, or include it under `interfaces` in lbd.yaml.")
        }
        if surroundings.isElsewhere(range) {
            return .hint(
                .pools, "\(subject) is outside this node's subnets: other nodes announce it",
                advice: "If this node should announce it too, give the node an address in that subnet.")
        }
        guard knowsNodes else { return .unchecked(.pools, "whether another node is in the subnet of \(subject)") }
        return .error(
            .pools, "no known node is in the subnet of \(subject), so no node can announce it",
            advice: "Use addresses in the nodes' subnet, or name an interface under interfaces.include in lbd.yaml.")
    }
}
