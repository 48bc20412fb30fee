import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// The order in which the parts start and stop: see `Knowledge`.
extension Instance {
    /// Starts from the saved state, and from what a daemon that has just ended announced.
    mutating func start(from saved: Saved, _ handover: RestartHandover?, in turn: inout Turn) {
        store = SavedStateStore(saved)
        state.setLifecycle(state.lifecycle, fallingBackOn: saved)
        allocation.addToPacketFilter(state.hostAddresses.all, in: &turn)
        turn.record(.notice, .started, "started on node \"\(state.nodeName)\"", node: state.nodeName)
        guard let handover else { return }
        nodes.markRestarted()
        guard (.zero...RestartHandover.limit).contains(handover.leftAt.duration(to: turn.now)) else { return }
        state.assumeChecksPass(for: handover.claims)
        layer2.inheritAddresses(from: handover, in: &turn)
        bgp.inherited = handover.routed
    }

    /// Starts serving once the lists are complete and the node's name is this host's. Without the API server, serves
    /// the last known state.
    mutating func advanceStartup(in turn: inout Turn) {
        let hasDuplicate = nodes.expireDuplicateNames(at: turn.now)
        if !state.lifecycle.isCurrent || hasDuplicate, !state.lifecycle.isLeaving,
            !state.settings.hasCluster || hasNeededLists(at: turn.now), let mayUseName = nodes.mayUseNodeName(state)
        {
            if !mayUseName, !state.lifecycle.isAside { suspendForDuplicateName(in: &turn) }
            if mayUseName, state.lifecycle.isAside { restartAfterDuplicateName(in: &turn) }
            if mayUseName, !state.lifecycle.isCurrent, state.settings.hasCluster { beginServing(in: &turn) }
        }
        guard state.updateOfflineMode(in: &turn) else { return }
        nodes.setAliveWithoutLease(state.lifecycle.isOffline)
        guard state.lifecycle.isOffline else { return layer2.releaseSavedAddresses(state, store: &store, in: &turn) }
        layer2.beginStartupHold(at: turn.now)
        handleOwnAttributesChanged(in: &turn)
    }

    /// The mirror replaces the ConfigMap, and the gossip the Leases, once the API server's refusal has lasted: a server
    /// that has just started refuses for a moment.
    private func hasNeededLists(at now: Instant) -> Bool {
        let hasMirror = !allocation.pools.pools.isEmpty && !state.mutations.contains(.needsConfigMap)
        return Cluster.neededKinds.allSatisfy { kind in
            state.cluster.isListed(kind) || hasMirror && !Cluster.essentialKinds.contains(kind) && api.refuses(kind, at: now)
        }
    }

    private mutating func beginServing(in turn: inout Turn) {
        allocation.recordReleasesWhileDown(state, at: turn.now)
        layer2.endOfflineMode(state, in: &turn)
        state.setLifecycle(.current)
        allocation.updateDHCPPools(state, in: &turn)
        startLeases(in: &turn)
        layer2.beginStartupHold(at: turn.now)
        bgp.selectPeers(from: allocation.pools, state, in: &turn)
        bgp.inherited = nil
        turn.markNodes()
        turn.markAll()
    }

    /// Enters the leader election and writes this node's Lease, if the Leases can be read.
    mutating func startLeases(in turn: inout Turn) {
        guard state.cluster.isListed(.lease) else { return nodes.setAliveWithoutLease(true) }
        allocation.startLeaderElection(in: &turn)
        nodes.startLeaseRenewals(in: &turn)
    }

    /// Stops announcing, writing and gossiping: the other nodes would take this host for the one that has its name.
    private mutating func suspendForDuplicateName(in turn: inout Turn) {
        state.setLifecycle(.aside, fallingBackOn: store.saved)
        layer2.releaseAllAddresses(state, store: &store, in: &turn)
        bgp.speak(with: [], in: &turn)
        nodes.suspendLeaseRenewals()
        turn.emit(.withdraw(true))
        turn.record(.error, .nameTaken, nodes.duplicateNameProblem(state) ?? "", node: state.nodeName)
    }

