import KubeWatch
import Liveness
import Wire

/// Gives `Hosts` its evidence, and carries out its probes.
extension Instance {
    /// Updates the verdicts about the other hosts. Marks the nodes if one has changed.
    mutating func judgeHosts(in turn: inout Turn) {
        if turn.areNodesMarked, localNetworks.isKnown {
            let own = cluster.nodes[settings.nodeName]?.internalAddresses ?? []
            var surroundings = Hosts.Surroundings(localNetworks, addresses: own, port: nodes.gossip.port)
            surroundings.pools = pools.filter.ranges ?? []
            surroundings.gateways = clientInterfaces.flatMap { index in
                (survey.found[index] ?? []).sorted().map { ScopedAddress($0, on: index) }
            }
            surroundings.waitsForOwners = waitsForOwners(at: turn.now)
            nodes.hosts.follow(evidence, in: surroundings, at: turn.now)
        }
        guard nodes.hosts.isDue(at: turn.now) else { return }
        let before = (states: nodes.hosts.states, owners: nodes.hosts.stalledOwners)
        for directive in nodes.hosts.act(at: turn.now, slices: cluster.slices) {
            switch directive {
            case .ask(let address): turn.emit(.network(.ask(address)))
            case .connect(let address): turn.emit(.network(.connect(address)))
            case .resynchronize: resynchronize(in: &turn)
            }
        }
        guard (nodes.hosts.states, nodes.hosts.stalledOwners) != before else { return }
        turn.markNodes()
        guard !nodes.hosts.stalledOwners.isEmpty || !before.owners.isEmpty else { return }
        turn.markAll()
        recordStalls(since: Set(before.owners.keys), in: &turn)
    }

    /// What is known about each other node.
    private var evidence: [String: Evidence] {
        var all = nodes.gossip.evidence
        for (name, addresses) in nodes.inheritedAddresses where !knowledge.isCurrent {
            all[name, default: Evidence()].addresses = addresses
            all[name]?.isProbedByTCP = true
        }
        for (name, node) in cluster.nodes where name != settings.nodeName {
            var each = all[name] ?? Evidence()
            if !node.internalAddresses.isEmpty { each.addresses = node.internalAddresses }
            if node.isUnreachable || node.isTainted || nodes.membership.presence(of: name) != nil {
                each.isProbedByTCP = true
            }
            all[name] = each
        }
        for name in all.keys {
            let (leases, isTrusting) = (nodes.membership, mutations.contains(.trustsOldRenewals))
            all[name]?.leaseRenewedAt = isTrusting ? leases.renewedAt(name) : leases.writtenAfter(name)
            all[name]?.leaseProcess = isTrusting ? nil : leases.edition(of: name)?.instance
            all[name]?.lacksGateway = leases.presence(of: name)?.lacksGateway == true
            // A host that has been taken out of the cluster may never return.
            if cluster.isListed(.node), cluster.nodes[name] == nil { all[name]?.addresses = [] }
        }
        return all
    }
}
