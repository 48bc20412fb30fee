import KubeWatch
import Wire

/// Handles the results of the Allocator's writes. A status write whose outcome is unknown keeps its addresses reserved
/// until a list of the Services shows the result.
extension Allocator {
    /// Dispatches the result of a write or list. `cluster` gets the new version of a Service.
    mutating func dispatchWriteOrListResult(
        _ sent: Outbox.InFlightWrite, _ outcome: Outcome, to cluster: inout Cluster, in turn: inout Turn
    ) {
        switch (sent.purpose, sent.write) {
        case (.controllerLease, _): leadership.handleWriteResult(sent, outcome, in: &turn)
        case (.addressHistory, _): historyLease.handleWriteResult(sent, outcome, at: turn.now)
        case (.serviceList, _): handleServiceListResult(sent, outcome, of: cluster, in: &turn)
        case (.forwardedPortsList, _):
            forwardedPorts.handleLeaseListResult(outcome)
            if !outcome.isDone { delayNextListRequest(in: &turn) }
        case (.status(let key), .serviceStatus(let base, let ingress, let pool, let lease)):
            handleStatusWriteResult(key, base: base, ingress: ingress, (pool, lease), outcome, to: &cluster, in: &turn)
        default: break
        }
    }

    private mutating func handleStatusWriteResult(
        _ key: ObjectKey, base: ObjectMeta, ingress: [String], _ origin: (pool: String?, lease: String?),
        _ outcome: Outcome, to cluster: inout Cluster, in turn: inout Turn
    ) {
        // A newer version of the Service may have resolved the write already, and another may have been sent since.
        guard let pending = assignments.pending[key], pending.base == base else { return }
        switch outcome {
        case .done(let metadata?):
            applyStatusToCachedService(ingress, origin, metadata, base: base, to: &cluster, in: &turn)
            assignments.resetWriteBackoff()
            if let service = cluster.services[key] { finishPendingWrite(for: service, in: &turn) }
        case .done(nil), .unanswered:
            // Counted from now: the Shell may have been stopped for a while before the write left.
            guard !mutations.contains(.forgetsReservations) else { return discardPendingWrite(for: key, in: &turn) }
            let until = turn.now.advanced(by: leadership.writeTimeout)
            assignments.setPendingWritePhase(for: key, to: .unanswered(until: until))
        case .conflict:
            markFreedAndWakeWaitingServices(book.endReservation(of: key), in: &turn)
            assignments.setPendingWritePhase(for: key, to: .outdated(since: turn.now))
        case .busy(let after):
            // The reservation stays: a server that answers 5xx may have written all the same.
            assignments.pending[key] = nil
            assignments.pauseStatusWrites(for: after, in: &turn)
            assignments.queue.append(key)
        case .forbidden:
            discardPendingWrite(for: key, in: &turn)
            assignments.pauseStatusWrites(for: nil, in: &turn)
            assignments.queue.append(key)
        case .rejected, .notFound:
            discardPendingWrite(for: key, in: &turn)
            assignments.scheduleRetryWithBackoff(key, in: &turn)
        }
    }

    /// Drops a pending write that did not take effect, and its reservation.
    private mutating func discardPendingWrite(for key: ObjectKey, in turn: inout Turn) {
        assignments.pending[key] = nil
        markFreedAndWakeWaitingServices(book.endReservation(of: key), in: &turn)
    }

    /// Applies a successful write to the known version of the Service, unless the watch has shown a newer one.
    private mutating func applyStatusToCachedService(
        _ ingress: [String], _ origin: (pool: String?, lease: String?), _ metadata: ObjectMeta, base: ObjectMeta,
        to cluster: inout Cluster, in turn: inout Turn
    ) {
        guard let old = cluster.services[base.key], old.metadata.resourceVersion == base.resourceVersion else { return }
        var new = old
        new.metadata = metadata
        new.ingress = ingress.map { .ip($0) }
        new.annotations[Service.poolAnnotation] = origin.pool
        if let lease = origin.lease { new.annotations[Service.leaseAnnotation] = lease }
        guard cluster.storeServiceUnlessOlder(new) else { return }
        turn.changes.insert(.services)
        updateServedServiceCount(adding: new, removing: old)
        recordAddressesAndQueueConflicts(with: new, old: old, in: &turn)
    }

