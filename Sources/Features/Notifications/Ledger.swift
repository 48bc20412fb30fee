import Reporting
import Wire

/// What the user has been told about each cause, by any node, and so what is still to be told. Times are seconds since
/// 1970 began.
struct Ledger: Hashable, Sendable {
    /// The last notification about one cause.
    struct Record: Hashable, Sendable {
        /// Whether it said that something is down.
        var isOpen: Bool
        var toldAt: Int
        /// The start of its incident.
        var start: Int
    }

    /// Something to tell.
    struct Notice: Hashable, Sendable {
        /// Its last occurrence, with the start of the first one that the user has not seen end.
        var incident: Incident
        /// How many occurrences that covers.
        var count: Int = 1
        /// Whether the cause keeps returning, so that its end will be reported late.
        var isFlapping: Bool = false
    }

    /// How long a cause that is flapping must be over.
    static let flapHoldSeconds: Int = 1_800
    /// A cause with this many incidents within an hour is flapping.
    static let flapCount: Int = 3
    /// So is one that takes apps down so many times within so many seconds, however briefly.
    private static let (hiccupCount, hiccupSeconds): (Int, Int) = (5, 600)
    /// How far two nodes may differ about the start of an incident.
    private static let skewSeconds: Int = 15
    private static let batchSeconds: Int = 5
    private static let recordLimit: Int = 200

    /// When notifications were switched on. What was over before is no news.
    private(set) var since: Int
    /// By the hash of the incident's id.
    private(set) var records: [UInt64: Record] = [:]

    /// The ledger in a `table`, or else a new one.
    init(_ table: [String: [String]], now: Int) {
        let rows = table.mapValues { $0.compactMap { Int($0) }.filter((0..<1 << 40).contains) }
        since = rows["since"]?.first ?? now
        for (key, row) in rows.prefix(Self.recordLimit + 1) where row.count == 3 {
            if let key = UInt64(key) { records[key] = Record(isOpen: row[0] == 1, toldAt: row[1], start: row[2]) }
        }
    }

    /// For the state file.
    var table: [String: [String]] {
        let rows = records.map { ("\($0.key)", [$0.value.isOpen ? 1 : 0, $0.value.toldAt, $0.value.start]) }
        return Dictionary(uniqueKeysWithValues: rows + [("since", [since])]).mapValues { $0.map(String.init) }
    }

    /// What is to be told about the `incidents`, which are in the order of their ends, and from when on.
    func pending(_ incidents: [Incident]) -> [(notice: Notice, dueAt: Int)] {
        let open: [Incident] = incidents.filter { $0.end == nil || $0.alarm.isSettling }
        return Dictionary(grouping: incidents, by: \.id).values.compactMap(pending(of:)).map { notice, dueAt in
            (notice, max(dueAt, batchTime(of: notice.incident, beside: open)))
        }.sorted {
            ($0.notice.incident.node == nil ? 1 : 0, $0.notice.incident.start, $0.notice.incident.id)
                < ($1.notice.incident.node == nil ? 1 : 0, $1.notice.incident.start, $1.notice.incident.id)
        }
    }

    /// Incidents that began or ended together wait for each other, so that they are one notification.
    private func batchTime(of incident: Incident, beside open: [Incident]) -> Int {
        guard let end = incident.end else {
            let isOtherYoung: Bool = open.contains {
                !$0.isNotable && abs($0.start - incident.start) <= Self.batchSeconds
            }
            return isOtherYoung ? incident.start + Incident.notableSeconds + 2 * Self.batchSeconds : 0
        }
        let isOtherSettling: Bool = open.contains { $0.alarm.isSettling && records[$0.key]?.isOpen == true }
        return isOtherSettling ? end + 2 * Incident.notableSeconds + Self.batchSeconds : 0
    }

