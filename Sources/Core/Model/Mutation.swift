/// Bugs that the simulation puts into the daemon to see whether it finds them. The daemon has none of them.
package struct Mutation: OptionSet, Hashable, Sendable {
    /// The mutations, a bit each.
    package let rawValue: UInt32

    /// The mutations of these bits.
    package init(rawValue: UInt32) { self.rawValue = rawValue }

    /// A leader does not wait for the writes of the process before it on its own node.
    package static let forgetsFormerWrites = Mutation(rawValue: 1)
    /// A leader that stops releases its Lease while it is not known what became of a write.
    package static let releasesEarly = Mutation(rawValue: 2)
    /// A leader does not wait for the last writes of MetalLB's controller.
    package static let followsMetalLBAtOnce = Mutation(rawValue: 4)
    /// The address of a write without a response is free at once.
    package static let forgetsReservations = Mutation(rawValue: 8)
    /// A node ignores that an interface is down.
    package static let ignoresLinks = Mutation(rawValue: 16)
    /// A node ignores the gossip and the heartbeats.
    package static let trustsLeasesAlone = Mutation(rawValue: 32)
    /// A node that takes an address over does not count its epoch up.
    package static let keepsEpoch = Mutation(rawValue: 64)
    /// Of two owner records the earlier one wins.
    package static let prefersEarlier = Mutation(rawValue: 128)
    /// Of two equally recent owner records each node keeps the one that it received first.
    package static let prefersFirstReceived = Mutation(rawValue: 256)
    /// A node keeps announcing an address that another has taken over.
    package static let neverConcedes = Mutation(rawValue: 512)
    /// A node that was away announces at once, without a resync.
    package static let skipsResync = Mutation(rawValue: 1_024)
    /// Deleting custom resources removes the addresses of Services at once.
    package static let hasNoOrphanGrace = Mutation(rawValue: 2_048)
    /// A daemon that stops does not wait until other nodes have taken its addresses.
    package static let stopsAtOnce = Mutation(rawValue: 4_096)
    /// A leader does not renew the DHCP leases that an earlier leader has got.
    package static let abandonsLeases = Mutation(rawValue: 8_192)
    /// A node holds its view of the cluster against an owner that may have a newer one.
    package static let trustsOwnView = Mutation(rawValue: 16_384)
    /// A node does not give way when it alone has lost the API server.
    package static let ignoresStaleView = Mutation(rawValue: 32_768)
    /// A terminating endpoint counts as much as a ready one.
    package static let ignoresTermination = Mutation(rawValue: 65_536)
    /// A daemon that may not read the ConfigMap does not go by the mirror.
    package static let needsConfigMap = Mutation(rawValue: 1 << 20)
    /// A node that takes an address from an unreachable owner lets the pods reset the open connections at once.
    package static let hasNoGrace = Mutation(rawValue: 1 << 24)
    /// An owner with a Service's only pods gives way when its kube-proxy is unhealthy.
    package static let ignoresOnlyPods = Mutation(rawValue: 1 << 25)
    /// A node that reaches nobody takes itself for the last survivor, unless a gateway fails to reply.
    package static let trustsItself = Mutation(rawValue: 1 << 26)
    /// An address follows its pod despite session affinity.
    package static let ignoresAffinity = Mutation(rawValue: 1 << 27)
    /// A leader trusts its watch to have shown all port forwards.
    package static let trustsLeaseWatch = Mutation(rawValue: 1 << 28)
    /// An owner loses its addresses as soon as its heartbeats stop.
    package static let ignoresStalls = Mutation(rawValue: 1 << 17)
    /// A failover waits until the owner's host counts as unreachable.
    package static let waitsForProbe = Mutation(rawValue: 1 << 18)
    /// A Lease renewal counts from its arrival, also if a former process wrote it.
    package static let trustsOldRenewals = Mutation(rawValue: 1 << 19)
    /// An owner that has kept its gateway yields to a claim from the other side of a partition.
    package static let yieldsToAnyClaim = Mutation(rawValue: 1 << 21)
    /// A node that reaches no peer never probes its gateway again.
    package static let trustsOldReplies = Mutation(rawValue: 1 << 22)
    /// An owner that returns after the grace time is not asked for its connections.
    package static let forgetsLateOwners = Mutation(rawValue: 1 << 23)
    /// An address with session affinity does not go back after a short outage.
    package static let keepsAfterHiccup = Mutation(rawValue: 1 << 29)
    /// A reply to ARP or NDP always proves that a host is up.
    package static let trustsProxyARP = Mutation(rawValue: 1 << 30)
    /// A pod that has never replied to this node counts as failed while its node's daemon is silent.
    package static let blamesShieldedPods = Mutation(rawValue: 1 << 31)
}
