import ARP
import Allocation
import Layer2
import Wire

/// The steps of the allocation, and what passes between it and layer 2 when another host uses an address.
extension LoadBalancer {
    /// Runs the leader election, activates pools, renews DHCP leases and assigns addresses.
    mutating func runLeaderElectionAndAllocation(in turn: inout Turn) {
        let isRunning = !state.lifecycle.isLeaving
        if isRunning {
            allocation.acquireOrRenewLeaderLease(isReady: state.lifecycle.isCurrent, through: &api.outbox, in: &turn)
        }
        if allocation.stopDeferringToMetalLBIfGone(state, nodes, in: &turn) { activatePendingPoolsAndBGP(in: &turn) }
        if allocation.isPendingPoolsGraceOver(at: turn.now) { activatePendingPoolsAndBGP(in: &turn) }
        if isRunning {
            if state.requestGatewayLookupIfDue(in: &turn) { faults.expireConflicts(at: turn.now) }
            if state.lifecycle.isCurrent, allocation.popNetworksChangedFlag() { activatePendingPoolsAndBGP(in: &turn) }
            allocation.logPoolNetworkProblems(state, nodes, faults: &faults, in: &turn)
            if allocation.usesDHCP { maintainDHCPLeases(in: &turn) }
            allocation.runDueAllocationWork(state.cluster, through: &api.outbox, in: &turn)
        }
        allocation.recordPoolWarningEvents(state, in: &turn)
        if isRunning, allocation.holdsLeaderLease { api.createGossipSecretIfDue(in: &turn) }
    }

    /// Activates or refuses the newest pools, and updates BGP.
    mutating func activatePendingPoolsAndBGP(in turn: inout Turn) {
        guard allocation.activateOrRefusePendingPools(state, nodes, in: &turn) else { return }
        bgp.requestSessionsWithSelectedPeers(from: allocation.pools, state, in: &turn)
        bgp.restoreRoutesAfterRestart(state, allocation, at: turn.now)
    }

    private mutating func maintainDHCPLeases(in turn: inout Turn) {
        if state.lifecycle.isCurrent {
            allocation.refreshAndSaveDHCPLeaseHolders(state, store: &store, in: &turn)
            allocation.sendARPProbesForLostDHCPLeases(state, in: &turn)
            for dispute in allocation.drainEndedDHCPLeaseDisputes(at: turn.now) {
                let (address, isWithdrawn) = (dispute.address, layer2.isWithdrawn(dispute.address))
                switch allocation.resolveDHCPLeaseDispute(dispute, isWithdrawn: isWithdrawn, state, in: &turn) {
                case .defend(against: let host):
                    layer2.defendAddress(address, against: host, state, nodes, allocation, in: &turn)
                case .restore: layer2.restoreWithdrawnAddress(address, in: &turn)
                case nil: break
                }
            }
        }
        allocation.updateDHCPLeasesRenewedByThisNode(
            announced: layer2.announcements, isWithdrawn: layer2.withdrawnPredicate, state, in: &turn)
    }

    // MARK: Conflicts

    /// Handles the result of a probe for an address (RFC 5227), or a claim that was seen on the network.
    mutating func handleConflictProbeOrClaim(_ report: Prober.Report, in turn: inout Turn) {
        allocation.markProbeFinished(report)
        let (conflicts, result) = layer2.evaluateProbeOrClaim(report, state, nodes, allocation, in: &turn)
        dispatchAddressConflicts(conflicts, in: &turn)
        if let result { recordConflictProbeResult(result, for: report.probe.address, in: &turn) }
    }

    /// Hands each conflict to the part that it concerns.
    mutating func dispatchAddressConflicts(_ conflicts: [AddressConflict], in turn: inout Turn) {
        for conflict in conflicts {
            let (address, host, now) = (conflict.suspect.address, conflict.suspect.macAddress, turn.now)
            let mayDefend = conflict.isClusterNode || mayDefendElseYieldDHCPLease(address, to: host, in: &turn)
            guard !conflict.suspect.isForLease else { continue }
            if conflict.suspect.isReportedByPeer {
                layer2.logSecondAnnouncer(host, at: address, state, nodes, faults: &faults, in: &turn)
            } else if !layer2.isAnnouncing(address), !allocation.isAssigned(address) {
                recordConflictProbeResult(conflict.isClusterNode ? .ours : .used(by: host), for: address, in: &turn)
            } else if !conflict.isClusterNode {
                if mayDefend { layer2.defendAddress(address, against: host, state, nodes, allocation, in: &turn) }
            } else if let node = conflict.node, layer2.isAnnouncing(address) {
                layer2.scheduleConflictingNodeProbes(
                    node, announcing: address, hasMetalLBSpeakers: allocation.checkAndRecordMetalLBSpeakers(at: now),
                    state, nodes, at: now)
            }
        }
    }

    /// Gives `address` up if the DHCP server has leased it to `host`. Returns whether it may be defended instead.
    private mutating func mayDefendElseYieldDHCPLease(_ address: IPAddress, to host: MACAddress, in turn: inout Turn)
        -> Bool
    {
        switch allocation.decideOrQueryDHCPLeaseOwner(of: address, usedBy: host, state, at: turn.now) {
        case .ours: return true
        case .pending: return false
        case .lost(let mustReassign):
            layer2.withdrawLostDHCPAddress(
                address, usedBy: host, isReassigning: mustReassign, state, nodes, allocation, in: &turn)
            if mustReassign { allocation.yieldLeasedAddress(address, to: host, state, in: &turn) }
            return false
        }
    }

    private mutating func recordConflictProbeResult(
        _ result: ConflictDetection.ProbeResult, for address: IPAddress, in turn: inout Turn
    ) {
        allocation.recordAndReportProbeResult(
            result, for: address, describe: { layer2.descriptionWithVendor(of: $0) }, state, faults: &faults, in: &turn)
    }
}
