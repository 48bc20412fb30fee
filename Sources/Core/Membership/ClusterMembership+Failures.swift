import ARP
import Heartbeat
import KubeWatch
internal import Liveness
import SWIM
import Wire

/// How the failure of another node is detected: by heartbeats and gossip first, then by probing its host.
extension ClusterMembership {
    // MARK: Heartbeats

    /// Enters a heartbeat report into the member table. Returns whether an owner has just failed, or is back.
    package mutating func recordHeartbeatReport(_ report: Heartbeat.Report, _ state: ObservedState, in turn: inout Turn)
        -> Bool
    {
        let isOwnerChange =
            switch report {
            case .silent(let name, for: _): memberTable.isReachable(name)
            case .heard(let name): memberTable.heartbeatSilence(ofFailedOwner: name, at: turn.now) != nil
            default: false
            }
        if !state.mutations.contains(.trustsLeasesAlone) { memberTable.handleHeartbeatReport(report, in: &turn) }
        turn.markEligibleNodesStale()
        return isOwnerChange
    }

    /// Logs that an owner's heartbeats have stopped or are back. A stalled owner has messages of its own.
    package func logOwnerSilentOrBack(_ report: Heartbeat.Report, in turn: inout Turn) {
        switch report {
        case .silent(let name, for: let silence) where hosts.stalledOwners[name] == nil:
            let state = hosts.states[name]?.reachability == .reachable ? "has a silent lbd" : "is unreachable"
            turn.log(
                .warning, .nodeSilent,
                "node \"\(name)\" \(state): it was announcing addresses, and no node has received its "
                    + "heartbeat for \(silence.nanoseconds / 1_000_000) ms", node: name)
        case .heard(let name) where hosts.stalledOwners[name] == nil:
            turn.log(.notice, .nodeHeard, "node \"\(name)\" is reachable again", node: name)
        default: break
        }
    }

    /// Starts probing a host whose heartbeats are overdue, to tell a dead host from a stalled daemon.
    package mutating func scheduleProbeOfOverdueHost(_ name: String, at now: Instant) {
        hosts.scheduleProbesForLateHeartbeats(of: name, at: now)
    }

    // MARK: Gossip and direct messages

    /// Enters a gossip report into the member table. Returns false if it is only about this node's name, and calls for
    /// nothing else.
    package mutating func recordGossipReport(_ report: SWIM.Report, _ state: ObservedState, in turn: inout Turn) -> Bool
    {
        switch report {
        case .changed(let member) where member.name == ownName && !state.settings.hasCluster:
            duplicateName.ownAddress = member.address.address
            return false
        // The journal has it already.
        case .nameTaken(by: let other) where duplicateName.isLongKnownHost(other.address, at: turn.now): return false
        default: break
        }
        if !state.mutations.contains(.trustsLeasesAlone) || report == .hasLeft {
            memberTable.handleGossipReport(report, in: &turn)
        }
        return true
    }

    /// Records whether this daemon has the gossip's port, or another program does.
    package mutating func recordWhetherGossipPortIsBound(_ isOpen: Bool) { memberTable.isPortOpen = isOpen }

    /// Stores the metadata that the node `name` has sent directly, if they are newer.
    package mutating func updatePeerMetadata(_ bytes: [UInt8], from name: String, in turn: inout Turn) {
        if memberTable.updateMetadataIfNewer(bytes, from: name) { turn.markEligibleNodesStale() }
    }

    /// The node `name` has replied to a sync request, so it is reachable. Returns whether that is news.
    package mutating func markReachableAfterSyncReply(from name: String, in turn: inout Turn) -> Bool {
        guard memberTable.addNonMemberThatReplied(name, at: turn.now) else { return false }
        turn.markEligibleNodesStale()
        return true
    }

    /// The node `name` has claimed an address, so it is reachable. Returns whether that is news.
    package mutating func markReachableAfterClaim(by name: String, in turn: inout Turn) -> Bool {
        guard memberTable.markReachableAfterClaim(by: name) else { return false }
        turn.markEligibleNodesStale()
        return true
    }

    /// Stores which unreachable owners still reply for their addresses, and so count as alive.
    package mutating func setOwnersReplyingToProbes(_ names: Set<String>, in turn: inout Turn) {
        memberTable.nodesReplyingToProbes = names
        turn.markEligibleNodesStale()
    }

    /// Forgets the daemons that replied directly and have not joined the gossip in time.
    package mutating func expireUnjoinedPeers(in turn: inout Turn) {
        if memberTable.expireUnknownSenders(at: turn.now) { turn.markEligibleNodesStale() }
    }

    // MARK: Probes of hosts

    /// Starts from the hosts that the previous daemon found unreachable, with their addresses.
    package mutating func loadSavedUnreachableHosts(_ addresses: [String: [IPAddress]], in turn: inout Turn) {
        inheritedAddresses = addresses
        hosts.restoreUnreachableHosts(Set(addresses.keys), at: turn.now)
        turn.markEligibleNodesStale()
    }

    /// Records the result of an ARP or NDP probe.
    package mutating func recordNeighborProbeResult(_ report: Resolver.Report, at now: Instant) {
        hosts.recordNeighborProbeResult(report, at: now)
    }

    /// Records the result of a TCP probe.
    package mutating func recordTCPProbeResult(_ outcome: ConnectOutcome, from address: SocketAddress, at now: Instant)
    { hosts.recordTCPProbeResult(outcome, from: address, at: now) }

    /// Records the result of a probe of a pod.
    package mutating func recordPodProbeResult(_ outcome: PodProbeOutcome, from pod: SocketAddress) {
        hosts.recordPodProbeResult(outcome, from: pod)
    }

