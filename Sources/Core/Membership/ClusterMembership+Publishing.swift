import KubeWatch
import Wire

/// What this node publishes about itself: by gossip, by heartbeats and in its Lease.
extension ClusterMembership {
    /// This node's networks and health. Layer 2 adds its own attributes.
    package func ownNetworkAndHealthAttributes(_ state: ObservedState) -> NodeAttributes {
        let hasRoute = state.routingProblem == nil
        var attributes = state.networks.nodeAttributes
        attributes.isPreferred = state.settings.election.isPreferred
        attributes.isReturning = hosts.isolation.isHolding || state.lifecycle.isOffline || dataPath.hasJustBooted
        attributes.isShuttingDown = state.lifecycle.shutdown?.isHostShutdown ?? false
        attributes.hasLostPodRoutes = dataPath.hasLostPodRoutes
        attributes.defect = dataPath.diagnosis?.defect
        if attributes.defect == nil { attributes.kubeProxy = hasRoute ? dataPath.kubeProxy : .silent }
        attributes.servesOwnPods =
            !attributes.canDeliver && dataPath.servesOwnPods && hasRoute && !state.mutations.contains(.ignoresOnlyPods)
        if state.settings.hasCluster { attributes.view = freshness.isCurrent ? .current : .stale }
        attributes.unreachableNodes = publishedUnreachable
        return attributes
    }

    // MARK: The gossip

    /// Publishes `attributes` to the gossip group, if they have changed. They may have to be cut: the networks of the
    /// `pools` come first, then those of the first interfaces, so docker's bridges come late.
    package mutating func publishToGossip(
        _ attributes: NodeAttributes, isAnnouncing: Bool, pools: Pools, _ state: ObservedState, in turn: inout Turn
    ) {
        var attributes = attributes
        if attributes.prefixes.count > GossipMetadata.guaranteedPrefixCount {
            let (ranges, networks) = (pools.pools.flatMap(\.allRanges), state.networks.all.map(\.prefix))
            let important = networks.filter { network in ranges.contains { network.overlapsRange($0) } }
            attributes = attributes.truncatingNetworks(
                toBytes: GossipMetadata.maximumAttributesLength, keeping: important + networks)
        }
        // Before its lists are complete, a daemon may announce what it has inherited or saved.
        let isActive = state.lifecycle.isCurrent ? isAlive : state.lifecycle.isParticipating || isAnnouncing
        let takesPart = isActive && !state.lifecycle.isLeaving
        memberTable.publishMetadataAndSetMonitored(
            GossipMetadata(instance: state.settings.instance, isParticipating: takesPart, attributes: attributes),
            in: &turn)
    }

    /// Sends this node's metadata directly to the node `name`.
    package func sendOwnMetadata(to name: String, in turn: inout Turn) {
        guard let metadata = memberTable.publishedMetadata else { return }
        turn.emit(.post(DirectMessage(sender: ownName, .metadata(metadata.bytes)).bytes, to: .member(name)))
    }

    /// Chooses the gossip's timing, and whether to send heartbeats without having an address.
    package mutating func setGossipTimingAndIdleHeartbeats(_ state: ObservedState, in turn: inout Turn) {
        memberTable.updateGossipTiming(in: &turn)
        memberTable.setIdleHeartbeats(enabled: state.settings.beatsAlways && !state.lifecycle.isLeaving, in: &turn)
    }

    /// The interfaces on which to send heartbeats while this node has no address.
    package func idleHeartbeatInterfaces(_ networks: LocalNetworks) -> [UInt32] {
        memberTable.sendsIdleHeartbeats ? memberTable.addresses.compactMap(networks.interfaceInSubnet) : []
    }

    /// Tells the gossip group that this node leaves.
    package mutating func leaveGossipGroup(in turn: inout Turn) { memberTable.leaveGroup(in: &turn) }

    /// Whether that message is still under way.
    package var isLeavingGossipGroup: Bool { memberTable.isLeaving }

