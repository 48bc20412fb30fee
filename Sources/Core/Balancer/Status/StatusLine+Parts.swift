import Allocation
import Layer2
import Membership

extension StatusLine {
    /// The line for these parts. It is made in every turn, so it borrows them and needs no `StatusReporter`.
    static func summarizingDaemon(
        _ state: ObservedState, _ api: APIClient, _ nodes: ClusterMembership, _ allocation: AddressController,
        _ layer2: Layer2Speaker, _ bgp: BGPSpeaker, unservedCount: Int
    ) -> StatusLine {
        var line = StatusLine()
        line.problems = Self.listProblems(state, api, nodes, allocation, layer2, bgp)
        line.announcedCount = layer2.serviceCount + (bgp.establishedCount > 0 ? bgp.table.serviceCount : 0)
        line.peeringCount = bgp.peerings.count
        line.upCount = bgp.establishedCount
        line.serviceCount =
            state.lifecycle.isOffline ? Set(state.lastKnown.remembered.values.joined()).count : allocation.serviceCount
        if state.lifecycle.isCurrent, layer2.serviceCount + bgp.table.serviceCount == 0 {
            line.standbyCount = max(0, line.serviceCount - unservedCount)
        }
        line.interfaces = layer2.interfaces.compactMap(state.networks.interfaceDisplayName).sorted()
        for (index, pool) in allocation.pools.pools.prefix(Self.poolLimit).enumerated() {
            let (used, capacity) = allocation.usage(ofPoolAt: index)
            line.pools.append(PoolUse(name: pool.name, used: used, total: pool.isLeased ? nil : capacity))
        }
        line.otherPoolCount = max(0, allocation.pools.pools.count - Self.poolLimit)
        line.hasCluster = state.settings.hasCluster
        for address in state.hostAddresses.all {
            let owner = layer2.owner(of: address, state, nodes, allocation)
            line.hostAddresses.append(HostAddress(address: address.description, owner: owner))
        }
        line.aliveCount = state.settings.hasCluster ? nodes.table.live.count : nodes.table.heardAttributes.count + 1
        return line
    }

    /// What is wrong, the worst first.
    static func listProblems(
        _ state: ObservedState, _ api: APIClient, _ nodes: ClusterMembership, _ allocation: AddressController,
        _ layer2: Layer2Speaker, _ bgp: BGPSpeaker
    ) -> [String] {
        var problems: [String] = []
        if state.lifecycle.isLeaving { problems.append("stopping") }
        if state.settings.hasCluster,
            let problem = api.connectionProblem(isWaiting: !state.cluster.hasListedNeededKinds)
        {
            problems.append(problem)
        }
        if state.lifecycle.isOffline { problems.append("serving the last known state: \(state.offlineCause)") }
        if state.networks.isKnown, let problem = state.networks.problem { problems.append(problem) }
        problems += nodes.ownNodeProblems(state) + layer2.problems(state, nodes)
        guard state.settings.hasCluster else { return problems }
        problems += api.refusalMessages + bgp.problems + allocation.poolAndAssignmentProblems(state, nodes)
        if nodes.lacksNodeObject { problems.append("no Node is named \"\(state.nodeName)\": set `node` in lbd.yaml") }
        return problems
    }
}
