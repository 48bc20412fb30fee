import Allocation
import KubeWatch
import Membership
import Wire

/// Which routes this node advertises. All nodes that can serve an address do so, and the routers spread the traffic
/// over them (ECMP).
extension BGPSpeaker {
    /// Has sessions with the peers whose node selectors match this node.
    mutating func requestSessionsWithSelectedPeers(from pools: Pools, _ state: ObservedState, in turn: inout Turn) {
        guard state.lifecycle.isCurrent || inherited != nil, !state.lifecycle.isLeaving else { return }
        let node = state.cluster.nodes[state.nodeName]
        let labels = node?.labels ?? inherited?.labels ?? [:]
        let addresses = node?.internalAddresses ?? inherited?.nodeAddresses ?? []
        let peers = pools.peers.filter { $0.nodeSelectors.isEmptyOrAnyMatches(labels) }
        requestSessions(withOnly: peers.map { Peering($0, node: state.nodeName, addresses: addresses) }, in: &turn)
    }

    /// Sends the peers the routes that have changed, if this node may advertise any.
    mutating func sendRoutesIfReady(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController, in turn: inout Turn
    ) {
        // Before it takes part, this daemon advertises inherited routes or nothing: an empty table would withdraw the
        // routes that the peers have kept over the restart.
        if allocation.hasPools, state.lifecycle.isCurrent ? nodes.isAlive : inherited != nil {
            advertiseRouteChanges(in: &turn)
        }
    }

    /// Adds the routes of `address` to the table, or withdraws them.
    mutating func reconcileRouteTable(
        for address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController,
        in turn: inout Turn
    ) {
        // While this node stops, and before it takes part, its routes stay as they are.
        guard state.lifecycle.isCurrent, nodes.isAlive, !state.lifecycle.isLeaving else { return }
        let new = wantedRoutes(for: address, state, nodes, allocation)
        let old = table.setRoutes(new, for: address, at: turn.now)
        guard (old == nil) != (new == nil) else { return }
        let services = (new ?? old)?.services ?? []
        let whose = services.map { "\"\($0)\"" }.joined(separator: ", ")
        let routes = Set((new ?? old)?.routes.map(\.prefix) ?? []).sorted().map(\.description).joined(separator: ", ")
        turn.log(
            .info, new == nil ? .routeWithdrawn : .routeAnnounced,
            "\(new == nil ? "no longer announcing" : "announcing") \(address) of \(whose) by BGP as \(routes)",
            service: services.first, address: address, node: state.nodeName)
    }

