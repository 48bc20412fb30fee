import KubeWatch

/// A Lease that nobody holds. The Balancer only reads and writes its text, which a feature shares between the nodes.
struct FeatureLease {
    private let key: ObjectKey
    private let part: ViewPart
    /// As the watch last showed it.
    private(set) var lease: Lease?

    /// Changes are reported as `part`.
    init(_ name: String, as part: ViewPart, _ settings: Settings) {
        key = ObjectKey(namespace: settings.leaseNamespace, name: name)
        self.part = part
    }

    /// Notes the Lease at `key`; nil if it was deleted.
    mutating func observe(_ new: Lease?, at key: ObjectKey, in turn: inout Turn) {
        guard key == self.key, new != lease else { return }
        lease = new
        turn.changes.insert(part)
    }

    /// Writes `text`. That fails if another node has written meanwhile; the watch shows the result either way.
    func write(_ text: String, through outbox: inout Outbox, in turn: inout Turn) {
        var new = lease ?? Lease(metadata: ObjectMeta(key: key), durationSeconds: 1)
        new.addresses = text
        outbox.send(lease == nil ? .createLease(new) : .updateLease(new, acquiring: false), for: .feature, in: &turn)
    }
}
