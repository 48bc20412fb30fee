import TestTier
import Testing
import Wire

/// One fault after another, each in the state that the previous one has left.
@Suite(.long) struct RoundsTests {
    /// A node that has just started or returned claims an address as fast as any other, or is not waited for. After a
    /// planned stop the next node in the order may have to take over, after the time that the first has for fetching
    /// the connections; nothing is lost meanwhile.
    @Test(arguments: [3, 7]) func everyDeadOwnerIsReplacedInTime(nodes: Int) {
        let count = max(Sample.rounds.count / 25, 1)
        let seeds = Seeds.number("SIM_SEED").map { $0..<($0 + 1) } ?? 0..<count
        for seed in seeds {
            let rounds = Rounds(seed: seed, nodes: nodes, count: 30, withoutServer: 10, .fair)
            #expect(rounds.problem == nil, "seed \(seed)")
            #expect(rounds.samples.count >= 140, "seed \(seed)")
            let late = rounds.samples.filter { sample in
                sample.time > FailoverTests.aim + (sample.fault == .stopped ? .milliseconds(500) : .zero)
            }
            #expect(late.isEmpty, "seed \(seed)")
        }
    }
}
