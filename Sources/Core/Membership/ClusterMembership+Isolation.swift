import ARP
import Heartbeat
internal import Liveness
import NetLink
import SWIM
import Wire

/// What membership wants from layer 2 when this node loses or regains contact with the others.
package enum IsolationRequest: Sendable {
    /// No other node is reachable: probe the gateways, and the addresses that the others had.
    case probeNetwork
    /// This node was isolated: announce nothing until another node has sent its owner records.
    case resync
    /// If a resync is running, begin it anew: its request may have reached nobody.
    case restartResync
}

/// How this node finds out whether the others have failed or it is isolated itself: see `IsolationDetector`.
extension ClusterMembership {
    /// Whether this node is cut off from its gateway too, so that other nodes serve its clients.
    package var mustNotAnnounce: Bool { isolation.mustNotAnnounce }

    /// Whether this node takes no address over, as it has published.
    package var isTakeoverBlocked: Bool { isolation.isTakeoverBlocked }

    /// The same by the newest evidence, within an event.
    package var shouldBlockTakeover: Bool { isolation.shouldBlockTakeover }

    /// Whether no other node is reachable, and it is not known yet whether a gateway is.
    package var isCheckingIsolation: Bool { isolation.isChecking }

    /// Whether that check is under way, or has shown that this node is cut off.
    package var isCheckingOrCutOff: Bool { isolation.isCheckingOrCutOff }

    /// Whether no other node is reachable although, as far as this node can tell, it is not cut off.
    package var isAlone: Bool { isolation.isAlone }

    /// Whether this node was cut off, and does not take addresses over yet.
    package var isHoldingAfterIsolation: Bool { isolation.isHolding }

    /// Whether another node has sent its owner records during that hold.
    package var hasRecordsAfterIsolation: Bool { isolation.hasOwnerRecords }

    /// Whether the check has begun because several daemons fell silent at once, which suggests this node's firewall.
    package var suspectsOwnFirewall: Bool { memberTable.reachablePeerCount > 1 }

    /// Updates the isolation state by what the heartbeats show.
    package mutating func updateIsolation(after report: Heartbeat.Report, _ state: ObservedState, in turn: inout Turn)
        -> IsolationRequest?
    {
        switch report {
        case .silent:
            defer { isolation.recordPeerLossDuringCheck() }
            return areAllPeersLost ? startIsolationCheck(state) : nil
        // The only owner would otherwise wait for the gossip, which takes longer than the grace time.
        case .lost:
            defer { isolation.recordPeerLossDuringCheck() }
            return memberTable.reachablePeerCount == 0 ? startIsolationCheck(state) : nil
        case .alone(true): return startIsolationCheck(state)
        case .heard, .alone(false): return endIsolation(in: &turn)
        case .overdue, .differs, .late, .answering, .steady, .replaced: return nil
        }
    }

    /// Updates the isolation state by what the gossip shows.
    package mutating func updateIsolation(after report: SWIM.Report, _ state: ObservedState, in turn: inout Turn)
        -> IsolationRequest?
    {
        switch report {
        case .changed(let member) where member.name != ownName && member.status == .alive: endIsolation(in: &turn)
        case .merged: endIsolation(in: &turn)
        default: areAllPeersLost ? startIsolationCheck(state) : nil
        }
    }

    /// Updates the isolation state by the result of an ARP or NDP probe.
    package mutating func updateIsolation(after report: Resolver.Report, in turn: inout Turn) -> IsolationRequest? {
        let change = isolation.updateStateFromGatewayProbe(report, at: turn.now)
        return logIsolationAndMuteOrResync(change, in: &turn)
    }

    private var areAllPeersLost: Bool { memberTable.hasPeers && !memberTable.hasReachablePeers }

    /// No other node is reachable: blocks takeovers until probes show which side has failed.
    mutating func startIsolationCheck(_ state: ObservedState) -> IsolationRequest? {
        let isServing = (state.lifecycle.isParticipating || servesHostAddresses) && !state.lifecycle.isLeaving
        return isServing && isolation.beginCheckAndBlockTakeover() ? .probeNetwork : nil
    }

    /// Another node is reachable, so this one is not isolated.
    package mutating func endIsolation(in turn: inout Turn) -> IsolationRequest? {
        let change = isolation.transitionToPeersReachable(at: turn.now)
        return logIsolationAndMuteOrResync(change, in: &turn)
    }

    /// An interface is up again. Other nodes may have taken over its addresses meanwhile.
    package mutating func requestResyncAfterLinkUp(_ state: ObservedState, at now: Instant) -> IsolationRequest? {
        guard state.lifecycle.isParticipating || servesHostAddresses, memberTable.hasPeers else { return nil }
        isolation.holdTakeoversAfterLinkUp(at: now)
        return .resync
    }

