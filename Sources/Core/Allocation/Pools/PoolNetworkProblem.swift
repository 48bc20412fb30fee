import Wire

/// A way in which a pool does not fit the nodes' networks.
struct PoolNetworkProblem {
    var id: Record.MessageID
    var priority = Record.Priority.warning
    var address: IPAddress?
    var text: String
}

extension AddressBook {
    /// The reserved addresses in `pools`, and their layer 2 ranges that lie in none of the nodes' `subnets`.
    func networkProblems(of pools: Pools, subnets: Subnets?) -> [PoolNetworkProblem] {
        var problems: [PoolNetworkProblem] = []
        for pool in pools.pools {
            for (address, reason) in reservedAddresses.entries(in: pool) {
                let other = !reason.forcesReassignment && !assignees(of: address).isEmpty ? "other " : ""
                let text =
                    "the pool \"\(pool.name)\" contains \(address), which is \(reason): no \(other)Service gets it"
                problems.append(
                    .init(
                        id: .addressBarred, priority: reason.isMisconfiguration ? .warning : .notice, address: address,
                        text: text))
            }
            guard pool.announcementProtocol == .layer2, let subnets else { continue }
            for range in pool.ranges where subnets.announceableParts(of: range).isEmpty {
                let text =
                    "no node has an address in the network of \(range) (pool \"\(pool.name)\"), so no node can "
                    + "announce its addresses: check `interfaces.include` in lbd.yaml"
                problems.append(.init(id: .poolOutOfReach, text: text))
            }
        }
        return problems
    }
}
