import Wire

/// What the later parts may know about other nodes. The member table itself stays in this module.
extension ClusterMembership {
    /// Whether another lbd daemon is a gossip member, alive or not.
    package var hasPeers: Bool { memberTable.hasPeers }

    /// Whether another gossip member is reachable.
    package var hasReachablePeers: Bool { memberTable.hasReachablePeers }

    /// How many other members are reachable and still send heartbeats.
    package var reachablePeerCount: Int { memberTable.reachablePeerCount }

    /// What the reachable lbd daemons publish, by node. It includes those that take no part in the elections.
    package var peerAttributes: [String: NodeAttributes] { memberTable.reachableAttributes }

    /// What the other lbd daemons published last, reachable or not.
    package var lastPeerAttributes: [String: NodeAttributes] { memberTable.lastKnownAttributes }

    /// Whether every daemon that could take over from a stalled owner waits for it.
    package var allWaitForStalledOwners: Bool { memberTable.allWaitForStalledOwners }

    /// Whether the gossip knows the node `name`, alive or not.
    package func isKnownToGossip(_ name: String) -> Bool { memberTable.state(of: name) != .unknown }

    /// Whether the daemon of the node `name` is reachable and ready to announce.
    package func isNodeReadyToAnnounce(_ name: String) -> Bool { memberTable.state(of: name).isAlive }

    /// Whether the node `name` has left the gossip group in order.
    package func hasLeftGroup(_ name: String) -> Bool { memberTable.leaveTime(of: name) != nil }

    /// How long the node `name` has been dead; zero if it is not, or still replies to probes.
    package func timeSinceDeath(of name: String, at now: Instant) -> Duration {
        guard case .dead(let since) = memberTable.state(of: name), memberTable.replyOnlyAttributes[name] == nil else {
            return .zero
        }
        return since.duration(to: now)
    }

    /// How long the heartbeats of the owner `name` have been missing; nil if they arrive, or never did.
    package func heartbeatSilence(ofFailedOwner name: String, at now: Instant) -> Duration? {
        memberTable.heartbeatSilence(ofFailedOwner: name, at: now)
    }

    /// Why another node's daemon announces nothing; nil unless it has stopped or is unreachable.
    package func failoverReason(for name: String) -> Move.Reason? {
        if hasLeftGroup(name) { return .stopped }
        return switch memberTable.state(of: name) {
        case .notReady: .stopped
        case .dead: .silent
        case .alive, .repliedDirectly, .unknown: nil
        }
    }

    /// The interfaces that lead to clients while this node announces nothing, ascending. A container's bridge does not,
    /// nor does Wi-Fi in another network while the network of the `pools` has a gateway.
    package func likelyClientInterfaces(pools: [AddressRange], usesBGP: Bool, _ state: ObservedState) -> [UInt32] {
        let (networks, gateways) = (state.networks, state.gateways.byInterface)
        let near = Set(networks.all.filter { pools.contains(where: $0.prefix.overlapsRange) }.map(\.interfaceIndex))
        guard !near.contains(where: { gateways[$0] != nil }) else { return near.sorted() }
        let peers = memberTable.addresses.filter { !networks.addresses.contains($0) }
        let known = near.union(gateways.keys).union(peers.compactMap(networks.interfaceInSubnet))
        // With BGP or a named interface, the clients need not be in any of this node's networks.
        let mayBeAny = gateways.isEmpty && (usesBGP || networks.nodeAttributes.hasNamedInterface)
        return mayBeAny ? networks.interfaces : networks.interfaces.filter(known.contains)
    }
}