    /// Gives the host monitor what the gossip, the Leases and the Node objects show about each other node.
    package mutating func updateHostEvidence(
        pools: [AddressRange], clientInterfaces: [UInt32], hasSpeakers: Bool, _ state: ObservedState, at now: Instant
    ) {
        var surroundings = HostMonitor.LocalNode(state.networks, addresses: state.nodeAddresses, port: memberTable.port)
        surroundings.pools = pools
        // Only the bypass acts on the result.
        surroundings.checksPods = state.settings.beatsAlways && dataPath.expectsKubeProxy
        for index in clientInterfaces {
            let gateways = state.gateways.byInterface[index] ?? []
            surroundings.gateways += gateways.sorted().map { ScopedAddress($0, on: index) }
        }
        surroundings.waitsForOwners =
            memberTable.allWaitForStalledOwners && !hasSpeakers && !state.mutations.contains(.ignoresStalls)
        hosts.updateEvidence(collectHostEvidence(state), in: surroundings, at: now)
    }

    private func collectHostEvidence(_ state: ObservedState) -> [String: NodeEvidence] {
        var all = memberTable.evidence
        for (name, addresses) in inheritedAddresses where !state.lifecycle.isCurrent {
            all[name, default: NodeEvidence()].addresses = addresses
            all[name]?.isProbedByTCP = true
        }
        for (name, node) in state.cluster.nodes where name != ownName {
            var each = all[name] ?? NodeEvidence()
            if !node.internalAddresses.isEmpty { each.addresses = node.internalAddresses }
            if node.isUnreachable || node.isTainted || daemonLeases.attributes(of: name) != nil {
                each.isProbedByTCP = true
            }
            all[name] = each
        }
        for (name, attributes) in daemonLeases.alive where name != ownName {
            all[name, default: NodeEvidence()].leaseAttributes = attributes
        }
        let isTrusting = state.mutations.contains(.trustsOldRenewals)
        for name in all.keys {
            all[name]?.leaseRenewedAt =
                isTrusting ? daemonLeases.lastRenewalTime(of: name) : daemonLeases.lastRenewalLowerBound(of: name)
            all[name]?.leaseProcess = isTrusting ? nil : daemonLeases.attributesVersion(of: name)?.instance
            all[name]?.leaseRenewalSeenAt = daemonLeases.lastRenewalTime(of: name)
            all[name]?.isLeaseNewer =
                daemonLeases.attributesVersion(of: name).map { memberTable.hasMetadataOlder(than: $0, for: name) }
                == true
            // A host that has been taken out of the cluster may never return.
            if state.cluster.isListed(.node), state.cluster.nodes[name] == nil { all[name]?.addresses = [] }
        }
        return all
    }

    /// One update of the hosts' states, whose probes and messages are yet to be sent.
    package struct HostUpdate: Sendable {
        fileprivate var directives: [HostMonitor.Directive]
        fileprivate var before: (states: [String: HostState], stalled: [String: [UInt32: MACAddress]])

        /// Whether a partition has healed in which the other side may have taken this node's addresses.
        package var needsResync: Bool { directives.contains(.resynchronize) }
    }

    /// Updates each host's state; nil if nothing is due. Pass the result to `sendHostProbesAndLog`.
    package mutating func updateHostStatesIfDue(_ state: ObservedState, at now: Instant) -> HostUpdate? {
        hosts.setDoubtAboutOwnPods(dataPath.podDoubt)
        guard hosts.hasNewInputOrDueTimer(at: now) else { return nil }
        let before = (hosts.states, hosts.stalledOwners)
        let routing = Routing(services: state.cluster.services, slices: state.cluster.slices)
        return HostUpdate(directives: hosts.updateStatesAndCollectProbes(at: now, routing: routing), before: before)
    }

    /// Sends the probes of `update`. If a host's state has changed, marks the nodes and logs the stalled owners.
    package func sendHostProbesAndLog(_ update: HostUpdate, in turn: inout Turn) {
        for directive in update.directives {
            switch directive {
            case .resolve(let address): turn.emit(.network(.ask(address)))
            case .connect(let address): turn.emit(.network(.connect(address)))
            case .probePod(let address): turn.emit(.network(.probePod(address)))
            case .resynchronize: break
            }
        }
        guard (hosts.states, hosts.stalledOwners) != update.before else { return }
        turn.markEligibleNodesStale()
        guard !hosts.stalledOwners.isEmpty || !update.before.stalled.isEmpty else { return }
        turn.markAllAddressesForReconcile()
        logOwnerStallsAndRecoveries(since: Set(update.before.stalled.keys), in: &turn)
    }

    private func logOwnerStallsAndRecoveries(since before: Set<String>, in turn: inout Turn) {
        let present = Set(hosts.stalledOwners.keys)
        for name in present.subtracting(before).sorted() {
            turn.log(.warning, .nodeStalled, "node \"\(name)\": \(Self.stallProblem)", node: name)
        }
        for name in before.subtracting(present).sorted() {
            switch hosts.states[name]?.daemon {
            // Its heartbeats, its gossip and its Lease return in any order.
            case .alive, .suspected, .stalled, .joining, .blocked:
                turn.log(.notice, .nodeHeard, "lbd on node \"\(name)\" is back", node: name)
            case .silent:
                turn.log(
                    .warning, .nodeSilent,
                    "lbd on node \"\(name)\" is still silent, so its addresses fail over: "
                        + "run `systemctl status lbd` there", node: name)
            default: break
            }
        }
    }
}
