import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// Describes the state of the other parts: for `systemctl status`, `lbd status`, Kubernetes Events and the features. It
/// has copies of them, so it can change nothing.
struct StatusReporter {
    let state: ObservedState
    let nodes: ClusterMembership
    let allocation: AddressController
    let layer2: Layer2Speaker
    let bgp: BGPSpeaker

    /// The line that `systemctl status` shows.
    func statusLine(_ api: APIClient, unservedCount: Int) -> StatusLine {
        var line = StatusLine()
        line.problems = problems(api)
        line.announcedCount = layer2.serviceCount + (bgp.establishedCount > 0 ? bgp.table.serviceCount : 0)
        line.peeringCount = bgp.peerings.count
        line.upCount = bgp.establishedCount
        line.serviceCount =
            state.lifecycle.isOffline ? Set(state.lastKnown.remembered.values.joined()).count : allocation.serviceCount
        if state.lifecycle.isCurrent, layer2.serviceCount + bgp.table.serviceCount == 0 {
            line.standbyCount = max(0, line.serviceCount - unservedCount)
        }
        line.interfaces = layer2.interfaces.compactMap(state.networks.interfaceLabel).sorted()
        for (index, pool) in allocation.pools.pools.prefix(StatusLine.poolLimit).enumerated() {
            let (used, capacity) = allocation.usage(ofPoolAt: index)
            line.pools.append(StatusLine.PoolUse(name: pool.name, used: used, total: pool.isLeased ? nil : capacity))
        }
        line.otherPoolCount = max(0, allocation.pools.pools.count - StatusLine.poolLimit)
        line.hasCluster = state.settings.hasCluster
        for address in state.hostAddresses.all {
            line.hostAddresses.append(StatusLine.HostAddress(address: address.description, owner: owner(of: address)))
        }
        line.aliveCount = state.settings.hasCluster ? nodes.live.byName.count : nodes.peerAttributes.count + 1
        return line
    }

    /// What is wrong, the worst first.
    func problems(_ api: APIClient) -> [String] {
        var problems: [String] = []
        if state.lifecycle.isLeaving { problems.append("stopping") }
        if state.settings.hasCluster,
            let problem = api.connectionProblem(isWaiting: !state.cluster.hasListedNeededKinds)
        {
            problems.append(problem)
        }
        if state.lifecycle.isOffline { problems.append("serving the last known state: \(state.offlineCause)") }
        if state.networks.isKnown, let problem = state.networks.problem { problems.append(problem) }
        problems += nodes.problems(state) + layer2.problems(state, nodes)
        guard state.settings.hasCluster else { return problems }
        problems += api.refusalMessages + bgp.problems + allocation.problems(state, nodes)
        if nodes.lacksNodeObject { problems.append("no Node is named \"\(state.nodeName)\": set `node` in lbd.yaml") }
        return problems
    }

    /// The node that announces `address` in layer 2; nil if none can.
    func owner(of address: IPAddress) -> String? { layer2.owner(of: address, state, nodes, allocation) }

    /// The nodes that advertise `address` by BGP, ascending.
    func advertisingNodes(for address: IPAddress) -> [String] {
        BGPSpeaker.advertisingNodes(
            for: address, of: allocation.readyServices(at: address, state), state, nodes, allocation)
    }

    /// The ServiceL2Statuses and ServiceBGPStatuses that the Service `key` should have.
    func wantedResourceStatuses(of key: ObjectKey) -> [ServiceAnnouncement] {
        guard let namespace = allocation.poolObjectNamespace, let service = state.cluster.services[key],
            state.settings.serves(service)
        else { return [] }
        var interfaces: [String: Set<String>] = [:]
        var peers: [String: Set<String>] = [:]
        for address in allocation.addresses(of: service).addresses {
            // MetalLB's speakers write about themselves.
            if let owner = owner(of: address), !nodes.live.isMetalLBSpeaker(owner) {
                interfaces[owner, default: []].formUnion(
                    layer2.selectedInterfaceNames(for: address, of: key, on: owner, state, nodes, allocation))
            }
            for node in advertisingNodes(for: address) {
                peers[node, default: []].formUnion(
                    BGPSpeaker.peerNames(for: address, of: key, on: node, state.cluster, allocation))
            }
        }
        return interfaces.sorted { $0.key < $1.key }.map {
            ServiceAnnouncement(.serviceL2Status, in: namespace, of: key, by: $0.key, places: $0.value)
        }
            + peers.sorted { $0.key < $1.key }.map {
                ServiceAnnouncement(.serviceBGPStatus, in: namespace, of: key, by: $0.key, places: $0.value)
            }
    }
}
