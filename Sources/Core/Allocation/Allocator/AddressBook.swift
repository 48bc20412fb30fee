import KubeWatch
import Wire

/// Which Service has which address, rebuilt from the Services' status alone. An address that was chosen for a Service
/// is reserved until the result of the status write is known. The cost of a change does not depend on the number of
/// Services; only new pools and networks need a full pass.
struct AddressBook {
    /// What one Service has.
    struct Entry: Hashable {
        /// The addresses in its status, ascending.
        var held: [IPAddress]
        /// The addresses chosen for it, from when the status write is sent until its result is known.
        var reserved: [IPAddress] = []
        /// Its settings for sharing an address.
        var sharing: Sharing
        /// The version in which the Service was first seen with these addresses and sharing settings.
        var since: ObjectMeta.Version
        /// When it last changed its sharing settings while it kept its addresses.
        var sharingChangedAt: Instant?
        /// The finalizers that its deletion waits for; empty unless it is being deleted.
        var finalizers: [String] = []
    }

    /// How long Services keep a common address that they may no longer share: the upgrade of a chart changes one
    /// Service after the other.
    private static let sharingGrace = Duration.seconds(10)

    private(set) var entries: [ObjectKey: Entry] = [:]
    /// Each list is ascending. It nearly always has one element, for which a set takes twice the memory.
    private var assigneesByAddress: [IPAddress: [ObjectKey]] = [:]
    private var vacated: [IPAddress] = []
    /// The assigned addresses of each sharing key, with the number of assignees that have the key.
    private var shared: [String: [IPAddress: Int]] = [:]
    private(set) var pools = Pools()
    /// The pools in the order in which they are tried for a Service that requests none: first those with
    /// `serviceAllocation`.
    private(set) var poolOrder: [Int] = []
    /// The addresses that are never assigned, though they are in a pool.
    private(set) var reservedAddresses = ReservedAddresses()
    /// The networks that the nodes are in.
    private(set) var subnets = Subnets()
    /// Which Service had which address before.
    private(set) var history = AddressHistory()
    /// How many addresses of each pool are assigned.
    private(set) var usedCounts: [FamilyCounts] = []
    /// How many addresses each pool can assign.
    private(set) var capacities: [UInt128] = []
    /// For each pool the ranges that can be assigned, in their order. Of a layer2 pool these are the parts that are in
    /// a node's network.
    private var assignableRanges: [[AddressRange]] = []
    /// For each of these ranges, the address below which none is free.
    private var cursors: [[UInt128]] = []

    /// All assigned addresses, in no order.
    var addresses: some Sequence<IPAddress> { assigneesByAddress.keys }

    /// The Services that have `address`, in their status or reserved, ascending.
    func assignees(of address: IPAddress) -> [ObjectKey] { assigneesByAddress[address] ?? [] }

    /// Records the addresses of the Service `key` in `version`. Returns those that it released or shares differently.
    mutating func recordServiceAddresses(
        _ key: ObjectKey, held: [IPAddress], sharing: Sharing, version: ObjectMeta.Version?, finalizers: [String],
        at now: Instant
    ) -> [IPAddress] {
        entries[key]?.finalizers = finalizers
        let old = entries[key]
        guard (old?.held ?? []) != held || (old.map { $0.sharing != sharing } ?? false) else { return [] }
        var new = Entry(held: held, reserved: old?.reserved ?? [], sharing: sharing, since: version ?? .last)
        new.finalizers = finalizers
        if held.isEmpty { new.since = .last }
        if !held.isEmpty, old?.held == held { new.sharingChangedAt = now }
        return replaceEntry(old, by: new, of: key)
    }

    /// Reserves `addresses` for the Service `key`, in place of an earlier reservation. Returns what that frees.
    mutating func reserve(_ addresses: [IPAddress], for key: ObjectKey, sharing: Sharing) -> [IPAddress] {
        let old = entries[key]
        var new = old ?? Entry(held: [], sharing: sharing, since: .last)
        new.reserved = addresses
        return replaceEntry(old, by: new, of: key)
    }

    /// Ends the reservation of the Service `key`, if it has one. Returns the addresses that this frees.
    mutating func endReservation(of key: ObjectKey) -> [IPAddress] {
        guard let old = entries[key], !old.reserved.isEmpty else { return [] }
        var new = old
        new.reserved = []
        return replaceEntry(old, by: new, of: key)
    }

