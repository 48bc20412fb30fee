internal import Liveness
import Wire

/// What the later parts may know about other nodes besides the `NodeTable`. None of it says whether a node is alive.
extension ClusterMembership {
    /// How long the heartbeats of the owner `name` have been missing, for messages; nil if they arrive, or never did.
    package func heartbeatSilence(ofFailedOwner name: String, at now: Instant) -> Duration? {
        memberTable.heartbeatSilence(ofFailedOwner: name, at: now)
    }

    /// Whether this node has kept its gateway while it did not reach the node `name`, until just now at least. That
    /// node's claims to this one's addresses were then needless.
    package func shouldRejectOwnershipClaims(of name: String) -> Bool { hosts.shouldRejectOwnershipClaims(of: name) }

    /// Whether this node still does not reach the node `name`, and has been without its gateway meanwhile.
    package func mayHaveClaimsRejected(by name: String) -> Bool { hosts.mayHaveClaimsRejected(by: name) }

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
