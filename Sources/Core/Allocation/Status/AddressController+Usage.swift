import KubeWatch
import Membership
import Wire

/// How full the pools are, and what is wrong with them. It only reads.
extension AddressController {
    /// Whether newer pools, or a part of them, were refused.
    package var hasRefusedPools: Bool { config.problem != nil || config.configProblems.summary != nil }

    /// Says how many Services wait for a free address; nil if none does.
    package var exhaustionProblem: String? { allocator.exhaustionProblem }

    /// The IPAddressPools by their names; empty while there are none.
    package var poolObjects: [String: ObjectMeta] { config.poolObjects }

    /// The namespace that they are in.
    package var poolObjectNamespace: String? { config.resourcesNamespace }

    /// How many addresses of the pool at `index` are used, and how many it has.
    package func usage(ofPoolAt index: Int) -> (used: Int, capacity: UInt128) {
        (allocator.book.usedCounts[index].total, allocator.book.capacities[index])
    }

    /// What is wrong with the pools and the assignments, the worst first.
    package func poolAndAssignmentProblems(_ state: ObservedState, _ nodes: ClusterMembership) -> [String] {
        let refusal = config.problem.map { "new pools refused: \($0)" }
        var problems = [refusal, config.configProblems.summary].compactMap { $0 } + config.unadvertised.problems
        if isMetalLBAnnouncingOutsideGossip(state, nodes), let node = metalLBNodeOutsideGossip(state, nodes) {
            problems.append(
                "MetalLB's speaker on node \"\(node)\" announces its IPAddressPools and is not in lbd's "
                    + "gossip group: lbd takes over when it is gone")
        } else if pools.pools.isEmpty {
            problems.append("no pools: create an IPAddressPool and an L2Advertisement, or run `lbd enroll --dhcp`")
        }
        return problems + allocator.problems
    }

    /// How full the pools are, in configuration order. Empty except on the leader, so that only one node reports it.
    package var poolStatuses: [(name: String, status: PoolStatus)] {
        guard allocator.isLeader else { return [] }
        let book = allocator.book
        return book.pools.pools.enumerated().map { index, pool in
            let used = book.usedCounts[index]
            func available(_ family: AddressFamily) -> Int {
                max(0, Int(clamping: pool.capacity(of: family)) - used[family])
            }
            return (
                pool.name,
                PoolStatus(
                    assignedIPv4: used.ipv4, assignedIPv6: used.ipv6, availableIPv4: available(.ipv4),
                    availableIPv6: available(.ipv6))
            )
        }
    }

    /// The pools, for `lbd status`.
    package var poolOverviews: [Overview.Pool] {
        let book = allocator.book
        return book.pools.pools.enumerated().map { index, pool in
            let used = book.usedCounts[index].total
            let capacity = book.capacities[index]
            let conflicts = allocator.conflictDetection.usedByOtherHosts.filter { pool.contains($0.address) }
            let reserved = book.reservedAddresses.entries(in: pool)
            let reservedCount = reserved.count { book.assignees(of: $0.address).isEmpty }
            let reasons = reserved.map { Overview.Reserved(address: $0.description, reason: $1.description) }
            return Overview.Pool(
                name: pool.name, protocol: pool.announcementProtocol.rawValue, autoAssign: pool.isAutoAssigned,
                addresses: (pool.isLeased ? ["dhcp"] : []) + pool.ranges.map(\.description)
                    + pool.hosts.filter { $0.network == nil }.map(\.description), used: used,
                free: Int(clamping: capacity - min(capacity, UInt128(used + conflicts.count + reservedCount))),
                conflicts: conflicts.map { address, host in
                    Overview.Conflict(address: address.description, station: host.description)
                }, reserved: reasons.isEmpty ? nil : reasons)
        }
    }
}
