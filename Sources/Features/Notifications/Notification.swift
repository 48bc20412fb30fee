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

        private enum CodingKeys: String, CodingKey {
            case id = "id", node = "node", start = "start", end = "end", apps = "apps"
        }
    }

    /// The most incidents that the text describes.
    private static let noticeLimit: Int = 10
    /// ntfy turns a body of more than 4,096 bytes into an attachment.
    private static let limitBytes: Int = 3_900

    var state: State
    var title: String
    var message: String
    /// The node that sends it.
    var sender: String
    var incidents: [Item] = []

    /// One notification for all `notices`. `time` formats a time.
    init(_ notices: [Ledger.Notice], from node: String, time: (Int) -> String) {
        let shown: ArraySlice<Ledger.Notice> = notices.prefix(Self.noticeLimit)
        state = notices.contains { $0.incident.end == nil } ? .down : .resolved
        title = printable(notices.first?.incident.title ?? "", limit: TextLimit.name)
        let lines: [String] = shown.map { notice in
            var text: String = (notice.incident.end == nil ? "" : "Resolved: ") + notice.incident.text(time: time)
            if notice.isFlapping {
                text +=
                    " It keeps failing, so lbd reports the end only after \(Ledger.flapHoldSeconds / 60) minutes "
                    + "without a failure."
            } else if notice.count > 1 {
                text += " It failed \(notice.count) times."
            }
            return printable(text, limit: Self.limitBytes / shown.count - 1)
        }
        let rest: Int = notices.count - shown.count
        message = (lines + (rest > 0 ? ["And \(Words.count(rest, "other incident"))."] : [])).joined(separator: "\n")
        sender = node
        incidents = notices.map(\.incident).map {
            Item(id: $0.id, node: $0.node, start: $0.start, end: $0.end, apps: $0.apps)
        }
    }

    /// The message of `lbd notify`.
    init(testFrom node: String) {
        (state, title, sender) = (.test, "Test message", node)
        message = "This is a test message from lbd on \(node)."
    }

    private enum CodingKeys: String, CodingKey {
        case state = "state", title = "title", message = "message", sender = "sender", incidents = "incidents"
    }
}
