import Reporting

/// Finds lines that say the same of other names and numbers, so that hundreds of them do not bury the rest.
enum Likeness {
    /// How many alike events are listed one by one.
    private static let listLimit = 3
    /// The longest pause between two alike events that belong together.
    private static let pauseSeconds = 60

    /// `text` with only the letters that are not in quotes.
    static func pattern(of text: String) -> String {
        let parts = text.split(separator: "\"", omittingEmptySubsequences: false)
        return stride(from: 0, to: parts.count, by: 2).map { parts[$0] }.joined().filter(\.isLetter)
    }

    /// The `entries`, the newest first. Of a burst of alike ones only the newest is left, with the number of the
    /// others. Those that repeat a text count once.
    static func folded(_ entries: [HistoryEntry]) -> [(entry: HistoryEntry, others: Int)] {
        var entries = entries
        var bursts: [[Int]] = []
        var latest: [String: Int] = [:]
        for (index, entry) in entries.enumerated() {
            let pattern = pattern(of: entry.text)
            if let burst = latest[pattern], let last = bursts[burst].last,
                entries[last].time - entry.time <= pauseSeconds
            {
                bursts[burst].append(index)
            } else {
                latest[pattern] = bursts.count
                bursts.append([index])
            }
        }
        let shown: [(Int, Int)] = bursts.flatMap { burst in
            guard burst.count > listLimit else { return burst.map { ($0, 0) } }
            let repeats = Dictionary(grouping: burst) { entries[$0].text }.values
            for same in repeats where same.count > 1 {
                entries[same[0]].times = same.reduce(0) { $0 &+ (entries[$1].times ?? 1) }
            }
            return repeats.count > listLimit ? [(burst[0], repeats.count - 1)] : repeats.map { ($0[0], 0) }
        }
        return shown.sorted(by: <).map { (entries[$0], $1) }
    }
}
