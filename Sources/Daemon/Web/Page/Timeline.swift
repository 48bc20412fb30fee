import Reporting

/// What happened in the last day, in short sentences. Each unfolds into the journal's full text.
struct Timeline {
    private static let periodSeconds = 86_400
    /// How many lines are shown at once, and how many at all.
    private static let (fewLines, lineLimit) = (8, 200)
    /// Beginnings in the journal that need the context of a daemon's log.
    private static let beginnings = [
        ("gossip: member ", "node "), ("gossip: ", ""), ("started on node ", "lbd started on "),
        ("stopping: ", "lbd stopped: "), ("active pools: ", "pools loaded: "),
    ]

    /// The oldest first.
    var history: [HistoryEntry]
    /// Now, in whole seconds since 1970 began (UTC).
    var now: Int
    /// The names of the nodes, which keep their case at the beginning of a sentence.
    var nodes: Set<String>

    /// The part of the page.
    var section: Markup {
        // A move is recorded a moment after it happened.
        let lately = history.filter { $0.time > now - Self.periodSeconds }.sorted { $0.time < $1.time }
        let lines = Likeness.folded(lately.reversed()).prefix(Self.lineLimit).map { entry, others -> Markup in
            let times = others > 0 ? " And \(others) more like it." : entry.times.map { " \($0) times." } ?? ""
            return """
                <li class="\(entry.kind.rawValue)"><details><summary>\(Markup.time(entry.time, withSeconds: true)) \
                <span>\(Self.sentence(entry, nodes: nodes))\(times)</span></summary>\
                <p>\(entry.text)</p></details></li>
                """
        }
        let list: Markup = lines.isEmpty ? "<p>Nothing.</p>" : .list(lines, few: Self.fewLines, id: "more-events")
        return "<section id=\"past\"><h3>The last 24 hours</h3>\(list)</section>"
    }

    /// What happened, without the cause and the cure, which follow a colon or a semicolon in lbd's messages.
    static func sentence(_ entry: HistoryEntry, nodes: Set<String> = []) -> String {
        var text = entry.text
        if let (old, new) = beginnings.first(where: { text.hasPrefix($0.0) }) { text = new + text.dropFirst(old.count) }
        var (words, isInBrackets): ([String], Bool) = ([], false)
        for word in text.split(separator: " ") {
            // A single word before a colon is a subject, such as a file.
            let isLast = (word.hasSuffix(":") || word.hasSuffix(";")) && !words.isEmpty
            isInBrackets = isInBrackets || word.hasPrefix("(")
            if !isInBrackets { words.append(String(word.dropLast(isLast ? 1 : 0).filter { $0 != "\"" })) }
            isInBrackets = isInBrackets && !word.contains(")")
            if isLast { break }
        }
        // In "192.168.2.128 of home/web", the Service says more than the address.
        if entry.kind == .move, let of = words.firstIndex(of: "of"), of > 0 { words.removeSubrange(of - 1...of) }
        let short = words.joined(separator: " ")
        guard text.hasPrefix("\"") || nodes.contains(words.first ?? "") else { return Page.sentence(short) }
        return short.hasSuffix(".") ? short : short + "."
    }
}
