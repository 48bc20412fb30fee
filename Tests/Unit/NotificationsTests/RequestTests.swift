import Foundation
import Testing

@testable import Notifications

@Suite struct RequestTests {
    private var notification = Notifications.Notification(testFrom: "a")

    private func text(_ field: String, in format: Format) throws -> String {
        let object = try JSONSerialization.jsonObject(with: Data(notification.body(in: format).utf8))
        return try #require((object as? [String: Any])?[field] as? String)
    }

    @Test func wellKnownHostsChooseTheFormat() {
        let hosts: [String] = ["hooks.slack.com", "Discord.com", "api.telegram.org", "ntfy.sh", "discord.com.example"]
        #expect(hosts.map(Format.init(host:)) == [.slack, .discord, .telegram, .text, .text])
    }

    @Test(arguments: [
        ("Pi-hole is down", "Pi-hole is down"), ("a\r\nClick: b", #"a\u{d}\u{a}Click: b"#),
        ("Küche", "=?UTF-8?B?S8O8Y2hl?="), ("=?utf-8?q?=0A?=", "=?UTF-8?B?PT91dGYtOD9xPz0wQT89?="),
    ])
    mutating func theTitleIsOneHeaderInASCII(title: String, header: String) {
        notification.title = title
        #expect(notification.headers(in: .text).contains("Title: \(header)"))
    }

    @Test mutating func textBecomesNoMarkupAndNoMention() throws {
        (notification.title, notification.message) = ("<!channel> & *b*", #"@everyone [a](b) \_"#)
        #expect(try text("text", in: .slack) == "&lt;!channel&gt; &amp; *b*\n@\u{2060}everyone [a](b) \\_")
        #expect(try text("content", in: .discord) == "\\<!channel\\> & \\*b\\*\n@\u{2060}everyone \\[a\\](b) \\\\\\_")
        #expect(try text("text", in: .telegram) == "<!channel> & *b*\n@\u{2060}everyone [a](b) \\_")
    }

    @Test(arguments: ["x", "<", "😀", "\u{301}"]) mutating func aLongTextIsCutAfterEscaping(piece: String) throws {
        notification.message = String(repeating: piece, count: 5_000)
        let limits: [(String, Format, Int)] = [
            ("text", .slack, 4_000), ("content", .discord, 2_000), ("text", .telegram, 4_096),
        ]
        for (field, format, limit) in limits {
            let cut: String = try text(field, in: format)
            #expect((limit - 4...limit).contains(cut.utf16.count) && cut.hasSuffix("…") && !cut.hasSuffix("\\…"))
        }
    }

    @Test func onlyARefusalPausesSending() {
        let pauses: [Duration?] = [401, 403, 404, 429, 500].map {
            Format.text.pause(afterStatus: $0, retryAfterSeconds: 0)
        }
        #expect(pauses == [.seconds(1_800), .seconds(1_800), nil, .seconds(300), nil])
        #expect(Format.discord.pause(afterStatus: 404, retryAfterSeconds: 0) == .seconds(1_800))
        #expect(Format.slack.pause(afterStatus: 429, retryAfterSeconds: 700) == .seconds(700))
        #expect(Format.slack.pause(afterStatus: 429, retryAfterSeconds: .max) == .seconds(86_400))
    }
}