    // MARK: The Leases

    /// Sets the attributes in this node's Lease. Call it after `publishToGossip`: a node that is known by its Lease
    /// alone counts as one that exchanges no owner records.
    package mutating func setAttributesForOwnLease(
        _ attributes: NodeAttributes, _ state: ObservedState, in turn: inout Turn
    ) {
        guard state.networks.isKnown else { return }
        var attributes = attributes
        // These will no longer be true when the Lease is read. The host addresses are listed all the same, so that no
        // Service gets one of them while this node is switched off.
        (attributes.isReturning, attributes.unreachableNodes) = (false, [])
        attributes.hostAddresses = state.hostAddresses.checkVerdicts.mapValues { _ in .passes }
        // These only matter among nodes that the gossip reaches.
        (attributes.view, attributes.followsPods, attributes.supportsHandover) = (nil, false, false)
        (attributes.waitsForStalledOwner, attributes.macAddresses) = (false, [])
        attributes.lacksGateway = hosts.lacksGateway
        if hosts.isolation.isReturning { attributes = .noNetwork }
        daemonLeases.scheduleAttributesWrite(
            attributes, version: memberTable.publishedMetadata?.attributesVersion, in: &turn)
    }

    /// Applies a change of the Leases, or of the watch on them.
    package mutating func applyLeaseChange(_ change: Change, _ state: ObservedState, in turn: inout Turn) {
        switch change {
        case .upserted(.lease(let lease)):
            daemonLeases.storeLeaseAndExpireStale(
                lease, isInGossip: { [hosts] in hosts.evidence(about: $0)?.status == .alive }, in: &turn)
            recordDuplicateNameFromLease(in: lease, state, at: turn.now)
        case .deleted(.lease, let key):
            // It may not be possible to create it again, as when its namespace is being deleted.
            if key == daemonLeases.ownKey, state.lifecycle.phase == .current { lacksLease = true }
            if daemonLeases.removeMemberOfDeletedLease(key, in: &turn) { turn.markEligibleNodesStale() }
        case .synced(.lease): daemonLeases.markWatchLiveAndRestartExpiry(in: &turn)
        case .interrupted(.lease, _), .forbidden(.lease, _): daemonLeases.markWatchInterrupted()
        default: break
        }
    }

    /// Starts to renew this node's Lease.
    package mutating func startLeaseRenewals(in turn: inout Turn) { daemonLeases.startRenewingOwnLease(in: &turn) }

    /// Stops writing the Lease, which belongs to another host with this node's name.
    package mutating func suspendLeaseRenewals() { daemonLeases.suspendRenewals() }

    /// Sets whether this node counts itself as alive although it has no Lease.
    package mutating func setSelfAliveWithoutLease(_ isAlive: Bool) { lacksLease = isAlive }

    /// Creates, renews or deletes this node's Lease, if that is due.
    package mutating func writeOwnLeaseIfDue(through outbox: inout Outbox, in turn: inout Turn) {
        daemonLeases.writeOwnLeaseIfDue(through: &outbox, in: &turn)
    }

    /// Handles the result of that write. A node that cannot have a Lease takes part without one.
    package mutating func handleLeaseWriteResult(
        _ sent: Outbox.InFlightWrite, _ outcome: Outcome, _ state: ObservedState, in turn: inout Turn
    ) {
        daemonLeases.finishWriteAndScheduleNext(sent, outcome, in: &turn)
        guard state.lifecycle.phase == .current, sent.isRefusedLeaseCreation(outcome) else { return }
        lacksLease = true
        turn.markEligibleNodesStale()
    }

    /// Has this node's Lease deleted, so that the others take over at once.
    package mutating func scheduleOwnLeaseDeletion(in turn: inout Turn) {
        daemonLeases.scheduleOwnLeaseDeletion(in: &turn)
    }

    /// Whether that is done.
    package var isOwnLeaseDeleted: Bool { daemonLeases.hasLeft }
}
