import Reporting

/// The last seven days of an app or a node: a row of bars, and over them a mark for each outage. Their heights tell the
/// states apart, not only their colours.
struct Strip {
    /// A time in which it was down without a break, whatever the causes.
    struct Outage {
        var start: Int
        /// nil while it lasts.
        var end: Int?
        /// The anchor of the incident behind it.
        var incident: String?

        /// Whether it was brief, or was planned and therefore no incident.
        var isMinor: Bool { incident == nil || end.map { $0 - start < Incident.notableSeconds } ?? false }
    }

    /// The picture's unit is a slot of half an hour, which is about a pixel wide.
    private static let (barCount, slotsPerBar, slotCount): (Int, Int, Int) = (84, 4, 336)
    private static let slotSeconds: Int = Availability.periodSeconds / slotCount

    /// Whether each bar is known to have been up, apart from its outages; oldest first.
    private(set) var bars = [Bool](repeating: false, count: Self.barCount)
    /// Oldest first.
    private(set) var outages: [Outage] = []
    private let now: Int

    /// In the newest bar, the present counts before a time that is not known.
    init(_ changes: [Availability.Change], nowSeconds now: Int) {
        self.now = now
        let all: [Availability.Change] = [.init(time: 0, state: .unknown)] + changes.filter { $0.time <= now }
        var unknown: [Range<Int>] = []
        for (change, end) in zip(all, all.dropFirst().map { Optional($0.time) } + [nil]) {
            let slots: Range<Int> = slots(from: change.time, to: end)
            guard !slots.isEmpty else { continue }
            let touched: Range<Int> =
                slots.lowerBound / Self.slotsPerBar..<(slots.upperBound - 1) / Self.slotsPerBar + 1
            switch change.state {
            case .up:
                for bar in touched { bars[bar] = true }
            case .unknown:
                unknown.append(end == nil ? touched : touched.clamped(to: 0..<Self.barCount - 1))
            case .down:
                let before: Outage? = outages.last?.end == change.time ? outages.popLast() : nil
                outages.append(
                    Outage(start: before?.start ?? change.time, end: end, incident: change.incident ?? before?.incident)
                )
            }
        }
        for bar in unknown.joined() { bars[bar] = false }
    }

    /// The slots that a time touches. The last slot has the present.
    private func slots(from start: Int, to end: Int?) -> Range<Int> {
        let first: Int = now / Self.slotSeconds - Self.slotCount + 1
        let last: Int = max(start, end.map { $0 - 1 } ?? now)
        return (start / Self.slotSeconds - first..<last / Self.slotSeconds - first + 1).clamped(to: 0..<Self.slotCount)
    }

    /// Such as "2 outages, 12 min in all"; nil without any. It does not change while an outage lasts.
    var summary: String? {
        guard let last = outages.last else { return nil }
        let count: String = Words.count(outages.count, "outage")
        guard last.end != nil else { return count }
        let seconds: Int = outages.reduce(0) { $0 + max(1, ($1.end ?? now) - $1.start) }
        let minutes: Int = (seconds + 30) / 60
        let length: String =
            seconds < 120 ? "\(seconds) s" : minutes < 120 ? "\(minutes) min" : "\((minutes + 30) / 60) h"
        return outages.count == 1 ? "\(count) of \(length)" : "\(count), \(length) in all"
    }

    /// The picture and its `summary`. A mark links to its incident, if that is among the `titles`, which are by anchor.
    func markup(titles: [String: String]) -> Markup {
        var shapes: [Markup] = []
        var start: Int = 0
        for end in 1...Self.barCount where end == Self.barCount || bars[end] != bars[start] {
            shapes.append(Self.bars(bars[start] ? .up : .unknown, start..<end))
            start = end
        }
        // The minor ones lie below the others, and marks in the same place are drawn once.
        var drawn: Set<Range<Int>> = []
        let marks: [Markup] = (outages.filter { !$0.isMinor } + outages.filter(\.isMinor)).compactMap { outage in
            let slots: Range<Int> = slots(from: outage.start, to: outage.end)
            guard drawn.insert(slots).inserted else { return nil }
            let title: String? = outage.incident.flatMap { titles[$0] }
            let mark: Markup = Self.mark(slots, isMinor: outage.isMinor, title: title)
            guard let anchor = outage.incident, title != nil else { return mark }
            return "<a href=\"#\(anchor)\">\(mark)</a>"
        }
        let caption: Markup = summary.map { "<small aria-hidden=\"true\">\($0)</small>" } ?? .none
        return """
            <div class="strip">\(caption)<svg viewBox="0 0 \(Self.slotCount) 12" preserveAspectRatio="none" \
            role="group" aria-label="The last 7 days: \(summary ?? "no outage seen")">\
            \(shapes + marks.reversed())</svg></div>
            """
    }

    /// What the shapes mean. A mark is explained only if one of the `outages` has it, so that a calm page has no red.
    static func legend(for outages: [Outage]) -> Markup {
        var keys: [(shape: Markup, words: String)] = [(bars(.up, 0..<3), "up"), (bars(.unknown, 0..<3), "not known")]
        for isMinor in [true, false] where outages.contains(where: { $0.isMinor == isMinor }) {
            keys.append((mark(6..<8, isMinor: isMinor, title: nil), words(isMinor: isMinor)))
        }
        let spans: [Markup] = keys.map {
            "<span><svg viewBox=\"0 0 12 12\" aria-hidden=\"true\">\($0.shape)</svg> \($0.words)</span> "
        }
        return "<p class=\"legend\"><span>The last 7 days, with now on the right:</span> \(spans)</p>"
    }

    /// The state as people read it.
    static func words(_ state: NodeStatus.Health) -> String { state == .unknown ? "not known" : state.rawValue }

    private static func words(isMinor: Bool) -> String { isMinor ? "brief or planned outage" : "outage" }

    private static func bars(_ state: NodeStatus.Health, _ bars: Range<Int>) -> Markup {
        let (start, length): (Int, Int) = (bars.lowerBound * slotsPerBar, bars.count * slotsPerBar)
        return """
            <path class="\(state.rawValue)" d="M\(start) \(state == .up ? 9 : 11)h\(length)">\
            <title>\(words(state))</title></path>
            """
    }

    /// It begins one slot early, since a single one is hardly visible.
    private static func mark(_ slots: Range<Int>, isMinor: Bool, title: String?) -> Markup {
        """
        <rect class="\(isMinor ? "minor" : "down")" x="\(slots.lowerBound - 1)" y="\(isMinor ? 4 : 0)" \
        width="\(slots.count + 1)" height="\(isMinor ? 8 : 12)">\
        <title>\(title ?? words(isMinor: isMinor))</title></rect>
        """
    }
}
