import Config
import FoundationEssentials
import Wire

/// The HTTP request for a notification. Text from the cluster becomes neither a header, nor markup, nor a mention.
extension Notification {
    /// For an incoming webhook.
    private struct SlackBody: Encodable {
        var text: String
        let isMarkup: Bool = false
        let previewsLinks: Bool = false
        let previewsMedia: Bool = false

        private enum CodingKeys: String, CodingKey {
            case text = "text", isMarkup = "mrkdwn", previewsLinks = "unfurl_links", previewsMedia = "unfurl_media"
        }
    }

    /// For "Execute Webhook".
    private struct DiscordBody: Encodable {
        var content: String
        let allowedMentions: [String: [String]] = ["parse": []]
        /// SUPPRESS_EMBEDS: no previews of links.
        let flags: Int = 4

        private enum CodingKeys: String, CodingKey {
            case content = "content", allowedMentions = "allowed_mentions", flags = "flags"
        }
    }

    /// For `sendMessage`, which takes `chat_id` from the URL. Without `parse_mode` there is no markup.
    private struct TelegramBody: Encodable {
        var text: String
        let previewOptions: [String: Bool] = ["is_disabled": true]

        private enum CodingKeys: String, CodingKey { case text = "text", previewOptions = "link_preview_options" }
    }

    /// The request's headers. ntfy shows the tag as an emoji.
    func headers(in format: Format) -> [String] {
        guard format == .text else { return ["Content-Type: application/json"] }
        let tag: String = state == .down ? "warning" : "white_check_mark"
        return ["Content-Type: text/plain; charset=utf-8", "Title: \(titleForHeader)", "Tags: \(tag)"]
    }

    /// The request's body.
    func body(in format: Format) -> String {
        switch format {
        case .text:
            return message
        case .json:
            return Self.encode(self)
        case .slack:
            let escapes: [Unicode.Scalar: String] = ["&": "&amp;", "<": "&lt;", ">": "&gt;"]
            return Self.encode(SlackBody(text: chatText(limit: 4_000) { escapes[$0] }))
        case .discord:
            // Its Markdown cannot be switched off.
            let markup = Set<Unicode.Scalar>("\\*_~`|<>[]#".unicodeScalars)
            return Self.encode(DiscordBody(content: chatText(limit: 2_000) { markup.contains($0) ? "\\\($0)" : nil }))
        case .telegram:
            return Self.encode(TelegramBody(text: chatText(limit: 4_096) { _ in nil }))
        }
    }

    /// The title in ASCII: as it is, or else as an encoded word of RFC 2047, which ntfy decodes.
    private var titleForHeader: String {
        let line: String = printable(title, limit: TextLimit.name)
        // With "=" it could itself pass for an encoded word.
        let isPlain: Bool = line.unicodeScalars.allSatisfy { $0.isASCII && $0 != "=" }
        return isPlain ? line : "=?UTF-8?B?\(Data(line.utf8).base64EncodedString())?="
    }

    /// The title above the message, in at most `limit` UTF-16 code units, of which no service counts more. `escape`
    /// returns nil for a character that stays.
    private func chatText(limit: Int, escape: (Unicode.Scalar) -> String?) -> String {
        var (text, length): (String, Int) = ("", 0)
        for scalar in "\(title)\n\(message)".unicodeScalars {
            // Telegram finds mentions even in plain text. An invisible word joiner keeps them from being any.
            let piece: String = scalar == "@" ? "@\u{2060}" : escape(scalar) ?? String(scalar)
            length += piece.utf16.count
            guard length < limit else { return text + "…" }
            text += piece
        }
        return text
    }

    private static func encode(_ body: some Encodable) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: printable(json: Array((try? encoder.encode(body)) ?? Data())), as: UTF8.self)
    }
}
