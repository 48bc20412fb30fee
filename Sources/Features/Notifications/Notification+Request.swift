import FoundationEssentials
import Wire

/// The HTTP request for a notification.
extension Notification {
    /// The request's headers. ntfy shows the tag as an emoji.
    func headers(isJSON: Bool) -> [String] {
        guard !isJSON else { return ["Content-Type: application/json"] }
        let tag: String = state == .down ? "warning" : "white_check_mark"
        return ["Content-Type: text/plain; charset=utf-8", "Title: lbd", "Tags: \(tag)"]
    }

    /// The request's body.
    func body(isJSON: Bool) -> String {
        guard isJSON else { return message }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: printable(json: Array((try? encoder.encode(self)) ?? Data())), as: UTF8.self)
    }
}