    private func pending(of occurrences: [Incident]) -> (notice: Notice, dueAt: Int)? {
        guard let last = occurrences.last, !last.alarm.isSettling else { return nil }
        let record: Record? = records[last.key]
        let repeated: [Incident] = Self.repeatedOutages(among: occurrences)
        let notable: [Incident] = occurrences.filter { $0.isNotable || repeated.contains($0) }
        let latestStart: Int = notable.last?.start ?? 0
        let isFlapping: Bool = notable.count { $0.start >= latestStart - 3_600 } >= Self.flapCount
        if let record, record.isOpen {
            let covered: [Incident] = occurrences.filter {
                $0.start >= record.start - Self.skewSeconds || $0.end ?? .max > record.start + Self.skewSeconds
            }
            // The other nodes know more about a node that was cut off.
            guard !covered.isEmpty, last.kind != Incident.isolated else { return nil }
            guard let end = last.end else {
                guard let worsenedAt = last.worsenedAt, worsenedAt >= record.toldAt, !isFlapping else { return nil }
                return (Notice(incident: last), worsenedAt + Incident.notableSeconds)
            }
            let long: [Incident] = covered.filter(notable.contains)
            var notice = Notice(incident: long.last ?? last, count: max(1, long.count))
            let first: Incident = long.first ?? last
            if long.count > 1 || first.startUnknown != true { notice.incident.start = min(record.start, first.start) }
            return (notice, end + (isFlapping ? Self.flapHoldSeconds : 0))
        }
        // An incident may have begun a moment before the end of the last one was sent.
        let toldAt: Int = max(record?.toldAt ?? 0, last.sharedKey.flatMap { records[$0]?.toldAt } ?? 0)
        let fresh: [Incident] = notable.filter {
            ($0.isBoot ? $0.causeEnd ?? 0 : $0.start) > toldAt - Self.skewSeconds && $0.end ?? .max >= since
        }
        guard let first = fresh.first, var newest = fresh.last else { return nil }
        newest.start = first.start
        guard let end = newest.end else {
            let notice = Notice(incident: newest, count: fresh.count, isFlapping: isFlapping)
            return last.kind == Incident.isolated ? nil : (notice, 0)
        }
        if repeated.contains(where: { $0.start == first.start }), !first.isNotable {
            // It is up at the moment, and will fail again.
            newest.end = nil
            return (Notice(incident: newest, count: fresh.count, isFlapping: true), 0)
        }
        let wait: Int = last.kind == Incident.isolated ? Incident.notableSeconds + Self.skewSeconds : 0
        return (Notice(incident: newest, count: fresh.count), end + wait)
    }

    /// Those of the `occurrences` that belong to a quick series of outages of apps.
    private static func repeatedOutages(among occurrences: [Incident]) -> [Incident] {
        let outages: [Incident] = occurrences.filter { !$0.apps.isEmpty && $0.kind != Incident.maintenance }
        let series: [Range<Int>] = outages.indices.dropFirst(hiccupCount - 1).map { $0 - hiccupCount + 1..<$0 + 1 }
            .filter { outages[$0.upperBound - 1].start - outages[$0.lowerBound].start <= hiccupSeconds }
        return Set(series.joined()).sorted().map { outages[$0] }
    }

    /// Records that the user has got `notices`, which were made at `time`.
    mutating func recordDelivered(_ notices: [Notice], madeAt time: Int) {
        for incident in notices.map(\.incident) {
            for case let key? in [incident.key, incident.sharedKey] {
                records[key] = Record(isOpen: incident.end == nil, toldAt: time, start: incident.start)
            }
        }
    }

    /// The records for another node.
    func entries(at now: Int) -> [Message.Entry] {
        records.sorted { $0.key < $1.key }.map { key, record in
            Message.Entry(
                key: key, isOpen: record.isOpen, toldAgeSeconds: UInt32(clamping: now - record.toldAt),
                startAgeSeconds: UInt32(clamping: now - record.start))
        }
    }

    /// Merges those of another node's records that are newer.
    mutating func merge(_ entries: [Message.Entry], at now: Int) {
        for entry in entries.prefix(Message.entryLimit) {
            let record = Record(
                isOpen: entry.isOpen, toldAt: max(0, now - Int(entry.toldAgeSeconds)),
                start: max(0, now - Int(entry.startAgeSeconds)))
            // Ages are rounded, so the same record must not creep forward.
            if record.toldAt > (records[entry.key]?.toldAt ?? -2) + 1 { records[entry.key] = record }
        }
    }

    /// Drops the records that no longer matter.
    mutating func prune(_ incidents: [Incident], at now: Int) {
        let ends = Dictionary<UInt64, Int>(incidents.map { ($0.key, $0.end ?? now) }, uniquingKeysWith: max)
        records = records.filter { key, record in
            // A node that never saw an incident never sees its end, and the record would hide the next one.
            if record.isOpen { return ends[key] ?? 0 >= record.start - Self.skewSeconds || now - record.toldAt < 60 }
            return ends[key] != nil || now - record.toldAt < Availability.periodSeconds
        }
        guard records.count > Self.recordLimit else { return }
        let ranked = records.sorted { (ends[$0.key] ?? 0, $0.value.toldAt) > (ends[$1.key] ?? 0, $1.value.toldAt) }
        records = Dictionary(uniqueKeysWithValues: Array(ranked.prefix(Self.recordLimit)).map { ($0.key, $0.value) })
    }

    /// Adjusts to a clock that was set by `seconds`. The incidents' times are corrected too.
    mutating func shift(by seconds: Int, from start: Int) {
        if since >= start { since = max(0, since + seconds) }
        for (key, record) in records where record.toldAt >= start {
            records[key]?.toldAt = max(0, record.toldAt + seconds)
            records[key]?.start = max(0, record.start + seconds)
        }
    }
}

extension Incident {
    fileprivate var key: UInt64 { stableHash(Array(id.utf8)) }

    /// When the switch fails, each node has an incident about itself, and one notification covers them all.
    fileprivate var sharedKey: UInt64? { kind == Self.isolated ? stableHash(Array(kind.utf8)) : nil }
}
