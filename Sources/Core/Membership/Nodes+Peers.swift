import ClusterState
import Wire

/// What the later parts may know about other nodes. The member table itself stays in this module.
extension Nodes {
    /// Whether another lbd daemon is a gossip member, alive or not.
    package var hasPeers: Bool { gossip.knowsOthers }

    /// Whether another gossip member is reachable.
    package var hasReachablePeers: Bool { gossip.hearsOthers }

    /// How many other members are reachable and still send heartbeats.
    package var reachablePeerCount: Int { gossip.heardCount }

    /// What the reachable lbd daemons publish, by node. It includes those that take no part in the elections.
    package var peerAttributes: [String: Presence] { gossip.presences }

    /// What the other lbd daemons published last, reachable or not.
    package var lastPeerAttributes: [String: Presence] { gossip.lastPresences }

    /// Whether every daemon that could take over from a stalled owner waits for it.
    package var allWaitForStalledOwners: Bool { gossip.allHaveGrace }

    /// Whether the gossip knows the node `name`, alive or not.
    package func isKnownToGossip(_ name: String) -> Bool { gossip.verdict(on: name) != .unknown }

    /// Whether the daemon of the node `name` is reachable and ready to announce.
    package func isReadyToAnnounce(_ name: String) -> Bool { gossip.verdict(on: name).isAlive }

    /// Whether the node `name` has left the gossip group in order.
    package func hasLeftGroup(_ name: String) -> Bool { gossip.hasLeft(name) }

    /// How long the node `name` has been dead; zero if it is not, or still replies to probes.
    package func timeSinceDeath(of name: String, at now: Instant) -> Duration {
        guard case .dead(let since) = gossip.verdict(on: name), gossip.replyingPresences[name] == nil else {
            return .zero
        }
        return since.duration(to: now)
    }

    /// How long the heartbeats of the owner `name` have been missing; nil if they arrive, or never did.
    package func timeSinceLastHeartbeat(of name: String, at now: Instant) -> Duration? { gossip.silence(of: name, at: now) }

    /// Why another node's daemon announces nothing; nil unless it has stopped or is unreachable.
    package func failoverReason(for name: String) -> Move.Reason? {
        if gossip.hasLeft(name) { return .stopped }
        return switch gossip.verdict(on: name) {
        case .away: .stopped
        case .dead: .silent
        case .alive, .met, .unknown: nil
        }
    }

    /// The interfaces that lead to clients while this node announces nothing, ascending. A container's bridge does not,
    /// nor does Wi-Fi in another network while the network of the `pools` has a gateway.
    package func likelyClientInterfaces(pools: [AddressRange], usesBGP: Bool, _ state: ObservedState) -> [UInt32] {
        let (networks, gateways) = (state.networks, state.gateways.byInterface)
        let near = Set(networks.all.filter { pools.contains(where: $0.prefix.touches) }.map(\.interfaceIndex))
        guard !near.contains(where: { gateways[$0] != nil }) else { return near.sorted() }
        let peers = gossip.addresses.filter { !networks.addresses.contains($0) }
        let known = near.union(gateways.keys).union(peers.compactMap(networks.neighbouringInterface))
        // With BGP or a named interface, the clients need not be in any of this node's networks.
        let mayBeAny = gateways.isEmpty && (usesBGP || networks.presence.hasNamedInterface)
        return mayBeAny ? networks.interfaces : networks.interfaces.filter(known.contains)
    }
}
