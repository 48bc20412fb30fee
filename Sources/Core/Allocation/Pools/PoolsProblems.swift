/// The problems in the newest configuration, the rest of which is used. Each is reported once in the journal, and once
/// in a Kubernetes Event.
struct PoolsProblems {
    private var all: [PoolsProblem] = []
    private var dueInJournal: [PoolsProblem] = []
    private var dueInEvents: [PoolsProblem] = []

    /// For the status; nil if there are none.
    var summary: String? { all.first.map { $0.problem + (all.count > 1 ? ", and \(all.count - 1) more" : "") } }

    mutating func replace(with new: [PoolsProblem]) {
        guard new != all else { return }
        dueInJournal = new.filter { !all.contains($0) }
        all = new
    }

    /// Writes the new problems to the journal, and queues them for Kubernetes Events.
    mutating func logNewProblems(in turn: inout Turn) {
        for each in dueInJournal { turn.log(.error, .poolsRefused, each.problem) }
        dueInEvents = dueInJournal + dueInEvents.filter(all.contains)
        dueInJournal = []
    }

    /// Removes and returns the problems that no Event has reported yet.
    mutating func drainProblemsForEvents() -> [PoolsProblem] {
        defer { dueInEvents = [] }
        return dueInEvents
    }
}
