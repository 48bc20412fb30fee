import ClusterState
import KubeWatch
import Wire

/// How Services get previous addresses back: see `AddressHistory`. Every daemon keeps a history; the leader stores it
/// for later daemons.
extension Allocator {
    /// Records the addresses and ports that a Service had in its version `old` and no longer has in `new`. Either is
    /// nil if the Service did not exist.
    mutating func noteLosses(from old: Service?, to new: Service?, at now: Instant) {
        forwardedPorts.noteReleases(from: old, to: new, at: now)
        guard old?.ingress != new?.ingress else { return }
        let held = new?.ingressAddresses ?? []
        var hasChanged = false
        if let new {
            for address in held where book.restore(address, to: new.metadata.key) { hasChanged = true }
        }
        // A Service of another class belongs to another controller. One that is no longer a load balancer has no class,
        // so its addresses are recorded.
        if let old, settings.serves(old) || !old.isLoadBalancer {
            for address in standing(of: old).holdings.current where !held.contains(address) {
                book.remember(address, of: old.metadata.key)
                hasChanged = true
            }
        }
        if hasChanged { bindingsLease.note(at: now) }
    }

    /// Records the addresses that Services lost while no daemon ran. `remembered` is from this node's saved state.
    mutating func noteEarlierLosses(from remembered: [IPAddress: [ObjectKey]], in cluster: Cluster, at now: Instant) {
        for (address, keys) in remembered.sorted(by: { $0.key < $1.key }) {
            for key in keys where !book.occupants(of: address).contains(key) {
                let holdings = cluster.services[key].map { standing(of: $0).holdings }
                guard !(holdings?.current.contains { $0.family == address.family } ?? false) else { continue }
                book.remember(address, of: key)
                bindingsLease.note(at: now)
            }
        }
    }

    /// Merges the history that is stored in `lease`, unless this node is the leader.
    mutating func recallBindings(from lease: Lease, at now: Instant) {
        guard let text = bindingsLease.observe(lease), !isLeader else { return }
        book.recall(Bindings.bindings(in: text))
        bindingsLease.note(at: now)
    }

    mutating func forgetBindings() {
        bindingsLease.vanished()
        book.forgetBindings()
        conflictDetection.isStale = true
    }

    /// Ages the history and, on the leader, writes it to its Lease, each when it is due.
    mutating func keepBindings(through outbox: inout Outbox, in turn: inout Turn) {
        if bindingsLease.takeAgeing(at: turn.now), !book.bindings.all.isEmpty {
            book.age(by: BindingsLease.ageingHours)
            bindingsLease.note(at: turn.now)
        }
        guard isLeader, bindingsLease.isDue(at: turn.now) else { return }
        bindingsLease.write(book.bindings.text, through: &outbox, in: &turn)
    }
}
