import KubeWatch
import Wire

/// Gives Services their addresses, as MetalLB's controller does. It runs on every node, and writes only on the leader.
///
/// It reads the observed state and the membership. The later parts read the pools and the assignments from it.
package struct AddressController: Sendable {
    var config = ActivePools()
    var allocator: Allocator
    /// Whether the pools have to be compared with the nodes' networks again.
    var needsPoolCheck = true
    /// Whether those networks have changed, so that pools which were refused because of them get another chance.
    var haveNetworksChanged = false

    /// The controller before there are any pools or Services.
    package init(_ settings: Settings, timing: LeaseTiming, mutations: Mutation) {
        allocator = Allocator(settings, timing: timing, mutations: mutations)
        if mutations.contains(.hasNoOrphanGrace) { config.orphanGrace = .zero }
    }

    /// When something may be due although no event comes.
    package func nextDeadlines(_ state: ObservedState, _ outbox: Outbox) -> [Instant?] {
        let probes = shouldRunConflictProbes(state) ? allocator.conflictDetection.dueAt : nil
        return [config.orphansDue, config.unadvertised.nextDeadline, probes] + allocator.dhcpLeases.nextDeadlines
            + allocator.leadership.nextDeadlines + allocator.nextDeadlines(with: outbox)
    }

    /// The invariants that its state violates. Always empty after an event.
    package func invariantViolations(at now: Instant) -> [String] { allocator.invariantViolations(at: now) }

    // MARK: Changes in the cluster

    /// `service` with lbd's annotations restored, if a tool has removed them since the `old` version, or before this
    /// daemon started, and with the status that ServiceLB has cleared.
    package mutating func restoreOwnFields(
        of service: Service, from old: Service?, _ state: ObservedState, at now: Instant
    ) -> Service {
        var service = allocator.restoringStatusClearedByServiceLB(service, from: old, at: now)
            .restoringOriginAnnotations(from: old)
        let holders = state.lastKnown.leases.holders
        if !holders.isEmpty, service.isLoadBalancer, service.annotations[Service.leaseAnnotation] == nil {
            service.annotations[Service.leaseAnnotation] =
                service.ingressAddresses.filter { !isInStaticPool($0) }.compactMap { holders[$0] }.first
        }
        return service
    }

    /// Updates the assignments after the Service `old` has become `new`; nil for one that is new, or deleted.
    package mutating func handleServiceChange(
        from old: Service?, to new: Service?, needsAnnotationRepair: Bool, _ state: ObservedState, in turn: inout Turn
    ) {
        if let new, needsAnnotationRepair { allocator.scheduleAnnotationRepair(for: new.metadata.key, at: turn.now) }
        if let old, new == nil { allocator.handleServiceDeleted(old, in: &turn) }
        if config.firstDHCPPool != nil,
            old?.ingress != new?.ingress || old?.originAnnotations != new?.originAnnotations,
            !((old?.ingressAddresses ?? []) + (new?.ingressAddresses ?? [])).allSatisfy(isInStaticPool)
        {
            rebuildDHCPPoolsFromLeases(state, in: &turn)
        }
        if let new { allocator.handleServiceChange(new, from: old, in: &turn) }
    }

    /// Handles a change of the other objects. Returns whether to call `activateOrRefusePendingPools`.
    package mutating func dispatchWatchChange(_ change: Change, _ cluster: Cluster, in turn: inout Turn) -> Bool {
        switch change {
        case .upserted(.lease(let lease)):
            allocator.handleLeaderOrHistoryLease(lease, in: &turn)
            // The election follows MetalLB's for a while after its last speaker.
            if checkAndRecordMetalLBSpeakers(at: turn.now) { turn.markEligibleNodesStale() }
        case .deleted(.lease, let key): allocator.handleLeaderOrHistoryLeaseDeleted(key, in: &turn)
        case .upserted(.node), .deleted(.node, _): allocator.updateServiceLBState(from: cluster)
        case .upserted(.pod(let pod)): allocator.metalLB.trackPodIfRunning(pod)
        case .deleted(.pod, let key): allocator.metalLB.removePod(key)
        case .synced(.pod): allocator.metalLB.markSynced()
        case .interrupted(.pod, _): allocator.metalLB.markWatchInterrupted()
        case .forbidden(.pod, _): allocator.metalLB.assumeNoPodsAfterForbidden()
        case .upserted(.namespace), .deleted(.namespace, _), .synced(.namespace): resolveNamespaceSelectors(cluster)
        case .synced(.service): return true
        case .synced(.configMap): return config.requeueCustomResources()
        case .deleted(.configMap, _):
            config.handleConfigMapDeleted()
            return true
        default: break
        }
        return false
    }

    /// All Services are listed again, so another controller that wrote their status may be gone.
    package mutating func retryStatusDisputesSoon(at now: Instant) {
        allocator.assignments.disputes.scheduleEarlyRetry(at: now)
    }

    /// Handles the result of a write. `cluster` gets the version of a Service that the write has made.
    package mutating func dispatchWriteOrListResult(
        _ sent: Outbox.InFlightWrite, _ outcome: Outcome, updating cluster: inout Cluster, in turn: inout Turn
    ) { allocator.dispatchWriteOrListResult(sent, outcome, to: &cluster, in: &turn) }

    /// Enters the addresses that Services gave up while this node was down into their history.
    package mutating func recordReleasesWhileDown(_ state: ObservedState, at now: Instant) {
        allocator.recordReleasesWhileDown(from: state.lastKnown.remembered, in: state.cluster, at: now)
    }

    // MARK: Features

    /// Stores the router's port forwards, whose targets no other Service gets.
    package mutating func setForwardedPorts(_ ports: [ForwardedPort], at now: Instant) {
        allocator.setForwardedPorts(ports, at: now)
    }

    /// Has the Services listed with quorum.
    package mutating func markServiceListWanted(at now: Instant) { allocator.listWantedAt = now }

    /// When the last such list that succeeded was requested.
    package var servicesListedAt: Instant? { allocator.listedAt }

    /// See `ClusterView.exclusiveSince`.
    package func portsExclusiveSince(for service: Service) -> Instant? { allocator.portsExclusiveSince(for: service) }

    // MARK: The leader

    /// Whether this node assigns the addresses.
    package var isLeader: Bool { allocator.isLeader }

    /// Whether it holds the leader's Lease. It may still be waiting for the writes of the previous leader.
    package var holdsLeaderLease: Bool { allocator.leadership.holdsLease }

    /// Whether it neither holds that Lease nor is writing it.
    package var hasReleasedLeaderLease: Bool { !holdsLeaderLease && !allocator.leadership.hasWriteUnderWay }

    /// The node that holds it, as far as that is known.
    package var leader: String? { allocator.leadership.holder }

    /// Enters the leader election. Call this once all lists are complete, so that the Lease's state is known.
    package mutating func startLeaderElection(in turn: inout Turn) {
        allocator.leadership.scheduleAcquireAttempt(in: &turn)
    }

    /// Acquires or renews the leader's Lease, if that is due.
    package mutating func acquireOrRenewLeaderLease(isReady: Bool, through outbox: inout Outbox, in turn: inout Turn) {
        allocator.acquireOrRenewLeaderLease(isReady: isReady, through: &outbox, in: &turn)
    }

    /// Stops leading if the Lease was not renewed in time.
    package mutating func stepDownIfRenewalOverdue(in turn: inout Turn) {
        allocator.leadership.stepDownIfRenewalOverdue(in: &turn)
    }

    /// Drops the pending writes and DHCP leases of a node that has stopped leading.
    package mutating func clearLeaderState(in turn: inout Turn) { allocator.clearLeaderState(in: &turn) }

    /// Stops acquiring and renewing the Lease, for a shutdown.
    package mutating func leaveLeaderElection() { allocator.leadership.stopAcquiringAndRenewing() }

    /// Releases the Lease once no write of this leader can take effect any more.
    package mutating func releaseLeadershipIfSafe(through outbox: inout Outbox, in turn: inout Turn) {
        allocator.releaseLeadershipIfSafe(through: &outbox, in: &turn)
    }

    /// Whether a list of the Services is needed before this node assigns anything.
    package var awaitsServiceList: Bool { allocator.needsList }

    /// The timer has fired, so the next Services of a long queue may be handled.
    package mutating func resumePacedServiceQueue() { allocator.pacer.resume() }

    /// Assigns addresses to the Services that need them, and writes their status.
    package mutating func runDueAllocationWork(_ cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        allocator.runDueAllocationWork(for: cluster, through: &outbox, in: &turn)
    }
}
