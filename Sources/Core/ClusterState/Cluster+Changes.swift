import KubeWatch
import Wire

extension Cluster {
    /// Applies a change from a watch, and marks what it affects. Services have `update` and `removeService` instead,
    /// since the other parts need their old versions.
    package mutating func apply(_ change: Change, in turn: inout Turn) {
        switch change {
        case .upserted(let object): store(object, in: &turn)
        case .deleted(let kind, let key): remove(kind, key, in: &turn)
        case .synced(let kind): markSynced(kind)
        case .interrupted(let kind, _): markWatchInterrupted(kind)
        case .forbidden(let kind, _): markForbidden(kind)
        }
        if change.kind == .endpointSlice, change.isRefusal { areEndpointsRefused = true }
        if change.kind.isRoute { turn.changes.insert(.routes) }
        if change.kind == .service || change.kind == .endpointSlice { turn.changes.insert(.endpoints) }
    }

    private mutating func store(_ object: Object, in turn: inout Turn) {
        switch object {
        case .endpointSlice(let slice): for key in update(slice) { markAddresses(of: key, in: &turn) }
        case .node(let node):
            let old = nodes[node.metadata.key.name]
            // L2Advertisements may choose nodes by their labels.
            if old?.labels != node.labels { turn.markAllAddresses() }
            if update(node) || old?.taints != node.taints || old?.isUnreachable != node.isUnreachable {
                turn.markNodes()
                turn.changes.insert(.nodes)
            }
        case .route(let route): routes.update(route)
        case .gateway(let gateway): routes.update(gateway)
        case .namespace(let namespace): update(namespace)
        case .service, .lease, .pod, .secret, .announcement, .configMap, .resource: break
        }
    }

    private mutating func remove(_ kind: Kind, _ key: ObjectKey, in turn: inout Turn) {
        switch kind {
        case .endpointSlice: if let service = removeSlice(key) { markAddresses(of: service, in: &turn) }
        case .node:
            if removeNode(key.name) { turn.markNodes() }
            turn.changes.insert(.nodes)
        case .ingress, .httpRoute, .gateway, .ingressRoute: routes.remove(kind, key)
        case .namespace: removeNamespace(key.name)
        case .service, .lease, .configMap, .pod, .secret, .serviceL2Status, .serviceBGPStatus, .ipAddressPool,
            .l2Advertisement, .bgpAdvertisement, .bgpPeer, .bfdProfile, .community:
            break
        }
    }

    /// Marks the addresses of the Service `key` to be reconciled.
    func markAddresses(of key: ObjectKey, in turn: inout Turn) {
        if let service = services[key] { turn.markAddresses(service.ingressAddresses) }
    }

    /// Records whether the API server accepts writes to this node's Lease.
    package mutating func recordNodeLeaseWrite(_ sent: Outbox.InFlightWrite, _ outcome: Outcome) {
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