    /// Removes the Service `key`. Returns the addresses that it had.
    mutating func removeService(_ key: ObjectKey) -> [IPAddress] {
        guard let old = entries[key] else { return [] }
        return replaceEntry(old, by: Entry(held: [], sharing: old.sharing, since: .last), of: key)
    }

    private mutating func replaceEntry(_ old: Entry?, by new: Entry, of key: ObjectKey) -> [IPAddress] {
        let before = old.map(Self.heldAndReservedAddresses) ?? []
        let after = Self.heldAndReservedAddresses(of: new)
        for address in before { removeAssignee(from: address, service: key, withSharingKey: old?.sharing.key ?? "") }
        for address in after { addAssignee(to: address, service: key, withSharingKey: new.sharing.key) }
        entries[key] = after.isEmpty ? nil : new
        return old?.sharing == new.sharing ? before.filter { !after.contains($0) } : before
    }

    /// Removes and returns the addresses that have lost their last assignee since the last call, if only for a change
    /// of sharing settings. No other host can have taken them yet.
    mutating func drainNewlyUnassignedAddresses() -> [IPAddress] {
        defer { vacated = [] }
        return vacated
    }

    private static func heldAndReservedAddresses(of entry: Entry) -> [IPAddress] {
        entry.reserved.isEmpty ? entry.held : entry.held + entry.reserved.filter { !entry.held.contains($0) }
    }

    private mutating func addAssignee(to address: IPAddress, service key: ObjectKey, withSharingKey sharingKey: String)
    {
        if assigneesByAddress[address] == nil, let pool = assignablePoolIndex(of: address) {
            usedCounts[pool][address.family] += 1
        }
        let others = assignees(of: address)
        assigneesByAddress[address] =
            others.isEmpty ? [key] : others.filter { $0 < key } + [key] + others.filter { $0 > key }
        if !sharingKey.isEmpty { shared[sharingKey, default: [:]][address, default: 0] += 1 }
    }

    private mutating func removeAssignee(
        from address: IPAddress, service key: ObjectKey, withSharingKey sharingKey: String
    ) {
        if !sharingKey.isEmpty, let count = shared[sharingKey]?[address] {
            shared[sharingKey]?[address] = count > 1 ? count - 1 : nil
            if shared[sharingKey]?.isEmpty == true { shared[sharingKey] = nil }
        }
        assigneesByAddress[address]?.removeAll { $0 == key }
        guard assigneesByAddress[address]?.isEmpty == true else { return }
        assigneesByAddress[address] = nil
        vacated.append(address)
        guard let pool = assignablePoolIndex(of: address) else { return }
        usedCounts[pool][address.family] -= 1
        rewindSearchCursor(to: address)
    }

    /// The pool that may assign `address`; nil if the address is in a former network.
    private func assignablePoolIndex(of address: IPAddress) -> Int? {
        pools.poolIndex(containing: address).flatMap { pools.pools[$0].canAssign(address) ? $0 : nil }
    }

    /// Replaces the pools, and recomputes their order, ranges and counts.
    mutating func setPools(_ pools: Pools) {
        self.pools = pools
        usedCounts = Array(repeating: FamilyCounts(), count: pools.pools.count)
        capacities = pools.pools.map(\.capacity)
        let places = pools.pools.enumerated().map { ($1.allocation == nil ? 1 : 0, $1.allocation?.order ?? 0, $0) }
        poolOrder = places.sorted(by: <).map(\.2)
        rebuildAssignableRanges()
        for address in assigneesByAddress.keys {
            if let pool = assignablePoolIndex(of: address) { usedCounts[pool][address.family] += 1 }
        }
    }

    /// Replaces the networks that the nodes are in. Returns whether that changes the assignable ranges.
    mutating func setNodeSubnets(_ subnets: Subnets) -> Bool {
        guard subnets != self.subnets else { return false }
        self.subnets = subnets
        let before = assignableRanges
        rebuildAssignableRanges()
        return assignableRanges != before
    }

    /// Recomputes the assignable ranges, and resets their search cursors.
    private mutating func rebuildAssignableRanges() {
        assignableRanges = pools.pools.map { pool in
            pool.announcementProtocol == .bgp ? pool.ranges : pool.ranges.flatMap(subnets.announceableParts)
        }
        cursors = assignableRanges.map { $0.map(\.first.rawValue) }
    }

    /// Whether a node can announce addresses of `family` of the pool at `index`.
    func hasAssignableRange(inPoolAt index: Int, of family: AddressFamily) -> Bool {
        assignableRanges[index].contains { $0.family == family }
    }

