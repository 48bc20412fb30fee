import Testing

@testable import Web

/// Text from users in the metrics and on the page.
@Suite struct PrintableWebTests {
    private func sample(_ pool: String) -> String {
        var metrics = MetricsText()
        metrics.add("m", .gauge, "M.", [([("pool", pool)], 1)])
        return metrics.text.split(separator: "\n").dropFirst(2).joined(separator: "\n")
    }

    @Test func aLabelIsEscaped() {
        #expect(sample("Küche 😀") == #"m{pool="Küche 😀"} 1"#)
        #expect(sample("a\u{1b}\r\n\u{202e}").hasPrefix(#"m{pool="a\\u{1b}\\u{d}\\u{a}\\u{202e} sha256:"#))
    }

    @Test func differentNamesStayDifferentSeries() {
        let half = String(repeating: "x", count: 1_000)
        let changed = sample(half + half).dropFirst(#"m{pool=""#.count).dropLast(#""} 1"#.count)
        let escaped = #"a\u{1b}"# + sample("a\u{1b}").dropLast(#""} 1"#.count).suffix(24)
        let names = ["a\u{1b}", #"a\u{1b}"#, escaped, half + "1" + half, half + "2" + half, half + half, "\(changed)"]
        let samples = names.map(sample)
        #expect(Set(samples).count == names.count && samples.allSatisfy { $0.utf8.count < 300 })
    }

    @Test func thePageEscapesAndCuts() {
        let (odd, long) = ("<\u{1b}\u{202e}", String(repeating: "x", count: 400_000) + ": the cure")
        #expect(("<p>\(odd)</p>" as Markup).html == #"<p>&lt;\u{1b}\u{202e}</p>"#)
        let html = ("\(long)" as Markup).html
        #expect(html.utf8.count <= 2_048 && html.hasSuffix(": the cure"))
    }
}