    /// This node may announce `hostAddresses` from now on. If it reaches no other node, it may be isolated.
    package mutating func allowHostAddressesAndCheckIsolation(_ state: ObservedState) -> IsolationRequest? {
        servesHostAddresses = true
        return memberTable.hasReachablePeers ? nil : startIsolationCheck(state)
    }

    private func logIsolationAndMuteOrResync(_ change: IsolationDetector.Transition, in turn: inout Turn)
        -> IsolationRequest?
    {
        switch change {
        case .unchanged: break
        case .keepsServing: return .restartResync
        case .stopsAnnouncing:
            turn.emit(.network(.answer(false)))
            turn.log(
                .warning, .cutOff,
                "isolated: \(isolation.cutOffReason); this node announces nothing until a node or the gateway is "
                    + "reachable", node: ownName)
        case .isUnanswered: turn.log(.warning, .cutOff, IsolationDetector.unansweredMessage, node: ownName)
        case .isReconnected:
            turn.log(.notice, .reconnected, "no longer isolated", node: ownName)
            return .resync
        }
        return nil
    }

    // MARK: Gateway probes

    /// Whether to probe the gateways again now. If so, the next time is scheduled.
    package mutating func startGatewayProbeRoundIfDue(at now: Instant) -> Bool {
        isolation.popGatewayProbeTimerIfDue(at: now)
    }

    /// Looks up the gateways on these interfaces, for `probeGatewaysIfRequested`.
    package mutating func requestGatewayLookup(on interfaces: [UInt32], in turn: inout Turn) {
        isAwaitingGateways = true
        turn.emit(.network(.findGateways(on: interfaces)))
    }

    /// Probes the gateways that have never replied, while the network is known to work.
    package func probeNewGateways(_ gateways: [Gateway], in turn: inout Turn) {
        guard memberTable.hasReachablePeers else { return }
        for probe in isolation.probesForUnverifiedGateways(among: gateways) { turn.emit(.network(.ask(probe))) }
    }

    /// Probes the `gateways`, recent `clients` or other nodes, if the lookup was made for that.
    package mutating func probeGatewaysIfRequested(
        _ gateways: [Gateway], clients: [ScopedAddress], hasInterfaces: Bool, _ networks: LocalNetworks,
        in turn: inout Turn
    ) -> IsolationRequest? {
        guard isAwaitingGateways else { return nil }
        isAwaitingGateways = false
        let peers = memberTable.addresses.filter { peer in !networks.all.contains { $0.prefix.address == peer } }
        var (probes, change) = isolation.startGatewayProbes(
            gateways, hosts: clients,
            nodes: Array(peers.sorted().compactMap(networks.scopedToInterfaceInSubnet).prefix(8)),
            hasInterfaces: hasInterfaces, at: turn.now)
        // Otherwise one node has not replied. Any gateway's reply shows that this node can receive.
        if !isolation.isCheckingOrCutOff {
            probes += gateways.map { ScopedAddress(.v4($0.address), on: $0.interfaceIndex) }
        }
        for probe in probes { turn.emit(.network(.ask(probe))) }
        return logIsolationAndMuteOrResync(change, in: &turn)
    }

    // MARK: The hold on takeovers

    /// Another node has sent its owner records, so the hold after an isolation may end early.
    package mutating func allowEarlyEndOfTakeoverHold(at now: Instant) {
        isolation.allowEarlyEndOfTakeoverHold(at: now)
    }

    /// Ends the hold after an isolation when its time is over, or all nodes and these `owners` are reachable.
    package mutating func endTakeoverHoldIfDue(owners: [String], _ state: ObservedState, at now: Instant)
        -> IsolationRequest?
    {
        let wasHolding = isolation.isHolding
        let areAllReachable = wasHolding && areAllNodesReachable(includingOwners: owners)
        isolation.endTakeoverHoldIfDue(isWhole: areAllReachable, at: now)
        // A single datagram may have come between two outages.
        let isAlone = wasHolding && !isolation.isHolding && memberTable.hasPeers && memberTable.reachablePeerCount == 0
        return isAlone ? startIsolationCheck(state) : nil
    }

    /// Updates whether this node may take addresses over. Returns whether that has changed.
    package mutating func updateTakeoverBlock(isAwaitingOwner: Bool, in turn: inout Turn) -> Bool {
        if hosts.connectivity != table.connectivity { turn.markEligibleNodesStale() }
        isolation.isAwaitingOwner = isAwaitingOwner
        return isolation.updateTakeoverBlock()
    }
}
