internal import Wire

/// The routes that the peer should know and those that it knows (Adj-RIB-Out, RFC 4271 section 3.2). Only the
/// difference is sent. A change that is undone before it was sent is not sent at all.
struct AdjRIBOut {
    /// What the peer should know; nil until that was set for the first time.
    private var wanted: [Prefix: Path]?
    /// What the peer knows: the routes that were sent in the current session.
    private(set) var sent: [Prefix: Path] = [:]
    /// The prefixes for which the two may differ.
    private var changed: Set<Prefix> = []
    /// The prefixes that are sent although the peer knows them.
    private var again: Set<Prefix> = []
    /// The families that the peer has asked for again.
    private var refreshed: Set<RouteFamily> = []
    /// The families whose End-of-RIB was not sent yet.
    private var unfinished: Set<RouteFamily> = []
    /// Whether all routes are withdrawn, whatever is wanted.
    private(set) var isWithdrawing = false

    /// How many routes the peer should know.
    var wantedCount: Int { wanted?.count ?? 0 }

    /// Whether there is anything to send.
    var isPending: Bool {
        (wanted != nil || isWithdrawing) && !(changed.isEmpty && refreshed.isEmpty && unfinished.isEmpty)
    }

    private func target(_ prefix: Prefix) -> Path? { isWithdrawing ? nil : wanted?[prefix] }

    /// Replaces all wanted routes.
    mutating func replace(with routes: [Prefix: Path]) {
        let new = Dictionary(routes.map { ($0.network, $1) }, uniquingKeysWith: { first, _ in first })
        for (prefix, path) in new where wanted?[prefix] != path { changed.insert(prefix) }
        for prefix in wanted?.keys ?? [:].keys where new[prefix] == nil { changed.insert(prefix) }
        wanted = new
    }

    /// Changes some of the wanted routes. Has no effect before `replace`.
    mutating func amend(_ routes: [Prefix: Path?]) {
        guard wanted != nil else { return }
        for (prefix, path) in routes {
            wanted?[prefix.network] = path
            changed.insert(prefix.network)
        }
    }

    /// Begins a session, in which the peer knows nothing yet.
    mutating func begin(_ families: [RouteFamily]) {
        isWithdrawing = false
        sent = [:]
        again = []
        refreshed = []
        changed = Set(wanted?.keys ?? [:].keys)
        unfinished = Set(families)
    }

    /// Ends a session.
    mutating func end() { begin([]) }

    /// Sends all routes of `family` again. Several requests count as one until the routes are sent.
    mutating func refresh(_ family: RouteFamily) {
        if family.unicast != nil { refreshed.insert(family) }
    }

    /// Withdraws all routes.
    mutating func withdraw() {
        isWithdrawing = true
        changed = Set(sent.keys)
        refreshed = []
        unfinished = []
    }

    /// The next UPDATEs, of not much more than `limitBytes` bytes in total: withdrawals first, then routes by prefix,
    /// then End-of-RIB.
    mutating func nextUpdates(_ packer: UpdatePacker, limitBytes: Int) -> [UInt8] {
        guard isPending else { return [] }
        for family in refreshed {
            let routes = sent.keys.filter { $0.address.family == family.unicast }
            again.formUnion(routes)
            changed.formUnion(routes)
        }
        refreshed = []
        var bytes: [UInt8] = []
        for (path, prefixes) in Self.grouped(sort(packer)) {
            var rest = prefixes[...]
            while !rest.isEmpty, bytes.count < limitBytes {
                let (message, count) = path.map { packer.announcement(of: rest, $0) } ?? packer.withdrawal(of: rest)
                bytes += message
                for prefix in rest.prefix(count) { done(prefix, path) }
                rest = rest.dropFirst(count)
            }
        }
        if changed.isEmpty {
            for family in unfinished.sorted() { bytes += packer.endOfRIB(family) }
            unfinished = []
        }
        return bytes
    }

    private mutating func done(_ prefix: Prefix, _ path: Path?) {
        sent[prefix] = path
        changed.remove(prefix)
        again.remove(prefix)
    }

    /// The changed prefixes, ascending, with the path to announce; nil to withdraw. Prefixes that need nothing are
    /// dropped.
    private mutating func sort(_ packer: UpdatePacker) -> [(prefix: Prefix, path: Path?)] {
        var steps: [(Prefix, Path?)] = []
        for prefix in changed.sorted() {
            let path = packer.canAnnounce(prefix.address.family) ? target(prefix) : nil
            if path == sent[prefix], !(again.contains(prefix) && path != nil) {
                changed.remove(prefix)
                again.remove(prefix)
            } else {
                steps.append((prefix, path))
            }
        }
        return steps
    }

    /// Groups the changes that can share a message: first the withdrawals by family, then the announcements by family
    /// and path, in the order of the first prefix of each.
    private static func grouped(_ steps: [(prefix: Prefix, path: Path?)]) -> [(path: Path?, prefixes: [Prefix])] {
        struct Key: Hashable {
            var family: AddressFamily
            var path: Path
        }
        let gone = steps.filter { $0.path == nil }.map(\.prefix)
        var groups: [(path: Path?, prefixes: [Prefix])] = [AddressFamily.ipv4, .ipv6].map { family in
            (nil, gone.filter { $0.address.family == family })
        }
        var places: [Key: Int] = [:]
        for case (let prefix, let path?) in steps {
            let key = Key(family: prefix.address.family, path: path)
            if let place = places[key] {
                groups[place].prefixes.append(prefix)
            } else {
                places[key] = groups.count
                groups.append((path, [prefix]))
            }
        }
        return groups
    }
}
