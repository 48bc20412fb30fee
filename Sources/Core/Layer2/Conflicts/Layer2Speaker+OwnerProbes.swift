import ARP
import Allocation
import Membership
import Wire

/// Whether nodes that the gossip does not reach still announce addresses: see `OwnerProbes`.
extension Layer2Speaker {
    /// No other node is reachable: starts probing the first address of each that owned some.
    package mutating func scheduleUnreachableOwnerProbes(
        _ state: ObservedState, _ nodes: ClusterMembership, at now: Instant
    ) {
        var first: [String: IPAddress] = [:]
        for (address, record) in ownership.records.entries where record.owner != nodeName {
            guard first[record.owner].map({ address < $0 }) ?? true else { continue }
            if state.networks.interfaceInSubnet(of: address) != nil { first[record.owner] = address }
        }
        // If several daemons become unreachable at once on hosts that are up, this node's firewall is the likely cause.
        let isAwaited = nodes.suspectsOwnFirewall
        for (name, address) in first.sorted(by: { $0.key < $1.key }) where OwnerRecord.namesRealNode(name) {
            guard let probe = state.networks.scopedToInterfaceInSubnet(address) else { continue }
            let isOnInterface = state.settings.bearsAddresses || state.hostAddresses.includes(address)
            ownerProbes.startProbingUnreachableOwner(
                name, probe, isAwaited: isAwaited, isOnInterface: isOnInterface, at: now)
        }
    }

    /// Another node is reachable again, so the gossip will tell what has become of those owners.
    package mutating func phaseOutUnreachableOwnerProbes(_ nodes: ClusterMembership, at now: Instant) {
        ownerProbes.phaseOutUnreachableOwners(hosts: nodes.table.hosts, at: now)
    }

    /// Whether any unreachable or conflicting owner is being probed.
    package var isProbingOwners: Bool { !ownerProbes.isEmpty }

    /// Another node, whose own address is `node`, also announces our `address`: starts probing it. While it replies, we
    /// yield: at once if it comes first in the hash order, otherwise after 8 s.
    package mutating func scheduleConflictingNodeProbes(
        _ node: IPAddress, announcing address: IPAddress, hasMetalLBSpeakers: @autoclosure () -> Bool,
        _ state: ObservedState, _ nodes: ClusterMembership, at now: Instant
    ) {
        guard let probe = state.networks.scopedToInterfaceInSubnet(address) else { return }
        let known = nodes.attributesOfAllKnownNodes(state).merging(nodes.table.lastAttributes) { $1 }
        guard let name = known.first(where: { $0.value.prefixes.contains { $0.address == node } })?.key else { return }
        let peer = nodes.table.peers[name]
        // A MetalLB speaker announces for a moment after it has left the group, and after its pod is gone.
        let isEndingSpeaker = peer?.isKnownToGossip != true && (peer?.hasLeft == true || hasMetalLBSpeakers())
        ownerProbes.startProbingConflictingNode(
            name, probe, mayRelease: peer?.isReady == true || isEndingSpeaker,
            deadFor: peer?.deadSince?.duration(to: now) ?? .zero,
            isOnInterface: state.settings.bearsAddresses || state.hostAddresses.includes(address), at: now)
    }

    /// Whether this node leaves `address` to another node that announces it too.
    func yieldsToConflictingNode(
        _ address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController,
        at now: Instant
    ) -> Bool {
        guard !ownerProbes.isEmpty, !ownership.isOwnedByOther(address) else { return false }
        return ownerProbes.shouldYieldAddress(
            address, orderedBy: { candidates(for: address, state, nodes, allocation)?.orderingAddress ?? address },
            ownName: nodeName, at: now)
    }

    /// Sends the probes that are due. Returns the nodes that still reply, if that may have changed.
    package mutating func sendDueOwnerProbes(in turn: inout Turn) -> Set<String>? {
        let replying = ownerProbes.dropUnreachableOwnersIfDue(at: turn.now) ? ownerProbes.replyingNodes : nil
        for probe in ownerProbes.drainDueProbes(at: turn.now, isLost: { ownership.isOwnedByOther($0) }) {
            turn.emit(.network(.ask(probe)))
        }
        return replying
    }

    /// Whether an unreachable owner's host is up, and the first probe of its address has not ended yet.
    package func isAwaitingOwnerProbe(_ nodes: ClusterMembership) -> Bool {
        ownerProbes.isAnyUpHostAwaitingFirstResult(among: nodes.table.hosts)
    }

    /// Records the result of a probe. Returns the nodes that still reply, if that has changed.
    package mutating func recordOwnerProbeResult(_ report: Resolver.Report, in turn: inout Turn) -> Set<String>? {
        guard !ownerProbes.isEmpty else { return nil }
        turn.markAddressToReconcile(report.question.address)
        return ownerProbes.recordProbeResult(report, at: turn.now) ? ownerProbes.replyingNodes : nil
    }

    /// Defends the address in `probe` if a conflicting node still replies for it and this node does not yield. That
    /// node may not know of the conflict.
    package mutating func defendAgainstConflictingNode(
        at probe: ScopedAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController,
        in turn: inout Turn
    ) {
        guard ownerProbes.hasConflictingAnnouncer(at: probe), isAnnouncing(probe.address),
            !yieldsToConflictingNode(probe.address, state, nodes, allocation, at: turn.now)
        else { return }
        conflicts.defendUnlessRecentlyDefended(probe.address, on: [probe.interfaceIndex], in: &turn)
    }
}
