import KubeWatch
import Wire

/// Whether this node can deliver the traffic that it attracts: see `Defect`.
extension Instance {
    /// Judges kube-proxy, the view of the cluster and the defects, and tells the other nodes of a change.
    mutating func judgeFitness(in turn: inout Turn) {
        let before = (nodes.freshness.isCurrent, nodes.dataPath.diagnosis)
        let isWatching = knowledge.isCurrent && cluster.isLive(.service) && cluster.isLive(.endpointSlice)
        let live = nodes.live.byName
        nodes.freshness.judge(
            heardAt: isWatching ? nodes.membership.heardAt : nil,
            isOtherCurrent: { [name = settings.nodeName] in
                // A server that has just booted reaches its own API server long before its agents do.
                live.contains { $0.key != name && $0.value.view == .current && !$0.value.isReturning }
            },
            at: turn.now)
        let diagnosis = diagnosis
        if diagnosis != before.1 {
            nodes.dataPath.diagnosis = diagnosis
            let name = settings.nodeName
            if let diagnosis {
                turn.record(.warning, .cannotDeliver, diagnosis.problem, node: name)
            } else {
                turn.record(.notice, .deliversAgain, "this node can deliver traffic again", node: name)
            }
        }
        if nodes.judgeDataPath(in: &turn) || (nodes.freshness.isCurrent, diagnosis) != before {
            presenceChanged(in: &turn)
        }
    }

    /// Notes if kube-proxy is down and misses this `object`, which needs a new rule for an address of this node.
    mutating func noteMissedRule(for object: Object, in turn: inout Turn) {
        guard nodes.dataPath.isHealthy == false, !nodes.dataPath.lacksRules, knowledge.isCurrent else { return }
        let (key, isNew): (ObjectKey, Bool)
        switch object {
        case .service(let service):
            (key, isNew) = (service.metadata.key, service.ports != cluster.services[service.metadata.key]?.ports)
        case .endpointSlice(let slice):
            let known = Set(cluster.slices.endpoints(of: slice.serviceKey).filter(\.isServing).map(\.address))
            (key, isNew) = (slice.serviceKey, slice.endpoints.contains { $0.isServing && !known.contains($0.address) })
        default: return
        }
        let addresses = cluster.services[key]?.ingressAddresses ?? []
        guard isNew, addresses.contains(where: { ownership.registers[$0]?.owner == settings.nodeName }) else { return }
        nodes.dataPath.lacksRules = true
        presenceChanged(in: &turn)
    }

    /// Whether this node alone lacks the endpoints, so that kube-proxy may know newer ones.
    var isLockedOut: Bool { cluster.isRefused || nodes.freshness.isOutdated }

    private var diagnosis: Diagnosis? {
        if let found = nodes.dataPath.forwardingFault { return found }
        if nodes.freshness.isOutdated, !mutations.contains(.ignoresStaleView) {
            return Diagnosis(
                .staleView,
                "this node cannot reach the API server while other nodes can, so lbd prefers those: check the "
                    + "connection and lbd's kubeconfig")
        }
        guard cluster.nodes[settings.nodeName]?.isUnreachable == true else { return nil }
        return Diagnosis(
            .kubelet,
            "this node's kubelet does not report to the API server, so kube-proxy's rules may be out of date and lbd "
                + "prefers other nodes: check that the kubelet or k3s runs, and that its certificates have not expired")
    }
}

extension Change {
    /// Whether it shows that a watch works.
    var isNews: Bool {
        switch self {
        case .upserted, .deleted, .synced: true
        case .interrupted, .forbidden: false
        }
    }
}