    /// Replaces the addresses that are never assigned. A Service that has one of them keeps its entry. Returns those
    /// that may be assigned again, ascending.
    mutating func setReservedAddresses(_ reserved: ReservedAddresses) -> [IPAddress] {
        let freed = self.reservedAddresses.byAddress.keys.filter { reserved[$0] == nil }.sorted()
        self.reservedAddresses = reserved
        for address in freed where assigneesByAddress[address] == nil { rewindSearchCursor(to: address) }
        return freed
    }

    private mutating func rewindSearchCursor(to address: IPAddress) {
        guard let pool = assignablePoolIndex(of: address) else { return }
        for (index, range) in assignableRanges[pool].enumerated() where range.contains(address) {
            cursors[pool][index] = min(cursors[pool][index], address.rawValue)
        }
    }

    /// The first free address of `family` in the pool at `index` that is not in the history and that `suits`; nil if
    /// there is none. The search ends as soon as `suits` returns nil.
    mutating func firstFreeAddressNotInHistory(
        inPoolAt index: Int, of family: AddressFamily, where suits: (IPAddress) -> Bool?
    ) -> IPAddress? {
        let pool = pools.pools[index]
        for (rangeIndex, range) in assignableRanges[index].enumerated() where range.family == family {
            var candidate = cursors[index][rangeIndex]
            var isFirst = true
            while candidate <= range.last.rawValue {
                let address = IPAddress(family, rawValue: candidate)
                if isFree(address), pool.contains(address), !history.contains(address) {
                    if isFirst { cursors[index][rangeIndex] = candidate }
                    isFirst = false
                    guard let isRight = suits(address) else { return nil }
                    if isRight { return address }
                }
                guard candidate < .max else { break }
                candidate += 1
            }
            if isFirst { cursors[index][rangeIndex] = candidate }
        }
        return nil
    }

    private func isFree(_ address: IPAddress) -> Bool {
        assigneesByAddress[address] == nil && reservedAddresses[address] == nil
    }

    /// The free addresses of `family` in the pool at `index` that are in the history, the longest unused first.
    func freeAddressesInHistory(inPoolAt index: Int, of family: AddressFamily) -> [IPAddress] {
        history.longestUnused.filter { $0.family == family && isFreeAndAssignable($0, fromPoolAt: index) }
    }

    private func isFreeAndAssignable(_ address: IPAddress, fromPoolAt index: Int) -> Bool {
        isFree(address) && pools.pools[index].canAssign(address)
            && assignableRanges[index].contains { $0.contains(address) }
    }

    /// The addresses that will be assigned next, at most `limit`. The pools and families take turns, so that none waits
    /// for the thousands of another. Other hosts may use some of them.
    mutating func nextFreeAddressesToProbe(limit: Int) -> [IPAddress] {
        // Grouped by pool once: a cluster may have thousands of history entries and hundreds of pools.
        let remembered = Dictionary(grouping: history.longestUnused) { pools.poolIndex(containing: $0) }
        var groups: [[IPAddress]] = []
        for index in pools.pools.indices where pools.pools[index].isProbed {
            for family in [AddressFamily.ipv4, .ipv6] {
                var group: [IPAddress] = []
                _ = firstFreeAddressNotInHistory(inPoolAt: index, of: family) { address in
                    guard group.count < limit else { return nil }
                    group.append(address)
                    return false
                }
                let former = (remembered[index] ?? []).filter {
                    $0.family == family && isFreeAndAssignable($0, fromPoolAt: index)
                }
                groups += [group, former].filter { !$0.isEmpty }
            }
        }
        var found: [IPAddress] = []
        for place in 0..<(groups.map(\.count).max() ?? 0) {
            for group in groups where place < group.count { found.append(group[place]) }
            if found.count >= limit { break }
        }
        return Array(found.prefix(limit))
    }

    // MARK: Address history

    /// Records that the Service `key` has lost `address`.
    mutating func addToHistory(_ address: IPAddress, of key: ObjectKey) {
        history.recordRelease(of: address, by: key)
        makeExpiredAddressesSearchable()
    }

    /// Removes the history entry of the Service `key`, which has `address` again. Returns whether there was one.
    mutating func removeFromHistory(_ address: IPAddress, of key: ObjectKey) -> Bool {
        history.removeEntry(for: address, of: key)
    }

    /// Merges another daemon's history, except for the addresses that their Services have again.
    mutating func mergeHistory(_ others: [AddressHistory.Entry]) {
        history.merge(others.filter { assigneesByAddress[$0.address]?.contains($0.service) != true })
    }

