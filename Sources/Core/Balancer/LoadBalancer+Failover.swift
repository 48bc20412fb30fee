import Allocation
import Heartbeat
import Layer2
import Membership
import SWIM
import Wire

/// What passes between membership and layer 2. A failover is `handleHeartbeatReport`, then `updateEligibleNodes`, then
/// `reconcileMarkedAddresses`.
extension LoadBalancer {
    // MARK: Reports about other nodes

    mutating func handleHeartbeatReport(_ report: Heartbeat.Report, in turn: inout Turn) {
        let isOwnerChange = nodes.recordHeartbeatReport(report, state, in: &turn)
        switch report {
        case .overdue(let name):
            refreshAndProbeHostLiveness(in: &turn)
            nodes.scheduleProbeOfOverdueHost(name, at: turn.now)
        case .silent where isOwnerChange: refreshAndProbeHostLiveness(in: &turn)
        case .heard, .alone(false): layer2.phaseOutUnreachableOwnerProbes(nodes, at: turn.now)
        case .differs(let name): layer2.requestRecordsOnDigestMismatch(from: name, nodes, in: &turn)
        case .late(by: let pause): resyncIfPausedTooLong(pause, in: &turn)
        default: break
        }
        if isOwnerChange { nodes.logOwnerSilentOrBack(report, in: &turn) }
        handleIsolationRequest(for: nodes.updateIsolation(after: report, state, in: &turn), in: &turn)
    }

    mutating func handleGossipReport(_ report: SWIM.Report, in turn: inout Turn) {
        let isNews = nodes.recordGossipReport(report, state, in: &turn)
        switch report {
        case .merged(let bytes, isJoin: _):
            mergeOwnerRecords(layer2.peerRecordsIfDifferent(inGossipState: bytes), in: &turn)
        case .late(by: let pause): resyncIfPausedTooLong(pause, in: &turn)
        case .nameTaken(by: let other):
            if nodes.recordDuplicateNameFromGossip(at: other.address, ownAddress: ownAddress, state, now: turn.now) {
                layer2.announceAllAgain(in: &turn)
            }
        default: break
        }
        guard isNews else { return }
        handleIsolationRequest(for: nodes.updateIsolation(after: report, state, in: &turn), in: &turn)
        turn.markEligibleNodesStale()
    }

    /// Handles a `DirectMessage` of another daemon. Other bytes are dropped.
    mutating func handleDirectMessage(_ bytes: [UInt8], in turn: inout Turn) {
        guard let message = try? DirectMessage(bytes), message.sender != state.nodeName else { return }
        let sender = message.sender
        layer2.phaseOutUnreachableOwnerProbes(nodes, at: turn.now)
        handleIsolationRequest(for: nodes.endIsolation(in: &turn), in: &turn)
        switch message.body {
        case .ownerRecords(let bytes): mergeOwnerRecords(ReceivedOwnerRecords(bytes[...], from: sender), in: &turn)
        case .syncReply(let bytes, to: let id):
            layer2.startSyncRequestCooldown(for: sender, at: turn.now)
            if nodes.markReachableAfterSyncReply(from: sender, in: &turn) { updateEligibleNodes(in: &turn) }
            mergeOwnerRecords(ReceivedOwnerRecords(bytes[...], from: sender), in: &turn)
            guard layer2.recordSyncReplyIfCurrent(to: id) else { return }
            nodes.allowEarlyEndOfTakeoverHold(at: turn.now)
            layer2.endServiceAddressHoldIfReady(nodes.table, in: &turn)
            if layer2.wouldReplyEndResync(at: turn.now) { endOwnerRecordResync(in: &turn) }
        case .syncRequest(let id):
            // The sender may not know that this node takes part, and would take its addresses.
            nodes.sendOwnMetadata(to: sender, in: &turn)
            layer2.replyToSyncRequest(id, from: sender, in: &turn)
        case .metadata(let bytes): nodes.updatePeerMetadata(bytes, from: sender, in: &turn)
        case .replyCheckReport(let bytes):
            dispatchAddressConflicts(
                layer2.actOnPeerReplyCheckReport(bytes, from: sender, state, nodes, allocation, in: &turn), in: &turn)
        case .replyCheckRequest(let address): layer2.prioritizeReplyCheck(of: address, at: turn.now)
        case .offer(let address, to: let node):
            layer2.recordFailbackOffer(of: address, from: sender, to: node, in: &turn)
        }
    }

