import ClusterState

/// The mistakes in the newest configuration, the rest of which counts. Each is told once in the journal, and once in a
/// Kubernetes Event.
struct PoolsMistakes {
    private var all: [PoolsMistake] = []
    private var dueInJournal: [PoolsMistake] = []
    private var dueInEvents: [PoolsMistake] = []

    /// For the status; nil if there are none.
    var summary: String? { all.first.map { $0.problem + (all.count > 1 ? ", and \(all.count - 1) more" : "") } }

    mutating func replace(with new: [PoolsMistake]) {
        guard new != all else { return }
        dueInJournal = new.filter { !all.contains($0) }
        all = new
    }

    /// Writes the new ones into the journal.
    mutating func record(in turn: inout Turn) {
        for mistake in dueInJournal { turn.record(.error, .poolsRefused, mistake.problem) }
        dueInEvents = dueInJournal + dueInEvents.filter(all.contains)
        dueInJournal = []
    }

    /// Those that no Event has told yet.
    mutating func takeUntold() -> [PoolsMistake] {
        defer { dueInEvents = [] }
        return dueInEvents
    }
}
