import Reporting
import System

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
    /// The gossip's words for the state of a node.
    private static let states = ["alive": "online", "dead": "offline"]

    /// The oldest first.
    var history: [HistoryEntry]
    /// Now, in whole seconds since 1970 began (UTC).
    var now: Int

    /// The part of the page.
    var section: Markup {
        // A move is recorded a moment after it happened.
        let lately = history.filter { $0.time > now - Self.periodSeconds }.sorted { $0.time < $1.time }
        let lines = Likeness.folded(lately.reversed()).prefix(Self.lineLimit).map { entry, others -> Markup in
            let times = others > 0 ? " And \(others) more like it." : entry.times.map { " \($0) times." } ?? ""
            let machine = WallClock.text(entry.time, format: "%FT%TZ", isUTC: true)
            let clock = WallClock.text(entry.time, format: "%a %H:%M:%S")
            return """
                <li class="\(entry.kind.rawValue)"><details><summary><time datetime="\(machine)">\(clock)</time> \
                <span>\(message: Self.sentence(entry))\(times)</span></summary>\
                <p>\(message: entry.text)</p></details></li>
                """
        }
        let list: Markup = lines.isEmpty ? "<p>Nothing.</p>" : .list(lines, few: Self.fewLines, id: "more-events")
        return "<section id=\"past\"><h3>The last 24 hours</h3>\(list)</section>"
    }

    /// What happened, without the cause and the cure, which follow a colon or a semicolon in lbd's messages.
    static func sentence(_ entry: HistoryEntry) -> String {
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
        if words.count > 3, words[0] == "node", words[2] == "is", let state = states[words[3]] {
            words[3...] = [state]
        }
        // In "192.168.2.128 of home/web", the Service says more than the address.
        if entry.kind == .move, let of = words.firstIndex(of: "of"), of > 0 { words.removeSubrange(of - 1...of) }
        let short = words.joined(separator: " ")
        return text.hasPrefix("\"") ? short + "." : Page.sentence(short)
    }
}