    private mutating func restartAfterDuplicateName(in turn: inout Turn) {
        state.setLifecycle(.starting(offlineAt: nil))
        turn.emit(.withdraw(false))
        turn.mark(state.hostAddresses.all)
    }

    // MARK: The end

    mutating func beginShutdown(isHostShutdown: Bool, in turn: inout Turn) {
        if var shutdown = state.lifecycle.departure {
            // When the host shuts down, both signals come within a millisecond.
            shutdown.isShutdown = shutdown.isShutdown || isHostShutdown
            return state.setShutdown(shutdown)
        }
        state.setShutdown(Departure(startedAt: turn.now, isShutdown: isHostShutdown))
        turn.record(.notice, .stopping, "stopping: handing over this node's addresses")
        allocation.leaveLeaderElection()
        bgp.drain(in: &turn)
        nodes.deleteOwnLease(in: &turn)
    }

    /// Continues a shutdown: the Leases are given up, the new owners take the addresses and say so, and then this node
    /// leaves the gossip group.
    mutating func advanceShutdown(in turn: inout Turn) {
        guard var shutdown = state.lifecycle.departure else { return }
        let isLate = shutdown.startedAt.advanced(by: Departure.limit) <= turn.now
        let hasServer = state.cluster.isLive(.lease)
        if hasServer { allocation.releaseLeadershipIfSafe(through: &api.outbox, in: &turn) }
        if shutdown.leftAt == nil, nodes.isOwnLeaseDeleted || isLate || !hasServer { shutdown.leftAt = turn.now }
        let isSending = layer2.isSendingConnections && turn.now < shutdown.startedAt.advanced(by: Departure.donationLimit)
        // If no other node would report that it has taken an address, the end of the grace period must do.
        let isHandedOver = (isLate || !layer2.awaitsSuccessor(state, nodes, allocation)) && !isSending && shutdown.silenceAt <= turn.now
        if isHandedOver, shutdown.handedOverAt == nil { shutdown.handedOverAt = turn.now }
        state.setShutdown(shutdown)
        // Leaving the group would end the gossip about a host's shutdown, which makes up for a lost direct message.
        guard isHandedOver || state.mutations.contains(.stopsAtOnce), shutdown.earliestEnd <= turn.now else { return }
        // MetalLB's speakers take an address over when its node leaves the group, and do not report that.
        if nodes.election.followsMetalLB, !layer2.announcements.isEmpty {
            nodes.leaveGossipGroup(in: &turn)
            let leftGroupAt = shutdown.farewellAt ?? turn.now
            shutdown.farewellAt = leftGroupAt
            state.setShutdown(shutdown)
            guard leftGroupAt.advanced(by: Departure.speakerGrace) <= turn.now else { return }
        }
        layer2.releaseAllAddresses(state, store: &store, in: &turn)
        bgp.end(node: state.nodeName, in: &turn)
        nodes.leaveGossipGroup(in: &turn)
        let isDone = (!hasServer || allocation.hasReleasedLeaderLease) && !nodes.isLeavingGossipGroup && bgp.hasEnded
        guard isDone || shutdown.latestEnd <= turn.now else { return }
        api.tell(isEnding: true, in: &turn)
        store.writeIfDue(atOnce: true, in: &turn)
        exit(in: &turn)
    }

    /// Ends at once, and leaves all addresses and routes to the next daemon.
    mutating func exitForRestart(in turn: inout Turn) {
        store.writeIfDue(atOnce: true, in: &turn)
        turn.emit(.heartbeat(.pause(RestartHandover.gap)))
        if !bgp.peerings.isEmpty { turn.emit(.speak(.pause)) }
        turn.emit(.bequeath(layer2.makeRestartHandover(routed: bgp.routesForRestart(state), at: turn.now)))
        exit(in: &turn)
    }

    private mutating func exit(in turn: inout Turn) {
        state.setLifecycle(.over)
        turn.emit(.exit)
    }
}