    /// Membership is updated first: a claim shows that its sender is alive, and the merge depends on that.
    private mutating func mergeOwnerRecords(_ records: ReceivedOwnerRecords?, in turn: inout Turn) {
        guard let records else { return }
        if let sender = records.sender, records.hasClaimBySender, nodes.markReachableAfterClaim(by: sender, in: &turn) {
            updateEligibleNodes(in: &turn)
        }
        layer2.mergeOwnerRecords(records, state, nodes, allocation, in: &turn)
    }

    // MARK: Which nodes are eligible

    /// If the nodes are marked, finds out which are alive and may announce. A change marks all addresses.
    mutating func updateEligibleNodes(in turn: inout Turn) {
        refreshAndProbeHostLiveness(in: &turn)
        guard turn.popEligibleNodesStaleFlag() else { return }
        turn.markAddressesToReconcile(state.hostAddresses.all)
        let before = nodes.updateNodeTable(own: layer2.ownAttributes(state, nodes, allocation), state, in: &turn)
        if state.lifecycle.isParticipating {
            layer2.reannounceAndSyncIfNodesJoined(from: before, to: nodes.table, in: &turn)
            allocation.setLiveNodeNetworks(nodes.table)
            allocation.updateSubnetsAndReservedAddresses(state, nodes, faults: &faults, in: &turn)
            let hasSpeakers = allocation.checkAndRecordMetalLBSpeakers(at: turn.now)
            nodes.updateEligibleNodes(state, hasSpeakers: hasSpeakers, in: &turn)
        }
        nodes.updateReportedPeers(mayFetchConnections: !layer2.isResyncing, in: &turn)
    }

    /// Updates whether each other host is reachable, and sends the probes for that.
    private mutating func refreshAndProbeHostLiveness(in turn: inout Turn) {
        if turn.areNodesMarked, state.networks.isKnown {
            let hasSpeakers = allocation.checkAndRecordMetalLBSpeakers(at: turn.now)
            nodes.updateHostEvidence(
                pools: allocation.poolRanges, clientInterfaces: clientInterfaces, hasSpeakers: hasSpeakers, state,
                at: turn.now)
        }
        guard let update = nodes.updateHostStatesIfDue(state, at: turn.now) else { return }
        // A node that was isolated is resyncing already, or has its reply.
        if update.needsResync, !nodes.hasRecordsAfterIsolation, !nodes.isHoldingAfterIsolation || !layer2.isResyncing {
            beginOwnerRecordResync(in: &turn)
            layer2.deferResyncEndAfterPartition(at: turn.now)
        }
        nodes.sendHostProbesAndLog(update, in: &turn)
    }

    /// This node's rank for each address may have changed. The others learn of it before an address moves.
    mutating func gossipAttributesAndMarkAddresses(in turn: inout Turn) {
        publishAttributesToGossip(in: &turn)
        turn.markEligibleNodesStale()
        turn.markAllAddressesForReconcile()
    }

    @discardableResult
    mutating func publishAttributesToGossip(in turn: inout Turn) -> NodeAttributes {
        let attributes = layer2.ownAttributes(state, nodes, allocation)
        nodes.publishToGossip(
            attributes, isAnnouncing: layer2.receivesTraffic, pools: allocation.pools, state, in: &turn)
        return attributes
    }

    // MARK: Which addresses this node announces

    mutating func reconcileMarkedAddresses(in turn: inout Turn) {
        if turn.areAllMarked { turn.markAddressesToReconcile(Array(bgp.table.routesByAddress.keys)) }
        reconcileAddresses(layer2.popAddressesToReconcile(state, allocation, in: &turn), in: &turn)
        if state.lifecycle.isCurrent, allocation.hasPools, !layer2.hasBacklog {
            store.prunePreviousAnnouncementsOnce(at: turn.now)
        }
    }

