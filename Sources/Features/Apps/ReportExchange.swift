import Model
import Wire

/// Keeps the other nodes' reports, and decides who gets this node's. While no node has an incident, nothing is sent.
struct ReportExchange {
    /// The least time between two reports that say the same. Each review after it sends one, in case it was lost.
    private static let repeatTime: Duration = .seconds(10)
    /// How long a report is believed: three of the longest pauses between reviews.
    private static let lifetime: Duration = .seconds(100)

    private var latest: [String: (report: IncidentReport, at: Instant)] = [:]
    /// The senders of the reports that no review has had yet.
    private var unread: Set<String> = []
    private var awaitingReply: Set<String> = []
    private var sent: (outline: IncidentReport, at: Instant)?

    /// Keeps a report for the next review, if it is from one of the `hosts`. Returns whether that should come soon.
    mutating func receive(_ report: IncidentReport, hosts: [String: HostState], at now: Instant) -> Bool {
        guard hosts[report.sender] != nil else { return false }
        let isNews: Bool = latest[report.sender]?.report.outline != report.outline
        latest = latest.filter { hosts[$0.key] != nil }
        latest[report.sender] = (report, now)
        unread.insert(report.sender)
        // That this node has no incident is news too, and nothing else would tell it.
        let isQuiet: Bool = sent?.outline.isEmpty ?? true
        let needsReply: Bool = !report.entries.isEmpty && (isNews || isQuiet)
        if needsReply { awaitingReply.insert(report.sender) }
        return isNews || needsReply || !isQuiet && report.entries.isEmpty
    }

    /// Adds the reports to `situation`, with their ages as of `now`.
    func describe(_ situation: inout Situation, at now: Instant) {
        for (sender, each) in latest.sorted(by: { $0.key < $1.key }) where each.at.duration(to: now) < Self.lifetime {
            if situation.hosts[sender]?.daemon == .alive {
                situation.downElsewhere.formUnion(each.report.entries.flatMap(\.apps))
                if each.report.awaitsOwnPods { situation.booting.insert(sender) }
            }
            guard unread.contains(sender) else { continue }
            var report: IncidentReport = each.report
            let delay = UInt32(clamping: each.at.duration(to: now).components.seconds)
            for index in report.entries.indices {
                report.entries[index].startAgeSeconds &+= delay
                report.entries[index].causeEndAgeSeconds? &+= delay
            }
            situation.newReports.append(report)
        }
    }

    /// A review has taken the reports.
    mutating func markRead() { unread = [] }

    /// The nodes that are to get the `report` that a review has made.
    mutating func recipients(of report: IncidentReport, among hosts: [String: HostState], at now: Instant) -> [String] {
        defer { awaitingReply = [] }
        let isDue: Bool = !report.isEmpty && sent.map { $0.at.duration(to: now) >= Self.repeatTime } ?? true
        guard isDue || sent.map({ $0.outline != report.outline }) == true else { return awaitingReply.sorted() }
        sent = (report.outline, now)
        return awaitingReply.union(hosts.filter { $0.value.daemon == .alive }.keys).sorted()
    }
}
