import KubeWatch
internal import Liveness
import Wire

/// Whether this node can deliver the traffic that it attracts: see `Defect`.
extension ClusterMembership {
    /// Whether this node's view of the Services and the other nodes is up to date.
    package func isViewCurrent(_ state: ObservedState) -> Bool { state.areServicesWatched && !mustNotAnnounce }

    /// When the API server last delivered a Lease.
    package var lastWatchEventAt: Instant? { daemonLeases.lastWatchEventAt }

    /// The problem for the status line if this node is cut off.
    package var isolationProblem: String? { hosts.isolation.problem }

    /// Records what kube-proxy's health check says.
    package mutating func recordKubeProxyHealth(_ isHealthy: Bool, in turn: inout Turn) {
        dataPath.recordKubeProxyHealth(isHealthy: isHealthy, at: turn.now)
        turn.changes.insert(.kubeProxy)
    }

    /// Records whether that check has had no response for seconds.
    package mutating func setKubeProxyLate(_ isLate: Bool) { dataPath.isLate = isLate }

    /// Records whether this node has lost the routes to its own pods, or to those of all other nodes.
    package mutating func setPodRoutesLost(_ areLost: Bool) { dataPath.hasLostPodRoutes = areLost }

    /// Records that this daemon has replaced another at once, so kube-proxy's rules are in place.
    package mutating func recordOwnDaemonRestart() { dataPath.isRestart = true }

    /// Records whether this host has booted so recently that it is the last choice for an address.
    package mutating func setOwnHostJustBooted(_ hasJustBooted: Bool) { dataPath.hasJustBooted = hasJustBooted }

    /// Records why the kernel does not forward to the pods; nil if it does.
    package mutating func setForwardingFault(_ fault: Diagnosis?) { dataPath.forwardingFault = fault }

    /// Evaluates kube-proxy, the view of the cluster and the defects. Returns whether this node's attributes change.
    package mutating func updateOwnHealth(_ state: ObservedState, in turn: inout Turn) -> Bool {
        let (wasCurrent, oldDiagnosis) = (freshness.isCurrent, dataPath.diagnosis)
        freshness.reevaluateStaleness(
            lastWatchEventAt: state.areServicesWatched ? daemonLeases.lastWatchEventAt : nil,
            isOtherCurrent: { [ownName, live = table.live] in
                // A server that has just booted reaches its own API server long before its agents do.
                live.contains { $0.key != ownName && $0.value.view == .current && !$0.value.isReturning }
            }, at: turn.now)
        let diagnosis = diagnoseOwnDefect(state)
        if diagnosis != oldDiagnosis {
            dataPath.diagnosis = diagnosis
            if let diagnosis {
                turn.log(.warning, .cannotDeliver, diagnosis.problem, node: ownName)
            } else {
                turn.log(.notice, .deliversAgain, "this node can deliver traffic again", node: ownName)
            }
        }
        return updateKubeProxyState(in: &turn) || freshness.isCurrent != wasCurrent || diagnosis != oldDiagnosis
    }

    private func diagnoseOwnDefect(_ state: ObservedState) -> Diagnosis? {
        if hosts.haveOwnPodsFailed {
            return Diagnosis(
                .noPods,
                "the pods on this node accept no connections, so other nodes bypass them: check that Kubernetes runs "
                    + "here (`systemctl status --state=loaded 'k3s*' kubelet`), and look for disk errors in "
                    + "`sudo dmesg`")
        }
        if let found = dataPath.forwardingFault { return found }
        if freshness.isOutdated, !state.mutations.contains(.ignoresStaleView) {
            return Diagnosis(
                .staleView,
                "this node cannot reach the API server while other nodes can, so lbd prefers those: check the "
                    + "connection and lbd's kubeconfig")
        }
        guard state.cluster.nodes[ownName]?.isUnreachable == true else { return nil }
        return Diagnosis(
            .kubelet,
            "this node's kubelet does not report to the API server, so kube-proxy's rules may be out of date and lbd "
                + "prefers other nodes: check that the kubelet or k3s runs, and that its certificates have not expired")
    }

    /// Records that kube-proxy's rules are stale if it is down while `object`, which `state` does not have yet, needs a
    /// new rule for an address that this node owns. Returns whether it did.
    package mutating func recordIfKubeProxyMissesRule(
        for object: Object, _ state: ObservedState, isOwned: (IPAddress) -> Bool
    ) -> Bool {
        guard dataPath.isHealthy == false, !dataPath.lacksRules, state.lifecycle.isCurrent else { return false }
        let (key, isNew): (ObjectKey, Bool)
        switch object {
        case .service(let service):
            (key, isNew) = (service.metadata.key, service.ports != state.cluster.services[service.metadata.key]?.ports)
        case .endpointSlice(let slice):
            let known = Set(state.cluster.slices.endpoints(of: slice.serviceKey).filter(\.isServing).map(\.address))
            (key, isNew) = (slice.serviceKey, slice.endpoints.contains { $0.isServing && !known.contains($0.address) })
        default: return false
        }
        dataPath.lacksRules = isNew && state.cluster.services[key]?.ingressAddresses.contains(where: isOwned) == true
        return dataPath.lacksRules
    }
}