    /// Takes or releases each of the `addresses`, in layer 2 and by BGP.
    private mutating func reconcileAddresses(_ addresses: [IPAddress], in turn: inout Turn) {
        guard !addresses.isEmpty else { return }
        // Read once: while other parts change, the compiler would copy these for each call in the loop.
        let (state, nodes, allocation) = (state, nodes, allocation)
        var toProbe: [IPAddress] = []
        for (address, facts) in zip(addresses, layer2.collectElectionInputs(for: addresses, state, nodes, allocation)) {
            if layer2.reconcileAnnouncement(
                of: address, facts, state, nodes, allocation, store: &store, faults: &faults, in: &turn)
            {
                toProbe.append(address)
            }
            bgp.reconcileRouteTable(for: address, state, nodes, allocation, in: &turn)
            coverage.recordWhetherAnnounced(address, facts, state, nodes, allocation, layer2, bgp, in: &turn)
            guard resourceStatuses.isActive else { continue }
            for key in allocation.assignees(of: address) { resourceStatuses.enqueue(service: key, now: turn.now) }
        }
        for address in toProbe { self.allocation.requestPriorityProbe(for: address) }
    }

    // MARK: Isolation

    /// The interfaces that lead to the clients, ascending.
    var clientInterfaces: [UInt32] {
        if case let announcing = layer2.interfaces, !announcing.isEmpty { return announcing }
        return nodes.likelyClientInterfaces(pools: allocation.servedRanges, usesBGP: !bgp.peerings.isEmpty, state)
    }

    mutating func handleIsolationRequest(for request: IsolationRequest?, in turn: inout Turn) {
        switch request {
        case .probeNetwork:
            nodes.requestGatewayLookup(on: clientInterfaces, in: &turn)
            layer2.scheduleUnreachableOwnerProbes(state, nodes, at: turn.now)
        case .resync: beginOwnerRecordResync(in: &turn)
        case .restartResync: if layer2.isResyncing { beginOwnerRecordResync(in: &turn) }
        case nil: break
        }
    }

    /// Repeats the probes of the gateways and of unreachable owners, and updates whether takeovers are blocked.
    mutating func probeIsolationAndGateTakeover(in turn: inout Turn) {
        let owners = nodes.isHoldingAfterIsolation ? layer2.recordedOwners : []
        handleIsolationRequest(for: nodes.endTakeoverHoldIfDue(owners: owners, state, at: turn.now), in: &turn)
        if nodes.startGatewayProbeRoundIfDue(at: turn.now) {
            nodes.requestGatewayLookup(on: clientInterfaces, in: &turn)
        }
        if let replying = layer2.sendDueOwnerProbes(in: &turn) { nodes.setOwnersReplyingToProbes(replying, in: &turn) }
        if nodes.updateTakeoverBlock(isAwaitingOwner: layer2.isAwaitingOwnerProbe(nodes), in: &turn) {
            gossipAttributesAndMarkAddresses(in: &turn)
        }
    }

    // MARK: A resync

    mutating func resyncIfPausedTooLong(_ pause: Duration, in turn: inout Turn) {
        if layer2.mayHaveLostAddresses(during: pause, state, nodes) { beginOwnerRecordResync(in: &turn) }
    }

    private mutating func beginOwnerRecordResync(in turn: inout Turn) {
        guard !state.mutations.contains(.skipsResync) else { return }
        layer2.pauseRepliesAndBeginResync(in: &turn)
        nodes.updateReportedPeers(mayFetchConnections: false, in: &turn)
    }

    private mutating func endOwnerRecordResync(in turn: inout Turn) {
        let lost = layer2.endResyncAndListLostAddresses()
        nodes.updateReportedPeers(mayFetchConnections: true, in: &turn)
        turn.markAllAddressesForReconcile()
        // What others have taken is released first. The rest waits for its turn: to reconcile thousands at once would
        // be the next pause.
        reconcileAddresses(lost, in: &turn)
        if !nodes.mustNotAnnounce { layer2.resumeAnnouncing(in: &turn) }
    }

    /// Ends a resync or a startup hold whose time has come, or asks for the owner records again.
    mutating func advanceResyncAndStartupHolds(in turn: inout Turn) {
        if layer2.markDueAddressesAndPopSyncTimer(in: &turn) {
            if layer2.extendResyncElseShouldEnd(state, nodes, at: turn.now) { endOwnerRecordResync(in: &turn) }
            layer2.endServiceAddressHoldIfReady(nodes.table, in: &turn)
            layer2.repeatSyncRequestIfNeeded(in: &turn)
        }
        guard !state.hostAddresses.isEmpty, layer2.endHostAddressHoldIfReady(nodes, at: turn.now) else { return }
        handleIsolationRequest(for: nodes.allowHostAddressesAndCheckIsolation(state), in: &turn)
        publishAttributesToGossip(in: &turn)
        turn.markAddressesToReconcile(state.hostAddresses.all)
    }
}