    /// The routes of `address` that this node is to advertise; nil for none.
    private func wantedRoutes(
        for address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> RouteTable.AddressRoutes? {
        guard let pool = allocation.bgpPool(of: address) else { return nil }
        let (name, isFallback) = (state.nodeName, nodes.election.isFallbackNode(state.nodeName))
        guard isFallback || nodes.election.isEligible(name),
            case let services = allocation.readyServices(at: address, state),
            TrafficNodes.forSharedAddress(of: services.map(\.nodes))?.includes(name) == true
        else { return nil }
        let (keys, labels) = (services.map(\.key), state.cluster.nodes[name]?.labels ?? [:])
        let routes = pool.advertisements(selecting: keys, in: state.cluster).filter { [peerings] advertisement in
            advertisement.nodeSelectors.isEmptyOrAnyMatches(labels)
                && (advertisement.peers.isEmpty || peerings.contains { advertisement.appliesToPeer($0.peer) })
        }.compactMap { $0.route(for: address) }
        guard !routes.isEmpty else { return nil }
        // If other nodes are better off, the routers are to send the traffic there.
        let isImpaired =
            nodes.dataPath.kubeProxy == .silent || nodes.dataPath.diagnosis != nil
            || !services.readyLocalNodes.includes(name)
        if isImpaired || isFallback,
            case let others = Self.advertisingNodes(for: address, of: services, state, nodes, allocation),
            !others.isEmpty, !others.contains(name)
        {
            return nil
        }
        return RouteTable.AddressRoutes(services: keys.sorted(), routes: routes)
    }

    // MARK: All nodes

    /// The nodes that advertise `address`, which these `services` have, ascending.
    static func advertisingNodes(
        for address: IPAddress, of services: [AddressUser], _ state: ObservedState,
        _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> [String] {
        guard allocation.bgpPool(of: address) != nil,
            let serving = TrafficNodes.forSharedAddress(of: services.map(\.nodes))
        else { return [] }
        let found = try? nodesAbleToAdvertise(
            for: address, of: services.map(\.key), among: serving, ready: services.readyLocalNodes,
            onlyPodNode: services.onlyPodNode, state, nodes, allocation)
        return found ?? []
    }

    /// Those of the `serving` nodes that can advertise `address` for these Services, ascending; or why there are none.
    static func nodesAbleToAdvertise(
        for address: IPAddress, of keys: [ObjectKey], among serving: TrafficNodes, ready: TrafficNodes = .everywhere,
        onlyPodNode: String? = nil, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) throws(UnservedReason) -> [String] {
        let peers = allocation.pools.peers
        guard !peers.isEmpty else { throw .noPeers }
        let applying = allocation.bgpPool(of: address)?.advertisements(selecting: keys, in: state.cluster) ?? []
        return try nodes.election.bgpSpeakers(among: serving, ready: ready, onlyPodNode: onlyPodNode) {
            [objects = state.cluster.nodes] name in
            let labels = objects[name]?.labels ?? [:]
            let own = peers.filter { $0.nodeSelectors.isEmptyOrAnyMatches(labels) }
            return applying.contains {
                $0.nodeSelectors.isEmptyOrAnyMatches(labels) && own.contains(where: $0.appliesToPeer)
            }
        }
    }

    /// The names of the BGPPeers to which the node `name` is to advertise `address` of the Service `key`.
    static func peerNames(
        for address: IPAddress, of key: ObjectKey, on name: String, _ cluster: Cluster, _ allocation: AddressController
    ) -> Set<String> {
        let labels = cluster.nodes[name]?.labels ?? [:]
        let applying = (allocation.bgpPool(of: address)?.advertisements(selecting: [key], in: cluster) ?? [])
            .filter { $0.nodeSelectors.isEmptyOrAnyMatches(labels) }
        let peers = allocation.pools.peers.filter { peer in
            peer.nodeSelectors.isEmptyOrAnyMatches(labels) && applying.contains { $0.appliesToPeer(peer) }
        }
        return Set(peers.compactMap(\.resourceName))
    }

    // MARK: Restarts

    /// Advertises the previous daemon's addresses as the active pools say, until the lists are complete.
    mutating func restoreRoutesAfterRestart(_ state: ObservedState, _ allocation: AddressController, at now: Instant) {
        guard !state.lifecycle.isCurrent, let inherited else { return }
        for address in inherited.addresses {
            let routes = allocation.bgpPool(of: address)?.advertisements.compactMap { $0.route(for: address) } ?? []
            table.setRoutes(
                routes.isEmpty ? nil : RouteTable.AddressRoutes(services: [], routes: routes), for: address, at: now)
        }
    }

    /// What the next daemon needs to keep the routes; nil if there are no sessions.
    func restartHandoverState(_ state: ObservedState) -> RestartHandover.Routed? {
        guard state.lifecycle.isCurrent else { return inherited }
        guard !peerings.isEmpty, let node = state.cluster.nodes[state.nodeName] else { return nil }
        return RestartHandover.Routed(
            addresses: table.routesByAddress.keys.sorted(), labels: node.labels, nodeAddresses: node.internalAddresses)
    }
}

extension Pool {
    /// Its BGPAdvertisements whose serviceSelectors match one of these Services.
    fileprivate func advertisements(selecting keys: [ObjectKey], in cluster: Cluster) -> [Advertisement] {
        advertisements.filter { [services = cluster.services] advertisement in
            keys.contains { advertisement.serviceSelectors.isEmptyOrAnyMatches(services[$0]?.labels ?? [:]) }
        }
    }
}
