import Reporting

/// The last seven days of an app or a node, as a row of bars. Their heights tell the states apart, not only their
/// colours.
struct Strip {
    /// A stretch of bars with the same state.
    struct Run: Hashable {
        var bars: Range<Int>
        var state: NodeStatus.Health
        /// The anchor of the incident behind it.
        var incident: String?
    }

    private static let barCount: Int = 84
    private static let barSeconds: Int = Availability.periodSeconds / barCount

    /// Oldest first.
    private(set) var runs: [Run] = []
    /// How many times it was down.
    private let outageCount: Int

    /// A bar has the worst state of its two hours. Of the newest, the present counts before a time that is not known.
    init(_ changes: [Availability.Change], nowSeconds now: Int) {
        let first: Int = now / Self.barSeconds - Self.barCount + 1
        let all: [Availability.Change] = [.init(time: 0, state: .unknown)] + changes.filter { $0.time <= now }
        var bars = [(state: NodeStatus.Health, incident: String?, seconds: Int)](
            repeating: (.up, nil, 0), count: Self.barCount)
        var count: Int = 0
        for (change, end) in zip(all, all.dropFirst().map(\.time) + [now + 1]) where change.state != .up {
            let (from, to) = (
                change.time / Self.barSeconds - first, max(change.time, end - 1) / Self.barSeconds - first
            )
            guard to >= 0, from < Self.barCount else { continue }
            if change.state == .down { count += 1 }
            for bar in max(0, from)...min(to, Self.barCount - 1) {
                if change.state == .down, end - change.time >= bars[bar].seconds {
                    bars[bar] = (.down, change.incident, end - change.time)
                } else if bars[bar].state == .up, bar < Self.barCount - 1 || end > now {
                    bars[bar].state = .unknown
                }
            }
        }
        outageCount = count
        for (index, bar) in bars.enumerated() {
            if let last = runs.last, (last.state, last.incident) == (bar.state, bar.incident) {
                runs[runs.count - 1].bars = last.bars.lowerBound..<index + 1
            } else {
                runs.append(Run(bars: index..<index + 1, state: bar.state, incident: bar.incident))
            }
        }
    }

    /// The same in a few words.
    var summary: String { outageCount == 0 ? "no outage seen" : Words.count(outageCount, "outage") }

    /// The picture. A mark links to its incident, if that is among the `titles`, which are by anchor.
    func markup(titles: [String: String]) -> Markup {
        let shapes: [Markup] = runs.map { run in
            let anchor: String? = run.incident.flatMap { titles[$0] == nil ? nil : $0 }
            let shape: Markup = Self.shape(run.state, run.bars, title: anchor.flatMap { titles[$0] })
            return anchor.map { "<a href=\"#\($0)\">\(shape)</a>" } ?? shape
        }
        return """
            <svg class="strip" viewBox="0 0 \(Self.barCount) 12" preserveAspectRatio="none" role="group" \
            aria-label="The last 7 days: \(summary)">\(shapes)</svg>
            """
    }

    /// What the bars mean.
    static var legend: Markup {
        let keys: [Markup] = [NodeStatus.Health.up, .down, .unknown].map { state in
            """
            <span><svg viewBox="0 0 3 12" preserveAspectRatio="none" aria-hidden="true">\
            \(shape(state, 0..<3, title: nil))</svg> \(words(state))</span> \

            """
        }
        return "<p class=\"legend\">\(keys)<span>Each bar is two hours; now is on the right.</span></p>"
    }

    /// The state as people read it.
    static func words(_ state: NodeStatus.Health) -> String { state == .unknown ? "not known" : state.rawValue }

    private static func shape(_ state: NodeStatus.Health, _ bars: Range<Int>, title: String?) -> Markup {
        let label: Markup = "<title>\(title ?? words(state))</title>"
        let (start, count) = (bars.lowerBound, bars.count)
        guard state == .down else {
            let middle: String = state == .up ? "8.5" : "11"
            return "<path class=\"\(state.rawValue)\" d=\"M\(start) \(middle)h\(count)\">\(label)</path>"
        }
        // A line has no height of its own, so it could not show the keyboard's focus.
        return "<rect class=\"down\" x=\"\(start)\" width=\"\(count - 1).75\" height=\"12\">\(label)</rect>"
    }
}
