import KubeWatch

/// What follows from the pools in force.
extension Instance {
    /// The problem that counts the Services that wait for a free address; nil if none waits.
    public var shortage: String? { allocator.shortage }

    /// Decides about the newest configuration that was read.
    mutating func considerPools(in turn: inout Turn) {
        guard pools.hasCandidate else { return }
        noteLeases()
        let verdict = pools.consider(
            with: addressesInUse, isConfigMapListed: cluster.isListed(.configMap), at: turn.now, objecting: objection)
        pools.mistakes.record(in: &turn)
        switch verdict {
        case .unchanged:
            break
        case .refused(let problem):
            turn.record(.error, .poolsRefused, "keeping the previous pools: \(problem)")
        case .adopted(let new, let mirror, let orphans):
            if let mirror { turn.emit(.mirror(mirror)) }
            if allocator.isLeader { tell(orphans, in: &turn) }
            guard !allocator.hasPools || new != allocator.pools else { return }
            allocator.adopt(new, for: cluster)
            announcePools(in: &turn)
            let names = new.pools.map(\.name).joined(separator: ", ")
            let others = pools.isConfigMapIdle ? "; the ConfigMap \(settings.configMap) is ignored" : ""
            turn.record(
                .notice, .poolsInForce, names.isEmpty ? "there are no pools" : "active pools: \(names)\(others)")
            choosePeers(in: &turn)
            inheritRoutes(in: &turn)
        }
    }

    /// The addresses of the Services; nil until those have been listed.
    private var addressesInUse: AddressesInUse? {
        guard cluster.isListed(.service) else { return nil }
        return AddressesInUse(
            by: cluster.services.values.filter(settings.serves), in: allocator.book,
            subnets: knowledge.isCurrent ? Subnets(presences.values) : nil)
    }

    /// Reports that Services lose their addresses, because the pools are gone that held them.
    private func tell(_ orphans: [AddressesInUse.Use], in turn: inout Turn) {
        for orphan in orphans {
            guard let service = cluster.services[orphan.service] else { continue }
            let message = "\(orphan.address) is no longer in any pool: \"\(orphan.service)\" gets another address"
            turn.record(.warning, .assignmentCleared, message, service: orphan.service, address: orphan.address)
            turn.tell(service, .normal, "ClearAssignment", message)
        }
    }

    /// Lets custom resources come into force that have taken addresses from Services for a minute.
    mutating func clearOrphans(in turn: inout Turn) {
        if let due = pools.orphansDue, due <= turn.now { considerPools(in: &turn) }
    }

    /// The first node with a speaker of MetalLB's that was never in the gossip group: it answers for addresses by
    /// itself. Of the others the gossip tells whether they live. A Pod on a node that has died goes on "running".
    var strangeSpeaker: String? {
        allocator.metalLB.stranger { name in
            name != settings.nodeName && nodes.gossip.verdict(on: name) != .unknown
                || cluster.nodes[name]?.isUnreachable == true
        }
    }

    /// Whether the addresses that this node does not answer for are left to such a speaker. Where lbd has a class of
    /// Services for itself, the two may serve one cluster for good.
    var leavesToSpeakers: Bool {
        settings.allocation == .auto && settings.loadBalancerClass == nil && strangeSpeaker != nil
    }

    /// Whether MetalLB serves its custom resources without lbd, as far as this daemon can tell.
    var isMetalLBServing: Bool {
        settings.allocation == .auto && (!allocator.metalLB.isKnown || strangeSpeaker != nil)
    }

    /// Takes the custom resources over once all speakers of MetalLB's are gone, or share the election with lbd.
    mutating func takeOverResources(in turn: inout Turn) {
        if allocator.metalLB.note(isServing: leavesToSpeakers) { turn.markAll() }
        guard pools.isHolding, !isMetalLBServing, pools.release(at: turn.now) else { return }
        considerPools(in: &turn)
    }

    /// This node's networks may have changed, and with them the pools that follow them.
    mutating func followNetworks(in turn: inout Turn) {
        pools.prefixes = localNetworks.globalPrefixes
        guard let new = pools.changed(from: allocator.pools) else { return }
        allocator.follow(new, for: cluster, at: turn.now)
        announcePools(in: &turn)
        pools.networks.tell(of: settings.nodeName, followedBy: new, in: &turn)
    }

    /// Namespaces may have other labels, and with them other pools.
    mutating func followNamespaces(in turn: inout Turn) {
        guard cluster.isListed(.namespace) else { return }
        pools.namespaces = cluster.namespaces
        if let new = pools.changed(from: allocator.pools) { allocator.adopt(new, for: cluster) }
    }

    /// Other pools are in force: this node may answer for other addresses.
    mutating func announcePools(in turn: inout Turn) {
        pools.filter.listen(for: allocator.pools, in: &turn)
        survey.isStale = true
        turn.markAll()
    }

    /// Reports what is wrong with the pools: on the leader also in Kubernetes Events.
    mutating func tellPools(in turn: inout Turn) {
        let isLeader = !knowledge.isLeaving && allocator.leadership.holdsLease
        pools.unadvertised.tell(on: isLeader ? pools.objects : [:], in: &turn)
        if isLeader { pools.tellRefusal(in: &turn) }
    }
}
