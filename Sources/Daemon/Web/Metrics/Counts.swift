import KubeWatch
import Model
import System
import Wire

/// What the daemon counts for the metrics while it runs.
package struct Counts {
    /// The most writes whose duration is measured at a time.
    private static let writeLimit = 1_024

    /// When the daemon started, in seconds since 1970 began (UTC).
    var startedAt = WallClock.now
    /// Changes of objects that the API server reported.
    private(set) var updates: UInt64 = 0
    /// Writes that the API server refused or did not answer.
    private(set) var failedWrites: UInt64 = 0
    /// How long the API server took for each write.
    private(set) var writes = Histogram(bounds: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10])
    /// How many addresses this node took over from another one, by reason.
    private(set) var takeovers: [Move.Reason: UInt64] = [:]
    /// How long no node had heard an owner when this one took its addresses over.
    private(set) var silences = Histogram(bounds: [0.1, 0.15, 0.2, 0.25, 0.3, 0.5, 1, 2.5, 5, 10, 30])

    private var begun: [UInt64: Instant] = [:]

    package init() {}

    /// Counts a change in the cluster.
    package mutating func countChange(_ change: Change) {
        switch change {
        case .upserted, .deleted: updates += 1
        case .synced, .interrupted, .forbidden: break
        }
    }

    /// Counts a move, if the addresses came to `node` from another one.
    package mutating func countTakeover(_ move: Move, at node: String) {
        guard move.to == node, move.from != nil else { return }
        takeovers[move.reason, default: 0] += UInt64(move.addresses.count)
        if let silence = move.silence { silences.observe(silence) }
    }

    /// A write begins.
    package mutating func begin(_ id: UInt64, at now: Instant) {
        if begun.count < Self.writeLimit { begun[id] = now }
    }

    /// A write has ended.
    package mutating func finish(_ id: UInt64, _ outcome: Outcome, at now: Instant) {
        if let start = begun.removeValue(forKey: id) { writes.observe(start.duration(to: now)) }
        switch outcome {
        // Another client changed the object first, which is normal.
        case .done, .conflict, .notFound: break
        case .forbidden, .rejected, .busy, .unanswered: failedWrites += 1
        }
    }
}
