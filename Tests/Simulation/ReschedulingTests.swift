import TestTier
import Testing
import Wire

/// The only pod of a lost node is evicted in time, no other fault evicts one, and no taint is left.
@Suite(.slow) struct ReschedulingTests {
    /// Faults that look like a lost node. In each, a single guard stands in the way.
    enum FalseAlarm: CaseIterable {
        case onlyProgramsAreSilent, kubeletRenews, leaderIsCutOff, mostNodesVanish, shortOutages

        func run(seed: UInt64, with blindness: ReschedulingRun.Blindness? = nil) -> ReschedulingRun {
            var run = ReschedulingRun(seed: seed, nodeCounts: self == .leaderIsCutOff ? 2...2 : 3...5)
            run.blindness = blindness
            let (others, time) = (run.world.daemons.indices.filter { $0 != run.leader }, Duration.seconds(30))
            if self != .kubeletRenews { run.stoppedKubelets = Set(others) }
            switch self {
            case .onlyProgramsAreSilent: run.world.freeze(others[0], for: time)
            case .kubeletRenews: run.world.isolate(others[0], until: run.world.now.advanced(by: time))
            case .leaderIsCutOff: run.world.isolate(run.leader, until: run.world.now.advanced(by: time))
            case .mostNodesVanish:
                // They return one after another, as after a switch's restart.
                for (rank, index) in others.enumerated() { run.unplug([index], for: time + .seconds(2 * rank)) }
            case .shortOutages:
                for _ in 0..<3 {
                    run.unplug([others[0]], for: .milliseconds(9_900))
                    run.pass(.seconds(12))
                }
            }
            run.pass(time + .seconds(15))
            return run
        }
    }

    @Test(arguments: FalseAlarm.allCases, Seeds.batches(of: .lostNodes))
    func aFalseAlarmChangesNothing(alarm: FalseAlarm, seeds: Seeds) {
        for seed in seeds.numbers {
            let run = alarm.run(seed: seed)
            let (count, violation) = (run.taintCount + run.evictedAt.count, run.world.checker.violation)
            #expect(count == 0 && violation == nil, "seed \(seed)")
        }
    }

    @Test(
        arguments: zip(FalseAlarm.allCases, [ReschedulingRun.Blindness.replies, .renewals, .ownIsolation, .majority]))
    func withoutItsGuardItWouldTaint(alarm: FalseAlarm, blindness: ReschedulingRun.Blindness) {
        let count = alarm.run(seed: 1, with: blindness).taintCount
        #expect(count > 0)
    }

    /// In half of the seeds the lost node is the leader. The other daemons restart before it returns.
    @Test(arguments: Seeds.batches(of: .lostNodes)) func aLostNodesPodIsEvictedInTime(seeds: Seeds) {
        for seed in seeds.numbers {
            var run = ReschedulingRun(seed: seed, nodeCounts: 2...5)
            let (index, cut) = ((run.leader + Int(seed % 2)) % run.world.daemons.count, run.world.now)
            run.unplug([index], for: .seconds(45))
            run.pass(.seconds(14))
            let times = run.evictedAt.mapValues(cut.duration)
            #expect(times.count == 1 && times[index] ?? .zero > .seconds(10), "seed \(seed)")
            for each in run.world.daemons.indices where each != index {
                run.world.end(each, startsAgainWithin: .seconds(3))
            }
            run.pass(.seconds(30))
            let meanwhile = run.tainted
            run.pass(.seconds(10))
            let (left, count, violation) = (run.tainted, run.taintCount, run.world.checker.violation)
            #expect(meanwhile.count == 1 && left == [] && count == 1 && violation == nil, "seed \(seed)")
        }
    }

    @Test(arguments: Seeds.batches(of: .rescheduling)) func amongFaultsOnlyUnpluggedNodesLosePods(seeds: Seeds) {
        for seed in seeds.numbers {
            var run = ReschedulingRun(seed: seed, nodeCounts: 3...5)
            var rng = PRNG(seed: seed)
            let nodes = run.world.daemons.indices
            let index = Int.random(in: nodes, using: &rng)
            for round in 0..<16 {
                if round % 8 == 0 { run.unplug([index], for: .seconds(Int.random(in: 12...35, using: &rng))) }
                let fault = (Fault.ofDaemons + [.cutOff, .drop]).randomElement(using: &rng) ?? .stall
                run.world.make(fault, of: Int.random(in: nodes, using: &rng))
                run.pass(.seconds(5))
            }
            run.world.makePeace()
            run.pass(.seconds(30))
            let (evicted, left, violation) = (Set(run.evictedAt.keys), run.tainted, run.world.checker.violation)
            #expect(evicted.isSubset(of: [index]) && left == [] && violation == nil, "seed \(seed)")
        }
    }
}