    /// Ends the pending write to `service` and its reservation: this version of the Service shows the outcome.
    mutating func finishPendingWrite(for service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        let pending = assignments.pending.removeValue(forKey: key)
        markFreedAndWakeWaitingServices(book.endReservation(of: key), in: &turn)
        if isLeader { assignments.queue.append(key) }
        guard let pending, !pending.addresses.isEmpty, service.ingress == pending.addresses.map({ .ip($0.description) })
        else { return }
        assignments.failures[key] = nil
        if pending.replacesForeign {
            assignments.disputes.recordStatusReplaced(
                of: key, requesting: service.parsedRequest(in: pools), at: turn.now)
        }
        if !assignments.disputes.isTrialService(key) {
            reportAllocated(pending.addressesToReport, to: service, in: &turn)
        }
    }

    // MARK: The list of the Services

    /// Whether a new leader or a feature waits for a list of the Services.
    var needsList: Bool { leadership.needsList || listWantedAt != nil }

    /// Requests the quorum lists that are due: of the Leases for the `forwardedPorts`, and of the Services for a new
    /// leader, for a feature while the server `isReachable`, or to learn the outcome of writes.
    mutating func requestDueServiceAndLeaseLists(isReachable: Bool, through outbox: inout Outbox, in turn: inout Turn) {
        if let relistPause, turn.now < relistPause { return }
        relistPause = nil
        if isLeader { forwardedPorts.requestLeaseListIfStale(through: &outbox, in: &turn) }
        let isDue = isLeader && assignments.listDue.map { $0 <= turn.now } ?? false
        guard !outbox.isRelisting, leadership.needsList || isDue || listWantedAt != nil && isReachable else { return }
        outbox.send(.relist(.service), for: .serviceList, in: &turn)
    }

    private mutating func delayNextListRequest(in turn: inout Turn) {
        relistPause = turn.now.advanced(by: turn.rng.jittered(.seconds(1), by: 0.2))
    }

    /// Handles the end of a list of the Services. `cluster` already has its contents.
    private mutating func handleServiceListResult(
        _ sent: Outbox.InFlightWrite, _ outcome: Outcome, of cluster: Cluster, in turn: inout Turn
    ) {
        guard outcome.isDone else { return delayNextListRequest(in: &turn) }
        if let listWantedAt, listWantedAt <= sent.sentAt {
            (self.listWantedAt, listedAt) = (nil, sent.sentAt)
            turn.changes.insert(.services)
        }
        for key in assignments.servicesWithResolvedWrites(byListSentAt: sent.sentAt) {
            if let service = cluster.services[key] { finishPendingWrite(for: service, in: &turn) }
        }
        if leadership.becomeLeaderIfServiceListIsFresh(sentAt: sent.sentAt) {
            // A Service may have been created and deleted unnoticed.
            forwardedPorts.markStale()
            enqueueAllServices(of: cluster)
        }
        assignments.rescheduleListForPendingWrites(notBefore: turn.now.advanced(by: .seconds(1)))
    }

    // MARK: Slow writes

    /// How long a status write may take before that is reported: longer than it takes to find a dead connection.
    private static let slowWriteThreshold = Duration.seconds(6)
    /// How late the check may run. If it is later, the daemon was stopped, and the response may be waiting for it.
    private static let slowWriteCheckTolerance = Duration.seconds(1)

    /// When the oldest write counts as slow; nil if none is under way, or slow writes are known already.
    func slowWriteDeadline(in outbox: Outbox) -> Instant? {
        guard isLeader, !leadership.hasSlowWrites else { return nil }
        return outbox.oldestStatusWrite?.sentAt.advanced(by: Self.slowWriteThreshold)
    }

    /// Reports the first slow write in a leader's term, and makes the Lease state a longer write timeout.
    mutating func detectAndReportSlowWrite(among outbox: Outbox, in turn: inout Turn) {
        guard let due = slowWriteDeadline(in: outbox), due <= turn.now,
            due.duration(to: turn.now) < Self.slowWriteCheckTolerance, let key = outbox.oldestStatusWrite?.key
        else { return }
        leadership.switchToLongWriteTimeout()
        turn.log(
            .warning, .slowWrite,
            "the API server takes longer than \(Self.slowWriteThreshold.components.seconds) s to write the status of "
                + "\"\(key)\": an admission webhook may be slow or unreachable (kubectl get "
                + "mutatingwebhookconfigurations,validatingwebhookconfigurations)", service: key)
    }
}
