import System

/// What `lbd status --history` prints for people.
package enum HistoryText {
    /// A line for each entry, the oldest first, with the time of this host.
    package static func text(of entries: [HistoryEntry]) -> String {
        guard !entries.isEmpty else { return "Nothing has happened yet." }
        return entries.flatMap { entry in
            let times = entry.times.map { " (\($0) times)" } ?? ""
            let mark = entry.kind == .error || entry.kind == .warning ? "! " : ""
            let line = "\(WallClock.text(entry.time)) \(mark)\(entry.text)\(times)"
            return TextTable.wrapped(line, otherIndent: 20)
        }.joined(separator: "\n")
    }
}
