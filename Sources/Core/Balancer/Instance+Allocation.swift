import KubeWatch

/// What the Allocator hears, and when it acts.
extension Instance {
    mutating func update(_ told: Service, in turn: inout Turn) {
        let key = told.metadata.key
        let old = cluster.services[key]
        var service = told.keepingOrigin(of: old)
        if !announcer.saved.leases.holders.isEmpty { service = restoringLease(of: service) }
        let external = cluster.externalIPs
        guard cluster.update(service) else { return }
        turn.changes.insert(.services)
        if cluster.externalIPs != external { noteObstacles(in: &turn) }
        if service.annotations != told.annotations { allocator.noteLostOrigin(of: key, at: turn.now) }
        followLeases(from: old, to: service, in: &turn)
        // The cached copy shares its storage with other Services.
        allocator.changed(cluster.services[key] ?? service, from: old, in: &turn)
        let isWaiting = service.ingress.isEmpty && (settings.serves(service) || settings.mayTakeOver(service))
        announcer.unserved.note(key, isWaiting: isWaiting, at: turn.now)
        let wish = settings.serves(service) ? service.annotations[Service.shareAnnotation] : nil
        if announcer.shares.note(wish, of: key) { markAddresses(of: key, in: &turn) }
        if old?.ingress != service.ingress { api.resourceStatuses.look(at: key, now: turn.now) }
        if pools.blocker == key { considerPools(in: &turn) }
    }

    mutating func removeService(_ key: ObjectKey, in turn: inout Turn) {
        guard let old = cluster.removeService(key) else { return }
        turn.changes.insert(.services)
        if !old.externalIPs.isEmpty { noteObstacles(in: &turn) }
        allocator.removed(old, in: &turn)
        announcer.unserved.note(key, isWaiting: false, at: turn.now)
        if announcer.shares.note(nil, of: key) { turn.mark(old.ingressAddresses) }
        followLeases(from: old, to: nil, in: &turn)
        api.resourceStatuses.look(at: key, now: turn.now)
        if pools.blocker == key { considerPools(in: &turn) }
    }

    /// Gets or keeps the leader's Lease.
    mutating func lead(in turn: inout Turn) {
        if !knowledge.isLeaving { allocator.lead(isReady: knowledge.isCurrent, through: &api.outbox, in: &turn) }
    }

    /// Gives Services their addresses.
    mutating func allocate(in turn: inout Turn) {
        if !knowledge.isLeaving { allocator.act(for: cluster, through: &api.outbox, in: &turn) }
    }

    /// Has the leader create the Secret with the gossip's key, if it is missing.
    mutating func createSecret(in turn: inout Turn) {
        if !knowledge.isLeaving, allocator.leadership.holdsLease {
            api.gossipSecret.create(through: &api.outbox, in: &turn)
        }
    }
}
