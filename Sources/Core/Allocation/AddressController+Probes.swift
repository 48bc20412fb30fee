import ARP
import KubeWatch
import Wire

/// Whether other hosts use the addresses that are assigned next: see `ConflictDetection`.
extension AddressController {
    /// Whether this node probes addresses: it assigns them, or is about to announce the last known ones.
    func shouldRunConflictProbes(_ state: ObservedState) -> Bool { allocator.isLeader || state.lifecycle.isOffline }

    /// The interfaces on which the leader watches for hosts that claim a pool's address; none on other nodes.
    package var probedInterfaces: Set<UInt32> { allocator.isLeader ? allocator.probedInterfaces : [] }

    /// Starts the probes that are due.
    package mutating func startDueConflictProbes(_ state: ObservedState, in turn: inout Turn) {
        if !state.lifecycle.isLeaving, shouldRunConflictProbes(state) { allocator.startDueConflictProbes(in: &turn) }
    }

    /// Has `address` probed before all others.
    package mutating func requestPriorityProbe(for address: IPAddress) {
        allocator.conflictDetection.requestPriorityProbe(for: address)
    }

    /// Makes room for the next probe, if `report` ends one.
    package mutating func markProbeFinished(_ report: Prober.Report) {
        if case .seen = report { return }
        allocator.conflictDetection.markProbeFinished(for: report.probe.address)
    }

    /// Whether no other host uses `address`, by the last probe.
    package func isProbedFree(_ address: IPAddress) -> Bool {
        allocator.conflictDetection.isFreeOrCannotBeProbed(address)
    }

    /// Whether another host does.
    package func isUsedByOtherHost(_ address: IPAddress) -> Bool {
        allocator.conflictDetection.conflictingHost(of: address) != nil
    }

    /// Stores what a probe has shown about `address`, and reports if another host has begun or ceased to use it.
    /// `describe` names a MAC address with its vendor.
    package mutating func recordAndReportProbeResult(
        _ result: ConflictDetection.ProbeResult, for address: IPAddress, describe: (MACAddress) -> String,
        _ state: ObservedState, faults: inout ReportedFaults, in turn: inout Turn
    ) {
        let old = allocator.conflictDetection.conflictingHost(of: address)
        if case .used = result, allocator.isLeader, !isAssigned(address),
            allocator.dhcpLeases.decline(address, in: &turn)
        {
            rebuildDHCPPoolsFromLeases(state, in: &turn)
        }
        if state.lifecycle.isOffline { turn.markAddressToReconcile(address) }
        guard allocator.recordProbeResult(result, for: address, at: turn.now), let pool = pools.pool(holding: address)
        else { return }
        let subject = { "\(address) of the pool \"\(pool.name)\"" }
        switch result {
        case .used(by: let host) where host == allocator.conflictDetection.proxyARPHost:
            let text = "\(AllocationFailure.proxyARP(host))"
            if faults.recordAndCheckIfNew(.conflict(text), at: turn.now) {
                turn.log(.warning, .addressUsedElsewhere, text)
            }
        case .used(by: let host) where host != old:
            let effect = state.offlineServices(at: address) == nil ? "no Service gets it" : "no node announces it"
            let text = "\(subject()) is used by another host, \(describe(host)): \(effect)"
            turn.log(.warning, .addressUsedElsewhere, text, address: address)
            guard let node = state.cluster.nodes[state.nodeName]?.metadata else { return }
            turn.recordEvent(
                EventRecord(kind: .node, object: node, level: .warning, reason: "AddressInUse", message: text))
        case .free where old != nil:
            let text = "\(subject()) is no longer used by another host"
            turn.log(.notice, .addressUsedElsewhere, text, address: address)
        default: break
        }
    }
}
