import Reporting

/// The last seven days: a strip for each app, and the incidents that are over.
struct Week {
    /// How many strips and incidents are shown before the rest is folded.
    private static let (fewStrips, fewIncidents): (Int, Int) = (12, 5)

    private let status: NodeStatus
    private let availability: Availability
    private let now: Int
    private let titles: [String: String]

    init(_ status: NodeStatus, _ availability: Availability, nowSeconds: Int) {
        (self.status, self.availability, now) = (status, availability, nowSeconds)
        let incidents: [Incident] = availability.past + (status.incidents ?? [])
        titles = Dictionary(incidents.map { ($0.anchor, $0.title) }) { $1 }
    }

    /// The strip of a node.
    func strip(ofNode name: String) -> Markup {
        Strip(availability.tracks[Availability.key(node: name)] ?? [], nowSeconds: now).markup(titles: titles)
    }

    /// The part of the page.
    var section: Markup {
        let rows: [Markup] = status.distinctApps.compactMap { app in
            guard let changes = availability.tracks[Availability.key(app: app.name)] else { return nil }
            let strip = Strip(changes, nowSeconds: now)
            return """
                <li data-state="\(app.state.rawValue)"><b>\(app.name)</b> \
                <small>\(Strip.words(app.state)); \(strip.summary)</small>\(strip.markup(titles: titles))</li>
                """
        }
        let past: [Markup] = availability.past.reversed().map(\.markup)
        let list: Markup = .list(past, few: Self.fewIncidents, id: "more-past")
        let incidents: Markup = past.isEmpty ? .none : "<div class=\"incidents\"><h3>Past incidents</h3>\(list)</div>"
        return """
            <section id="week"><h2>The last 7 days</h2>\(Strip.legend)\
            <div class="strips">\(Markup.list(rows, few: Self.fewStrips, id: "more-strips"))</div>\(incidents)</section>
            """
    }
}

extension Incident {
    /// The list item, with the cure and the details folded.
    var markup: Markup {
        let first: [Markup] = heading.map {
            "\($0.words)\($0.time.map { Markup.time($0, withSeconds: false) } ?? .none)"
        }
        let cure: Markup =
            advice.map { "<p>\($0) \(command.map { "<code>\($0)</code>" as Markup } ?? .none)</p>" } ?? .none
        let lines: [Markup] = details.map { "<p>\(Page.sentence($0))</p>" }
        let more: Markup =
            lines.isEmpty ? .none : "<details id=\"about-\(anchor)\"><summary>Details</summary>\(lines)</details>"
        return """
            <li id="\(anchor)" tabindex="-1"><b>\(first)</b> \
            \(effects)\(cure)\(more)</li>
            """
    }
}
