import KubeWatch

/// The Lease `lbd-names`, which nobody holds. The Balancer only reads and writes its text for the feature `MDNS`.
struct NamesLease {
    private let key: ObjectKey
    /// As the watch last showed it.
    private(set) var lease: Lease?

    init(_ settings: Settings) {
        key = ObjectKey(namespace: settings.leaseNamespace, name: "lbd-names")
    }

    /// Notes the Lease at `key`; nil if it was deleted.
    mutating func observe(_ new: Lease?, at key: ObjectKey, in turn: inout Turn) {
        guard key == self.key, new != lease else { return }
        lease = new
        turn.changes.insert(.namesLease)
    }

    /// Writes `text`. That fails if another node has written meanwhile; the watch shows the result either way.
    func write(_ text: String, through outbox: inout Outbox, in turn: inout Turn) {
        var new = lease ?? Lease(metadata: ObjectMeta(key: key), durationSeconds: 1)
        new.addresses = text
        outbox.send(lease == nil ? .createLease(new) : .updateLease(new, acquiring: false), for: .names, in: &turn)
    }
}