    /// Ages the history by `hours`, and drops the expired entries.
    mutating func ageHistory(byHours hours: Int) {
        history.ageAndExpireEntries(byHours: hours)
        makeExpiredAddressesSearchable()
    }

    /// Removes all history entries.
    mutating func clearHistory() {
        history = AddressHistory()
        rebuildAssignableRanges()
    }

    /// Lets the search for a free address find those whose last history entry was dropped.
    private mutating func makeExpiredAddressesSearchable() {
        for address in history.forgotten { rewindSearchCursor(to: address) }
        history.forgotten = []
    }

    // MARK: Conflicts

    /// The first Service by name, apart from `key`, that has `address` and is incompatible with `sharing`.
    func conflictingService(for key: ObjectKey, at address: IPAddress, sharing: Sharing) -> ObjectKey? {
        guard let others = assigneesByAddress[address], others.count > 1 || !others.contains(key) else { return nil }
        return others.filter { other in
            other != key && entries[other].map { !$0.sharing.isCompatible(with: sharing) } ?? false
        }.min()
    }

    /// Like `conflictingService`, with the reason for the conflict and what would help.
    func conflictingAssignee(of address: IPAddress, besides key: ObjectKey, sharing: Sharing) -> Assignee? {
        guard let other = conflictingService(for: key, at: address, sharing: sharing), let entry = entries[other],
            let conflict = sharing.conflict(with: entry.sharing)
        else { return nil }
        return Assignee(service: other, conflict: conflict, finalizers: entry.finalizers)
    }

    /// The Service that had `address` first, if `key` has it too and the two may not share it; nil if `key` may keep
    /// it.
    func earlierConflictingService(for key: ObjectKey, at address: IPAddress) -> ObjectKey? {
        guard let mine = entries[key], let others = assigneesByAddress[address], others.count > 1 else { return nil }
        return others.filter { other in
            guard other != key, let theirs = entries[other], theirs.held.contains(address),
                !theirs.sharing.isCompatible(with: mine.sharing)
            else { return false }
            return (theirs.since, other) < (mine.since, key)
        }.min()
    }

    /// Until when the Services `key` and `other` may keep a common address that they may not share: one of them has
    /// just changed its sharing settings, and the other may do so next. nil if that time is over.
    func sharingGraceEnd(of key: ObjectKey, and other: ObjectKey, at now: Instant) -> Instant? {
        let changedAt = [key, other].compactMap { entries[$0]?.sharingChangedAt }.max()
        return changedAt.map { $0.advanced(by: Self.sharingGrace) }.flatMap { $0 > now ? $0 : nil }
    }

    /// The addresses of the Services with this sharing key, in no order.
    func addresses(withSharingKey sharingKey: String) -> [IPAddress] { shared[sharingKey].map { Array($0.keys) } ?? [] }

    /// The addresses that `key` could share with the settings `sharing`, in no order.
    func sharableAddresses(for key: ObjectKey, sharing: Sharing) -> [IPAddress] {
        addresses(withSharingKey: sharing.key).filter { conflictingService(for: key, at: $0, sharing: sharing) == nil }
    }
}

extension AddressBook {
    /// Where the incrementally updated state differs from a full recount. Always empty.
    var violations: [String] {
        var fresh = AddressBook()
        fresh.subnets = subnets
        fresh.reservedAddresses = reservedAddresses
        fresh.setPools(pools)
        for (key, entry) in entries {
            for address in Self.heldAndReservedAddresses(of: entry) {
                fresh.addAssignee(to: address, service: key, withSharingKey: entry.sharing.key)
            }
        }
        var violations: [String] = []
        if assigneesByAddress != fresh.assigneesByAddress {
            violations.append("the occupants of an address are not those that have it")
        }
        if shared != fresh.shared { violations.append("the addresses of a sharing key are not those of its Services") }
        if usedCounts != fresh.usedCounts {
            violations.append("\(usedCounts) addresses count as used, not \(fresh.usedCounts)")
        }
        for (pool, ranges) in assignableRanges.enumerated() {
            for (range, cursor) in zip(ranges, cursors[pool]) {
                let first = (range.first.rawValue..<cursor).first { value in
                    let address = IPAddress(range.family, rawValue: value)
                    return isFree(address) && pools.pools[pool].contains(address) && !history.contains(address)
                }
                if let first {
                    violations.append("\(IPAddress(range.family, rawValue: first)) is free and never found")
                }
            }
        }
        return violations
    }
}
