import KubeWatch

/// lbd's Leases that are not the Balancer's own. Nobody holds them: features share their text between the nodes.
package struct FeatureLeases: Sendable {
    let namespace: String
    /// As the watch last showed them.
    package private(set) var byName: [String: Lease] = [:]

    /// Stores the Lease at `key`, if it is a feature's. `new` is nil if it was deleted.
    mutating func updateCachedLease(_ new: Lease?, at key: ObjectKey, in turn: inout Turn) {
        guard key.namespace == namespace, key.name.hasPrefix("lbd-"), !key.name.hasPrefix(Lease.nodePrefix),
            key.name != Lease.leaderName, key.name != Lease.historyName, new != byName[key.name]
        else { return }
        byName[key.name] = new
        turn.changes.insert(.lease(key.name))
    }

    /// The write that puts `text` into the Lease `name`.
    func makeWriteRequest(storing text: String, in name: String) -> Write {
        let key = ObjectKey(namespace: namespace, name: name)
        var new = byName[name] ?? Lease(metadata: ObjectMeta(key: key), durationSeconds: 1)
        new.addresses = text
        return byName[name] == nil ? .createLease(new) : .updateLease(new, acquiring: false)
    }
}
