import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// The order in which the parts start and stop: see `Lifecycle`.
extension LoadBalancer {
    /// Starts from the saved state, and from what a daemon that has just ended announced.
    mutating func start(from saved: Saved, _ handover: RestartHandover?, in turn: inout Turn) {
        store = SavedStateStore(saved)
        state.setLifecycle(state.lifecycle, fallingBackOn: saved)
        allocation.allowHostAddressesInPacketFilter(state.hostAddresses.all, in: &turn)
        turn.log(.notice, .started, "started on node \"\(state.nodeName)\"", node: state.nodeName)
        guard let handover else { return }
        nodes.recordOwnDaemonRestart()
        guard (.zero...RestartHandover.validity).contains(handover.leftAt.duration(to: turn.now)) else { return }
        state.assumeChecksPass(for: handover.claims)
        layer2.inheritAddresses(from: handover, in: &turn)
        bgp.inherited = handover.routed
    }

    /// Starts serving once the lists are complete and the node's name is this host's. Without the API server, serves
    /// the last known state.
    mutating func advanceStartup(in turn: inout Turn) {
        let hasDuplicate = nodes.expireDuplicateNames(at: turn.now)
        if !state.lifecycle.isCurrent || hasDuplicate, !state.lifecycle.isLeaving,
            api.hasNeededLists(state, hasMirror: !allocation.pools.pools.isEmpty, at: turn.now),
            let mayUseName = nodes.mayUseNodeName(state)
        {
            if !mayUseName, !state.lifecycle.hasDuplicateName { suspendForDuplicateName(in: &turn) }
            if mayUseName, state.lifecycle.hasDuplicateName { resumeAfterDuplicateName(in: &turn) }
            if mayUseName, !state.lifecycle.isCurrent, state.settings.hasCluster { beginServing(in: &turn) }
        }
        guard state.enterOrLeaveOfflineIfDue(in: &turn) else { return }
        nodes.setSelfAliveWithoutLease(state.lifecycle.isOffline)
        guard state.lifecycle.isOffline else { return layer2.releaseSavedAddresses(state, store: &store, in: &turn) }
        layer2.beginServiceAddressHold(at: turn.now)
        gossipAttributesAndMarkAddresses(in: &turn)
    }

    private mutating func beginServing(in turn: inout Turn) {
        allocation.recordReleasesWhileDown(state, at: turn.now)
        layer2.endOfflineUseOfSavedAddresses(state, in: &turn)
        state.setLifecycle(.current)
        allocation.rebuildDHCPPoolsFromLeases(state, in: &turn)
        startLeaderElectionAndNodeLease(in: &turn)
        layer2.beginServiceAddressHold(at: turn.now)
        bgp.requestSessionsWithSelectedPeers(from: allocation.pools, state, in: &turn)
        bgp.inherited = nil
        turn.markEligibleNodesStale()
        turn.markAllAddressesForReconcile()
    }

    /// Enters the leader election and writes this node's Lease, if the Leases can be read.
    mutating func startLeaderElectionAndNodeLease(in turn: inout Turn) {
        guard state.cluster.isListed(.lease) else { return nodes.setSelfAliveWithoutLease(true) }
        allocation.startLeaderElection(in: &turn)
        nodes.startLeaseRenewals(in: &turn)
    }

    /// Stops announcing, writing and gossiping: the other nodes would take this host for the one that has its name.
    private mutating func suspendForDuplicateName(in turn: inout Turn) {
        state.setLifecycle(.duplicateName, fallingBackOn: store.saved)
        layer2.releaseAllAddresses(state, store: &store, in: &turn)
        bgp.requestSessions(withOnly: [], in: &turn)
        nodes.suspendLeaseRenewals()
        turn.emit(.withdraw(true))
        turn.log(.error, .nameTaken, nodes.duplicateNameProblem(state) ?? "", node: state.nodeName)
    }

    private mutating func resumeAfterDuplicateName(in turn: inout Turn) {
        state.setLifecycle(.starting(offlineAt: nil))
        turn.emit(.withdraw(false))
        turn.markAddressesToReconcile(state.hostAddresses.all)
    }

    // MARK: The end

    mutating func beginShutdown(isHostShutdown: Bool, in turn: inout Turn) {
        guard state.beginShutdown(isHostShutdown: isHostShutdown, in: &turn) else { return }
        allocation.leaveLeaderElection()
        bgp.advertiseGracefulShutdown(in: &turn)
        nodes.scheduleOwnLeaseDeletion(in: &turn)
    }

    /// Continues a shutdown: the Leases are given up, the new owners take the addresses and say so, and then this node
    /// leaves the gossip group.
    mutating func advanceShutdown(in turn: inout Turn) {
        guard var shutdown = state.lifecycle.shutdown else { return }
        let hasServer = state.cluster.isWatchLive(.lease)
        if hasServer { allocation.releaseLeadershipIfSafe(through: &api.outbox, in: &turn) }
        let isHandedOver = shutdown.updateAndCheckHandoverIsOver(
            isLeaseGone: nodes.isOwnLeaseDeleted || !hasServer, isSending: layer2.isSendingConnections,
            hasSuccessor: layer2.canPeerTakeOverAnyAddress(state, nodes, allocation), at: turn.now)
        state.storeShutdownProgress(shutdown)
        // Leaving the group would end the gossip about a host's shutdown, which makes up for a lost direct message.
        guard isHandedOver || state.mutations.contains(.stopsAtOnce), shutdown.earliestEnd <= turn.now else { return }
        // MetalLB's speakers take an address over when its node leaves the group, and do not report that.
        if nodes.election.usesMetalLBRule, !layer2.announcements.isEmpty {
            nodes.leaveGossipGroup(in: &turn)
            guard shutdown.startOrCheckMetalLBGrace(at: turn.now) else { return state.storeShutdownProgress(shutdown) }
        }
        layer2.releaseAllAddresses(state, store: &store, in: &turn)
        bgp.requestSessionShutdown(node: state.nodeName, in: &turn)
        nodes.leaveGossipGroup(in: &turn)
        let isDone = (!hasServer || allocation.hasReleasedLeaderLease) && !nodes.isLeavingGossipGroup && bgp.hasEnded
        guard isDone || shutdown.latestEnd <= turn.now else { return }
        api.logDueProblems(isEnding: true, in: &turn)
        store.writeIfDue(atOnce: true, in: &turn)
        exit(in: &turn)
    }

    /// Ends at once, and leaves all addresses and routes to the next daemon.
    mutating func exitForRestart(in turn: inout Turn) {
        store.writeIfDue(atOnce: true, in: &turn)
        turn.emit(.heartbeat(.pause(RestartHandover.restartWaitTime)))
        if !bgp.peerings.isEmpty { turn.emit(.speak(.pause)) }
        turn.emit(.bequeath(layer2.makeRestartHandover(routed: bgp.restartHandoverState(state), at: turn.now)))
        exit(in: &turn)
    }

    private mutating func exit(in turn: inout Turn) {
        state.setLifecycle(.ended)
        turn.emit(.exit)
    }
}
