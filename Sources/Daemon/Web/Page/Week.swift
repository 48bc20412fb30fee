import Reporting

/// The last seven days: the strips of apps and nodes, and the incidents that are over.
struct Week {
    /// How many incidents are shown before the rest is folded.
    private static let fewIncidents: Int = 5

    private let strips: [String: Strip]
    private let empty: Strip
    private let past: [Incident]
    private let titles: [String: String]

    init(_ status: NodeStatus, _ availability: Availability, nowSeconds: Int) {
        strips = availability.tracks.mapValues { Strip($0, nowSeconds: nowSeconds) }
        empty = Strip([], nowSeconds: nowSeconds)
        past = availability.past
        titles = Dictionary((past + (status.incidents ?? [])).map { ($0.anchor, $0.title) }) { $1 }
    }

    /// The strip of an app.
    func strip(ofApp name: String) -> Markup { (strips[Availability.key(app: name)] ?? empty).markup(titles: titles) }

    /// The strip of a node.
    func strip(ofNode name: String) -> Markup { (strips[Availability.key(node: name)] ?? empty).markup(titles: titles) }

    /// What the strips' shapes mean.
    var legend: Markup { Strip.legend(for: strips.values.flatMap(\.outages)) }

    /// The part of the page.
    var section: Markup {
        guard !past.isEmpty else { return .none }
        let list: Markup = .list(past.reversed().map(\.markup), few: Self.fewIncidents, id: "more-past")
        return "<section id=\"week\"><h2>Past incidents</h2>\(list)</section>"
    }
}

extension Incident {
    /// The list item, with the details folded.
    var markup: Markup {
        let first: [Markup] = heading.map {
            "\($0.words)\($0.time.map { Markup.time($0, withSeconds: false) } ?? .none)"
        }
        var (text, lines): (String, [String]) = (effects, details.map(Page.sentence))
        if end != nil {
            // The effects are in the present tense, and an app that was "up again" may be down now.
            let isInTitle: Bool = apps.allSatisfy { title.contains($0) }
            text = isInTitle ? "" : "\(Words.list(apps)) \(apps.count == 1 ? "was" : "were") down."
            if !effects.isEmpty { lines.insert("At its end, lbd reported: “\(effects)”", at: 0) }
        }
        let cure: Markup =
            advice.map { "<p>\($0) \(command.map { "<code>\($0)</code>" as Markup } ?? .none)</p>" } ?? .none
        let paragraphs: [Markup] = lines.map { "<p>\($0)</p>" }
        let more: Markup =
            lines.isEmpty ? .none : "<details id=\"about-\(anchor)\"><summary>Details</summary>\(paragraphs)</details>"
        let tone: Tone = end != nil ? .calm : apps.isEmpty ? .warning : .alarm
        return """
            <li id="\(anchor)" class="\(tone.rawValue)" tabindex="-1"><b>\(first)</b> \(text)\(cure)\(more)</li>
            """
    }
}
