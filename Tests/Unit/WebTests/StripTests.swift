import Testing

@testable import Reporting
@testable import Web

/// The last seven days of an app or a node.
@Suite struct StripTests {
    /// Times are by the bar, of which the newest is number 83. Each outage has the `incident`.
    private func strip(_ changes: (bar: Int, seconds: Int, state: NodeStatus.Health)..., incident: String? = "i")
        -> Strip
    {
        let all: [Availability.Change] = changes.map {
            .init(time: (17 + $0.bar) * 7_200 + $0.seconds, state: $0.state, incident: incident)
        }
        return Strip(all, nowSeconds: 100 * 7_200 + 6_000)
    }

    private func marks(_ strip: Strip) -> [String] {
        strip.markup(titles: [:]).html.split(separator: "<rect class=").dropFirst().map { rect in
            let values = rect.split(separator: "\"")
            return "\(values[0]) at \(values[2]) for \(values[6])"
        }
    }

    @Test func aBarIsUpOnlyIfAllOfItIsKnown() {
        func unknown(_ strip: Strip) -> [Int] { strip.bars.indices.filter { !strip.bars[$0] } }
        #expect(unknown(strip()) == Array(0..<84))
        #expect(unknown(strip((-5, 0, .up))) == [])
        #expect(unknown(strip((83, 10, .up))) == Array(0..<83))
        #expect(unknown(strip((83, 10, .down))) == Array(0..<84))
        #expect(unknown(strip((0, 0, .up), (4, 9, .unknown), (6, 1, .up))) == [4, 5, 6])
        #expect(unknown(strip((0, 0, .up), (83, 10, .unknown))) == [83])
    }

    @Test func aSecondOfOutageIsNotRed() {
        let brief = strip((-5, 0, .up), (9, 0, .down), (9, 1, .up))
        #expect(marks(brief) == ["minor at 35 for 2"] && brief.summary == "1 outage of 1 s")
        #expect(!brief.bars.contains(false))
    }

    @Test func aMarkIsAsWideAsItsOutage() {
        let two = strip((-9, 0, .down), (-8, 0, .up), (9, 0, .down), (9, 600, .up), (20, 0, .down), (22, 0, .up))
        #expect(marks(two) == ["down at 79 for 9", "down at 35 for 2"] && two.summary == "2 outages, 4 h in all")
        #expect(marks(strip((0, 0, .up), (83, 5_999, .down))) == ["down at 334 for 2"])
    }

    @Test func aPlannedOutageIsNotRed() {
        #expect(marks(strip((0, 0, .up), (9, 0, .down), (9, 500, .up), incident: nil)) == ["minor at 35 for 2"])
    }

    @Test func anOutageWhoseCauseChangesCountsOnce() {
        #expect(strip((0, 0, .up), (9, 0, .down), (9, 20, .down), (9, 40, .up)).summary == "1 outage of 40 s")
    }
}
