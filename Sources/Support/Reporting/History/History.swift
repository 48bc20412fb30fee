import FoundationEssentials
import Wire

/// What happened last, the oldest first. It is kept in a few small files, so that one more entry costs one small write.
struct History {
    /// The most entries that are kept.
    static let limit = 1_000
    /// How many entries a file has.
    static let fileLength = 100
    /// How many files there are. One more than needed: the newest begins while the oldest is still complete.
    static let fileCount = limit / fileLength + 1

    /// More entries than there can ever be: a larger number in a file is damage.
    private static let mostEver = 1 << 48

    /// The contents of a file.
    struct File: Codable {
        /// The number of its first entry, counted from the first ever.
        var first: Int
        var entries: [HistoryEntry]
    }

    private(set) var entries: [HistoryEntry] = []
    /// The number of `entries[0]`, counted from the first ever.
    private var first = 0
    /// The lowest number of an entry that is not in its file yet; nil if all are.
    private var unsaved: Int?

    /// The history in `files`; those that cannot be read are left out.
    init(files: [[UInt8]]) {
        let read = files.compactMap { try? JSONDecoder().decode(File.self, from: Data($0)) }
            .filter { (0..<Self.mostEver).contains($0.first) && (1...Self.fileLength).contains($0.entries.count) }
            .sorted { $0.first < $1.first }
        guard let last = read.last else { return }
        entries = Array(read.flatMap(\.entries).suffix(Self.limit))
        // Where a file is missing, the older ones are counted as if they followed each other.
        first = last.first + last.entries.count - entries.count
    }

    /// Whether there is something to save.
    var isUnsaved: Bool { unsaved != nil }

    /// Adds an entry. One that repeats the last counts with it.
    mutating func append(_ entry: HistoryEntry) {
        if let last = entries.last, last.isRepeated(by: entry) {
            entries[entries.count - 1].time = entry.time
            entries[entries.count - 1].times = (last.times ?? 1) &+ 1
        } else {
            entries.append(entry)
            if entries.count > Self.limit {
                first += entries.count - Self.limit
                entries.removeFirst(entries.count - Self.limit)
            }
        }
        unsaved = min(unsaved ?? .max, first + entries.count - 1)
    }

    /// The files that have changed, by their numbers from 0 on.
    mutating func drainUnsaved() -> [(number: Int, contents: [UInt8])] {
        guard let unsaved else { return [] }
        self.unsaved = nil
        let numbers = max(unsaved, first) / Self.fileLength...(first + entries.count - 1) / Self.fileLength
        return numbers.map { number in
            let range =
                max(number * Self.fileLength, first)..<min((number + 1) * Self.fileLength, first + entries.count)
            let file = File(
                first: range.lowerBound, entries: Array(entries[range.lowerBound - first..<range.upperBound - first]))
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            return (number % Self.fileCount, (try? encoder.encode(file)).map { printable(json: Array($0)) } ?? [])
        }
    }
}
