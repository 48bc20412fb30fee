import KubeWatch
import Wire

/// How this node goes on when the API server refuses a part of what lbd needs, as after a namespace or a Role was
/// deleted. If it refuses the Services, their endpoints or the Nodes, see `OfflineStart`.
extension Instance {
    /// Whether the lists are complete enough to take part. The mirror replaces the ConfigMap, and the gossip the
    /// Leases, once the refusal has lasted: a server that has just started refuses for a moment.
    func knowsEnough(at now: Instant) -> Bool {
        let hasMirror = !allocator.pools.pools.isEmpty && !mutations.contains(.needsConfigMap)
        return Cluster.neededKinds.allSatisfy { kind in
            cluster.isListed(kind) || hasMirror && !Cluster.essentialKinds.contains(kind) && api.refuses(kind, at: now)
        }
    }

    /// Begins to write this node's Lease and to compete for the leader's, as soon as they can be read.
    mutating func beginLeases(in turn: inout Turn) {
        guard cluster.isListed(.lease) else {
            nodes.lacksLease = true
            return
        }
        allocator.leadership.begin(in: &turn)
        nodes.membership.begin(in: &turn)
    }

    /// Notes how a write to this node's Lease has ended. A node that cannot have a Lease takes part without one.
    mutating func noteOwnLease(_ sent: Outbox.Sent, _ outcome: Outcome, in turn: inout Turn) {
        switch (outcome, sent.write) {
        case (.done, _):
            cluster.areLeasesRefused = false
        case (.forbidden, .createLease), (.notFound, .createLease), (.rejected, .createLease):
            cluster.areLeasesRefused = true
            nodes.lacksLease = true
            turn.markNodes()
        case (.forbidden, _), (.rejected, _):
            cluster.areLeasesRefused = true
        default:
            break
        }
    }
}
