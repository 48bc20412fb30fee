import Reporting
import Wire

/// What is posted.
struct Notification: Encodable, Hashable, Sendable {
    enum State: String, Encodable, Sendable { case down = "down", resolved = "resolved", test = "test" }

    /// An incident in the JSON.
    struct Item: Encodable, Hashable, Sendable {
        var id: String
        var node: String?
        var start: Int
        var end: Int?
        var apps: [String]
        var startUnknown: Bool?
        var endUnknown: Bool?
    }

    /// The most incidents that the text describes.
    private static let noticeLimit: Int = 3
    /// ntfy turns a body of more than 4,096 bytes into an attachment.
    private static let limitBytes: Int = 3_900

    var state: State
    var title: String
    var message: String
    /// The node that sends it.
    var sender: String
    var incidents: [Item] = []

    /// One notification for all `notices`. `time` formats a time.
    init(_ notices: [Ledger.Notice], from node: String, isTimeSynchronized: Bool = true, time: (Int) -> String) {
        let open: [Ledger.Notice] = notices.filter { $0.incident.end == nil }
        let shown: ArraySlice<Ledger.Notice> = (open + notices.filter { $0.incident.end != nil }).prefix(
            Self.noticeLimit)
        state = open.isEmpty ? .resolved : .down
        title = printable(Self.title(of: open.isEmpty ? notices : open), limit: TextLimit.name)
        let lines: [String] = shown.map { notice in
            // Several incidents leave room for the consequences of one.
            let isMain: Bool = notice == (shown.first { !$0.incident.apps.isEmpty } ?? shown.first)
            return printable(Self.line(notice, isMain: isMain, time: time), limit: Self.limitBytes / shown.count - 1)
        }
        let rest: Int = notices.count - shown.count
        message =
            (lines + (rest > 0 ? ["And \(Words.count(rest, "other incident"))."] : [])).joined(separator: "\n")
            + (isTimeSynchronized ? "" : " (\(node)'s clock is not synchronized.)")
        sender = node
        incidents = notices.map(\.incident).map {
            Item(
                id: $0.id, node: $0.node, start: $0.start, end: $0.end, apps: $0.apps,
                startUnknown: isTimeSynchronized ? $0.startUnknown : true,
                endUnknown: $0.end == nil ? nil : isTimeSynchronized ? $0.endedUnseen : true)
        }
    }

    /// Names the apps if there are any, since they are what the household misses.
    private static func title(of notices: [Ledger.Notice]) -> String {
        guard let first = notices.first else { return "" }
        let apps: [String] = Words.distinct(notices.flatMap(\.incident.apps))
        guard first.incident.end == nil else {
            let areUp: Bool = !apps.isEmpty && notices.allSatisfy(\.incident.alarm.areAppsUp)
            return areUp ? "\(Words.appsAre(apps)) up again" : "Resolved: \(first.incident.title)"
        }
        guard !apps.isEmpty else { return first.incident.title }
        return "\(Words.appsAre(apps)) \(notices.allSatisfy(\.isFlapping) ? "failing repeatedly" : "down")"
    }

    private static func line(_ notice: Ledger.Notice, isMain: Bool, time: (Int) -> String) -> String {
        let incident: Incident = notice.incident
        let heading: String = incident.heading.map { $0.words + ($0.time.map(time) ?? "") }.joined()
        guard incident.end == nil else {
            let count: String = notice.count > 1 ? " It failed \(notice.count) times." : ""
            return "Resolved: " + (isMain ? incident.text(time: time) : heading) + count
        }
        guard isMain else { return heading }
        guard notice.isFlapping else { return "\(heading) \(incident.alarm.summary)" }
        return "\(heading) It keeps failing: run lbd doctor. The end is reported after "
            + "\(Ledger.flapHoldSeconds / 60) minutes without a failure."
    }

    /// The message of `lbd notify`.
    init(testFrom node: String) {
        (state, title, sender) = (.test, "Test message", node)
        message = "This is a test message from lbd on \(node)."
    }
}
