/// Finds the sources of a loop that are stuck. Even if the loop turns, one of them may never get its turn.
struct Progress {
    /// A source, as one look finds it.
    struct Source: Hashable {
        /// Differs from the numbers of all other sources, past ones too.
        var id: UInt64
        /// The `#fileID` of the file that asked for it.
        var owner: String
        /// Whether its handler is to run: its time has come, or its descriptor is ready.
        var isDue: Bool
        /// How often its handler has run.
        var runs: UInt64
    }

    /// For each source that was due at the last look, how often its handler had run by then.
    private var due: [UInt64: UInt64] = [:]

    /// The owners of the sources that are stuck, ascending. A source is stuck if it was due at the last look and is due
    /// now, without a run in between. Between two calls there must be enough time for a healthy loop to serve every
    /// source.
    mutating func stuckOwners(among sources: [Source]) -> [String] {
        let last = due
        due = [:]
        for source in sources where source.isDue { due[source.id] = source.runs }
        return Set(sources.filter { $0.isDue && last[$0.id] == $0.runs }.map(\.owner)).sorted()
    }
}
