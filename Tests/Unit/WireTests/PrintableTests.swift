import Foundation
import Testing
import Wire

/// What is escaped and cut in every outlet.
@Suite struct PrintableTests {
    private static let controls: [UInt32] = [
        0, 9, 0xa, 0xd, 0x1b, 0x7f, 0x85, 0x9b, 0xad, 0x61c, 0x200b, 0x200d, 0x2028, 0x2029, 0x202e, 0x2066, 0xfeff,
        0xffff, 0xe0041,
    ]
    private static let ordinary = [
        "", #"a "b" \c"#, "Küche 厨房", "e\u{301}", "❤\u{fe0f}", "👩\u{200d}👩\u{200d}👧", "🏳\u{fe0f}\u{200d}🌈",
        "\u{645}\u{6cc}\u{200c}\u{631}\u{648}\u{645}", "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}",
    ]

    @Test(arguments: controls) func aControlIsEscaped(value: UInt32) throws {
        let text = "a\(try #require(Unicode.Scalar(value)))b"
        #expect(printable(text) == "a\\u{\(String(value, radix: 16))}b")
        #expect(printable(printable(text)) == printable(text))
        let json = printable(json: Array(try JSONEncoder().encode([text])))
        #expect(json.allSatisfy { (0x20..<0x7f).contains($0) })
        #expect(try JSONDecoder().decode([String].self, from: Data(json)) == [text])
    }

    @Test(arguments: ordinary) func ordinaryTextStays(text: String) throws {
        #expect(Array(printable(text).utf8) == Array(text.utf8))
        let json = Array(try JSONEncoder().encode([text]))
        #expect(printable(json: json) == json)
    }

    @Test func onlyOneJoinerAndFewTagsFollowAnEmoji() {
        #expect(printable("👩\u{200d}\u{200d}") == "👩\u{200d}\\u{200d}")
        #expect(printable("🏴" + String(repeating: "\u{e0061}", count: 8)).unicodeScalars.last == "}")
    }

    @Test func theLayoutOfJSONStays() {
        #expect(printable(json: Array("[\n  \"ä\u{9b}\"\n]".utf8)) == Array("[\n  \"ä\\u009b\"\n]".utf8))
    }

    @Test func yamlHasNoSurrogatePairs() {
        #expect(printable(yaml: "\"a\u{2028}\u{9b}\u{e0041}😀\"") == #""a\u2028\u009b\U000e0041😀""#)
        #expect(printable(yaml: "\"10.0.0.1\u{200b}\"") == "\"10.0.0.1\u{200b}\"")
    }

    /// Combining marks make one `Character` of any length.
    @Test(arguments: ["x", "\u{1b}", "\u{7f}", "\u{202e}", "厨", "\u{301}", "👩\u{200d}"])
    func aLongTextKeepsItsBeginningAndItsCure(unit: String) {
        let shown = printable("the pool " + String(repeating: unit, count: 400_000) + " is unknown: name another")
        #expect(shown.utf8.count <= TextLimit.message && shown.unicodeScalars.contains("…"))
        #expect(shown.utf8.starts(with: "the pool ".utf8) && shown.hasSuffix(" is unknown: name another"))
        #expect(printable(shown) == shown)
    }

    @Test func aTextIsCutOnlyAboveTheLimit() {
        #expect(shortened("123456789", limit: 9) == "123456789")
        #expect(shortened("1234567890", limit: 9) == "123…890")
        #expect(shortened("123\u{1b}", limit: 9) == "123\u{1b}")
    }
}
