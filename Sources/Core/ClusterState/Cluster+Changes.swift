import KubeWatch
import Wire

extension Cluster {
    /// Applies a change from a watch, and marks what it affects. Services go through `storeServiceUnlessOlder` and
    /// `removeService` instead, since the other parts need their old versions.
    package mutating func cacheWatchChange(_ change: Change, in turn: inout Turn) {
        switch change {
        case .upserted(let object): storeAndMarkAffected(object, in: &turn)
        case .deleted(let kind, let key): removeAndMarkAffected(kind, key, in: &turn)
        case .synced(let kind): markSynced(kind)
        case .interrupted(let kind, _): markWatchInterrupted(kind)
        case .forbidden(let kind, _): markForbidden(kind)
        }
        if change.kind == .endpointSlice, change.isRefusal { areEndpointsRefused = true }
        if change.kind.isRoute { turn.changes.insert(.routes) }
        if change.kind == .service || change.kind == .endpointSlice { turn.changes.insert(.endpoints) }
    }

    private mutating func storeAndMarkAffected(_ object: Object, in turn: inout Turn) {
        switch object {
        case .endpointSlice(let slice):
            for key in storeEndpointSlice(slice) { markAddressesToReconcile(ofService: key, in: &turn) }
        case .node(let node):
            let old = nodes[node.metadata.key.name]
            // L2Advertisements may choose nodes by their labels.
            if old?.labels != node.labels { turn.markAllAddressesForReconcile() }
            if old?.isNotReady != node.isNotReady || old?.isUnschedulable != node.isUnschedulable {
                turn.changes.insert(.nodes)
            }
            if storeNodeReportingChange(node) || old?.taints != node.taints || old?.isUnreachable != node.isUnreachable
            {
                turn.markEligibleNodesStale()
                turn.changes.insert(.nodes)
            }
        case .route(let route): routes.update(route)
        case .gateway(let gateway): routes.update(gateway)
        case .namespace(let namespace): storeNamespaceLabels(namespace)
        case .service, .lease, .pod, .secret, .announcement, .configMap, .resource: break
        }
    }

    private mutating func removeAndMarkAffected(_ kind: Kind, _ key: ObjectKey, in turn: inout Turn) {
        switch kind {
        case .endpointSlice:
            if let service = removeSlice(key) { markAddressesToReconcile(ofService: service, in: &turn) }
        case .node:
            if removeNode(key.name) { turn.markEligibleNodesStale() }
            turn.changes.insert(.nodes)
        case .ingress, .httpRoute, .gateway, .ingressRoute: routes.remove(kind, key)
        case .namespace: removeNamespace(key.name)
        case .service, .lease, .configMap, .pod, .secret, .serviceL2Status, .serviceBGPStatus, .ipAddressPool,
            .l2Advertisement, .bgpAdvertisement, .bgpPeer, .bfdProfile, .community:
            break
        }
    }

    /// Marks the addresses of the Service `key` to be reconciled.
    func markAddressesToReconcile(ofService key: ObjectKey, in turn: inout Turn) {
        if let service = services[key] { turn.markAddressesToReconcile(service.ingressAddresses) }
    }

    /// Records whether the API server accepts writes to this node's Lease.
    package mutating func recordWhetherNodeLeaseRefused(_ sent: Outbox.InFlightWrite, _ outcome: Outcome) {
        switch outcome {
        case .done: isNodeLeaseRefused = false
        case .forbidden, .rejected: isNodeLeaseRefused = true
        default: if sent.isRefusedLeaseCreation(outcome) { isNodeLeaseRefused = true }
        }
    }
}

extension Outbox.InFlightWrite {
    /// Whether this write was to create a Lease, and `outcome` says that it cannot be created.
    package func isRefusedLeaseCreation(_ outcome: Outcome) -> Bool {
        switch (outcome, write) {
        case (.forbidden, .createLease), (.notFound, .createLease), (.rejected, .createLease): true
        default: false
        }
    }
}

extension Change {
    /// Whether it shows that a watch works.
    package var isFromLiveWatch: Bool {
        switch self {
        case .upserted, .deleted, .synced: true
        case .interrupted, .forbidden: false
        }
    }
}
