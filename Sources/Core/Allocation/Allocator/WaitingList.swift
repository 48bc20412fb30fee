import KubeWatch
import Wire

/// The Services that got no address, grouped by what would help them, so that one freed address does not wake all.
struct WaitingList {
    /// What its members wait for.
    enum Group: Hashable, Comparable {
        /// These specific addresses, and any of these other families.
        case addresses([IPAddress], beside: [AddressFamily])
        /// Any address of each of these families, of one pool or (empty) of those with auto-assign, free or shared
        /// under a key. The `closed` pools, ascending, are for other Services.
        case pool(String, [AddressFamily], sharingKey: String, closed: [String])

        init(_ request: Request) {
            if request.addresses.isEmpty {
                self = .pool(
                    request.pool ?? "", request.families, sharingKey: request.sharing.key,
                    closed: request.closedPools.union(request.undecidedPools).sorted())
            } else {
                let others = request.families.filter { family in !request.addresses.contains { $0.family == family } }
                self = .addresses(request.addresses, beside: others)
            }
        }

        /// Whether all members would get the same result. Those that share differ by their ports, and those of two
        /// families by what they have already.
        var isUniform: Bool {
            if case .pool(_, let families, sharingKey: "", _) = self { families.count == 1 } else { false }
        }

        /// Whether the members may be able to use the address `freed`, of `pool`.
        fileprivate func isWaiting(for freed: IPAddress, of pool: Pool) -> Bool {
            switch self {
            case .addresses(let addresses, beside: let others):
                addresses.contains(freed) || others.contains(freed.family)
            case .pool(let name, let families, _, let closed):
                families.contains(freed.family) && (name.isEmpty || pool.matchesName(name))
                    && !closed.contains(pool.name)
            }
        }

        private static func commaSeparated(_ parts: [String]) -> String { parts.joined(separator: ",") }

        /// Groups that ask for certain addresses come first.
        private var order: (Int, String, String, String, String) {
            switch self {
            case .addresses(let addresses, beside: let others):
                (
                    0, Self.commaSeparated(addresses.map(\.description)), Self.commaSeparated(others.map(\.rawValue)),
                    "", ""
                )
            case .pool(let name, let families, let sharingKey, let closed):
                (1, name, Self.commaSeparated(families.map(\.rawValue)), sharingKey, Self.commaSeparated(closed))
            }
        }

        static func < (left: Group, right: Group) -> Bool { left.order < right.order }
    }

    private var queues: [Group: KeyQueue] = [:]
    private var groups: [ObjectKey: Group] = [:]
    private var groupsToRetry: Set<Group> = []
    /// The Service that was last tried alone for its group. If it got no address after all, it keeps its place.
    private var lastTried: ObjectKey?

    var count: Int { groups.count }

    mutating func insert(_ key: ObjectKey, waitingFor group: Group) {
        guard groups[key] != group else { return }
        remove(key)
        groups[key] = group
        if key == lastTried {
            queues[group, default: KeyQueue()].prependIfAbsent(key)
        } else {
            queues[group, default: KeyQueue()].append(key)
        }
    }

    mutating func remove(_ key: ObjectKey) {
        guard let group = groups.removeValue(forKey: key) else { return }
        queues[group]?.remove(key)
        if queues[group]?.isEmpty == true { queues[group] = nil }
    }

    /// Marks for a retry the groups that may use `address`, which was released, wholly or by one of its sharers.
    mutating func wakeGroups(waitingFor address: IPAddress, of pool: Pool) {
        for group in queues.keys where group.isWaiting(for: address, of: pool) { groupsToRetry.insert(group) }
    }

    /// Marks for a retry the groups with this sharing key that request no specific address.
    mutating func wakeGroups(withSharingKey key: String) {
        for group in queues.keys {
            if case .pool(_, _, sharingKey: key, _) = group { groupsToRetry.insert(group) }
        }
    }

    /// Marks all groups for a retry.
    mutating func wakeAllGroups() { groupsToRetry.formUnion(queues.keys) }

    /// Removes and returns the Services to try next: of a uniform group the first, of any other all. Empty if no group
    /// is marked for a retry.
    mutating func popServicesToRetry() -> [ObjectKey] {
        while let group = groupsToRetry.min() {
            groupsToRetry.remove(group)
            let keys = group.isUniform ? queues[group]?.popFirst().map { [$0] } : queues[group]?.popAll()
            if queues[group]?.isEmpty == true { queues[group] = nil }
            guard let keys, !keys.isEmpty else { continue }
            for key in keys { groups[key] = nil }
            lastTried = group.isUniform ? keys.first : nil
            return keys
        }
        return []
    }

    /// Marks `group` for a retry after a member got an address, since the next one may get one too.
    mutating func markGroupForRetry(_ group: Group) {
        if queues[group] != nil { groupsToRetry.insert(group) }
    }
}

extension WaitingList {
    /// The broken invariants by which a Service would wait for ever. Always empty.
    var violations: [String] {
        var violations: [String] = []
        if queues.values.reduce(0, { $0 + $1.count }) != groups.count {
            violations.append("\(groups.count) Services wait, and not as many are in the queues")
        }
        if !queues.values.allSatisfy(\.isComplete) {
            violations.append("a Service that waits has no place in its queue")
        }
        return violations
    }
}
