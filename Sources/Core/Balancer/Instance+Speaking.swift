import KubeWatch
import Wire

/// What every node does with addresses of pools whose protocol is bgp: it announces them to the routers. All nodes that
/// can serve an address do so, and the routers spread the traffic over them (ECMP).
extension Instance {
    /// Has sessions with the peers whose node selectors match this node.
    mutating func choosePeers(in turn: inout Turn) {
        guard knowledge.isCurrent || speaker.inherited != nil, !knowledge.isLeaving else { return }
        let node = cluster.nodes[settings.nodeName]
        let labels = node?.labels ?? speaker.inherited?.labels ?? [:]
        let addresses = node?.internalAddresses ?? speaker.inherited?.nodeAddresses ?? []
        let peers = allocator.pools.peers.filter { $0.nodeSelectors.choose(labels) }
        let peerings = peers.map { Peering($0, node: settings.nodeName, addresses: addresses) }
        speaker.speak(with: peerings, in: &turn)
    }

    /// Announces the routes that have changed.
    mutating func speak(in turn: inout Turn) {
        // Before it takes part, this daemon announces inherited routes or nothing: an empty table would withdraw the
        // routes that the peers have kept over the restart.
        let maySpeak = knowledge.isCurrent ? nodes.isAlive : speaker.inherited != nil
        if allocator.hasPools, maySpeak { speaker.tell(in: &turn) }
    }

    /// Decides anew whether `address` is announced to the routers.
    mutating func advertise(_ address: IPAddress, in turn: inout Turn) {
        // While this node leaves, and before it takes part, its routes stay as they are.
        guard knowledge.isCurrent, nodes.isAlive, !knowledge.isLeaving else { return }
        let new = share(of: address)
        let old = speaker.table.set(new, for: address, at: turn.now)
        guard (old == nil) != (new == nil) else { return }
        let services = (new ?? old)?.services ?? []
        let whose = services.map { "\"\($0)\"" }.joined(separator: ", ")
        let routes = Set((new ?? old)?.routes.map(\.prefix) ?? []).sorted().map(\.description).joined(separator: ", ")
        turn.record(
            .info, new == nil ? .routeWithdrawn : .routeAnnounced,
            "\(new == nil ? "no longer announcing" : "announcing") \(address) of \(whose) by BGP as \(routes)",
            service: services.first, address: address, node: settings.nodeName)
    }

    /// The routes of `address` that this node announces; nil for none.
    private func share(of address: IPAddress) -> RouteTable.Share? {
        let isReserve = nodes.election.isReserve(settings.nodeName)
        guard let pool = pool(advertising: address), isReserve || nodes.election.includes(settings.nodeName) else {
            return nil
        }
        let holders = holders(of: address)
        guard let serving = TrafficNodes.shared(by: holders.map(\.nodes)), serving.includes(settings.nodeName) else {
            return nil
        }
        let keys = holders.map(\.key)
        let labels = cluster.nodes[settings.nodeName]?.labels ?? [:]
        let routes = advertisements(in: pool, for: keys).filter { [peerings = speaker.peerings] advertisement in
            advertisement.nodeSelectors.choose(labels)
                && (advertisement.peers.isEmpty || peerings.contains { advertisement.isFor($0.peer) })
        }.compactMap { $0.route(for: address) }
        guard !routes.isEmpty else { return nil }
        // If other nodes are better off, the routers are to send the traffic there.
        let ready = holders.readyLocalNodes
        let isImpaired =
            nodes.dataPath.kubeProxy == .silent || nodes.dataPath.diagnosis != nil || !ready.includes(settings.nodeName)
        if isImpaired || isReserve, case let speakers = advertisers(of: address, heldBy: holders),
            !speakers.isEmpty, !speakers.contains(settings.nodeName)
        {
            return nil
        }
        return RouteTable.Share(services: keys.sorted(), routes: routes)
    }

    /// The advertisements of `pool` that are for one of these Services.
    private func advertisements(in pool: Pool, for keys: [ObjectKey]) -> [Advertisement] {
        // Capturing self would copy the Instance for each address.
        pool.advertisements.filter { [services = cluster.services] advertisement in
            keys.contains { advertisement.serviceSelectors.choose(services[$0]?.labels ?? [:]) }
        }
    }

    /// The pool that holds `address`, if it is announced to routers.
    func pool(advertising address: IPAddress) -> Pool? {
        allocator.pools.pool(holding: address).flatMap { $0.advertisements.isEmpty ? nil : $0 }
    }

    /// Whether `address` is announced to routers.
    func isAdvertised(_ address: IPAddress) -> Bool { pool(advertising: address) != nil }

    /// The nodes that announce `address` to routers, as far as this one knows, ascending.
    func advertisers(of address: IPAddress) -> [String] {
        isAdvertised(address) ? advertisers(of: address, heldBy: holders(of: address)) : []
    }

    /// The same for a caller that has looked up the `holders`.
    func advertisers(of address: IPAddress, heldBy holders: [Holder]) -> [String] {
        guard isAdvertised(address), let serving = TrafficNodes.shared(by: holders.map(\.nodes)) else { return [] }
        let found = try? speakers(
            for: address, of: holders.map(\.key), among: serving, ready: holders.readyLocalNodes,
            keeper: holders.onlyPodNode)
        return found ?? []
    }

    /// The names of the BGPPeers to which the node `name` is to announce `address` of the Service `key`.
    func peerNames(for address: IPAddress, of key: ObjectKey, at name: String) -> Set<String> {
        let labels = cluster.nodes[name]?.labels ?? [:]
        let applying = (pool(advertising: address).map { advertisements(in: $0, for: [key]) } ?? [])
            .filter { $0.nodeSelectors.choose(labels) }
        let peers = allocator.pools.peers.filter { peer in
            peer.nodeSelectors.choose(labels) && applying.contains { $0.isFor(peer) }
        }
        return Set(peers.compactMap(\.resourceName))
    }

    /// Those of the `serving` nodes that can announce `address`, which these Services have, to routers, ascending; or
    /// why there are none.
    func speakers(
        for address: IPAddress, of keys: [ObjectKey], among serving: TrafficNodes, ready: TrafficNodes = .everywhere,
        keeper: String? = nil
    ) throws(Hindrance) -> [String] {
        let peers = allocator.pools.peers
        guard !peers.isEmpty else { throw .noPeers }
        var applying: [Advertisement] = []
        if let pool = pool(advertising: address) { applying = advertisements(in: pool, for: keys) }
        return try nodes.election.speakers(among: serving, ready: ready, keeper: keeper) {
            [objects = cluster.nodes] name in
            let labels = objects[name]?.labels ?? [:]
            let own = peers.filter { $0.nodeSelectors.choose(labels) }
            return applying.contains { $0.nodeSelectors.choose(labels) && own.contains(where: $0.isFor) }
        }
    }
}
