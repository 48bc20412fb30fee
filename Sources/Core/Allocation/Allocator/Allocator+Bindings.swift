import ClusterState
import KubeWatch
import Wire

/// How Services get former addresses back: see `Bindings`. Every daemon remembers what it sees; the leader stores it
/// for later daemons.
extension Allocator {
    /// Remembers the addresses that a Service had in its version `old` and has no longer in `new`. Either is nil if the
    /// Service did not exist.
    mutating func noteLosses(from old: Service?, to new: Service?, at now: Instant) {
        forwardedPorts.noteReleases(from: old, to: new, at: now)
        guard old?.ingress != new?.ingress else { return }
        let held = new?.ingressAddresses ?? []
        var hasChanged = false
        if let new {
            for address in held where book.restore(address, to: new.metadata.key) { hasChanged = true }
        }
        // A Service of another class belongs to another controller. One that is no load balancer any more has no class
        // either, and counts.
        if let old, settings.serves(old) || !old.isLoadBalancer {
            for address in standing(of: old).holdings.current where !held.contains(address) {
                book.remember(address, of: old.metadata.key)
                hasChanged = true
            }
        }
        if hasChanged { bindingsLease.note(at: now) }
    }

    /// Remembers the addresses that Services had by this node's saved state, `remembered`, and lost while no daemon
    /// ran.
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

    /// Takes over the bindings that are stored in their `lease`.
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

    /// Ages the bindings, and has the leader store them.
    mutating func keepBindings(through outbox: inout Outbox, in turn: inout Turn) {
        if bindingsLease.takeAgeing(at: turn.now), !book.bindings.all.isEmpty {
            book.age(by: BindingsLease.ageingHours)
            bindingsLease.note(at: turn.now)
        }
        guard isLeader, bindingsLease.isDue(at: turn.now) else { return }
        bindingsLease.write(book.bindings.text, through: &outbox, in: &turn)
    }
}
