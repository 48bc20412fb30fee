import KubeWatch
import Wire

/// How Services get previous addresses back: see `AddressHistory`. Every daemon keeps a history; the leader stores it
/// for later daemons.
extension Allocator {
    /// Records the addresses and ports that a Service had in its version `old` and no longer has in `new`. Either is
    /// nil if the Service did not exist.
    mutating func recordReleasedAddressesAndPorts(from old: Service?, to new: Service?, at now: Instant) {
        forwardedPorts.recordReleasedPorts(from: old, to: new, at: now)
        guard old?.ingress != new?.ingress else { return }
        let held = new?.ingressAddresses ?? []
        var hasChanged = false
        if let new {
            for address in held where book.removeFromHistory(address, of: new.metadata.key) { hasChanged = true }
        }
        // A Service of another class belongs to another controller. One that is no longer a load balancer has no class,
        // so its addresses are recorded.
        if let old, settings.serves(old) || !old.isLoadBalancer {
            for address in assignmentState(of: old).assigned.current where !held.contains(address) {
                book.addToHistory(address, of: old.metadata.key)
                hasChanged = true
            }
        }
        if hasChanged { historyLease.scheduleWrite(at: now) }
    }

    /// Records the addresses that Services lost while no daemon ran. `remembered` is from this node's saved state.
    mutating func recordReleasesWhileDown(
        from remembered: [IPAddress: [ObjectKey]], in cluster: Cluster, at now: Instant
    ) {
        for (address, keys) in remembered.sorted(by: { $0.key < $1.key }) {
            for key in keys where !book.assignees(of: address).contains(key) {
                let holdings = cluster.services[key].map { assignmentState(of: $0).assigned }
                guard !(holdings?.current.contains { $0.family == address.family } ?? false) else { continue }
                book.addToHistory(address, of: key)
                historyLease.scheduleWrite(at: now)
            }
        }
    }

    /// Merges the history that is stored in `lease`, unless this node is the leader.
    mutating func mergeStoredAddressHistory(from lease: Lease, at now: Instant) {
        guard let text = historyLease.cacheLeaseReturningChangedText(lease), !isLeader else { return }
        book.mergeHistory(AddressHistory.parseEntries(from: text))
        historyLease.scheduleWrite(at: now)
    }

    mutating func clearAddressHistory() {
        historyLease.clearCacheAndCancelWrite()
        book.clearHistory()
        conflictDetection.needsProbeSelection = true
    }

    /// Ages the history and, on the leader, writes it to its Lease, each when it is due.
    mutating func ageAndSaveAddressHistory(through outbox: inout Outbox, in turn: inout Turn) {
        if historyLease.advanceAgeingTimerIfDue(at: turn.now), !book.history.all.isEmpty {
            book.ageHistory(byHours: AddressHistoryLease.ageingHours)
            historyLease.scheduleWrite(at: turn.now)
        }
        guard isLeader, historyLease.isWriteDue(at: turn.now) else { return }
        historyLease.writeIfChanged(book.history.text, through: &outbox, in: &turn)
    }
}
