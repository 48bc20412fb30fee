import TestTier
import Testing
import Wire

@testable import Rescheduling

/// The only pod of a lost node is evicted in time, no other fault evicts one, no taint is left, and no app stays down
/// unreported.
@Suite(.slow) struct ReschedulingTests {
    /// Faults that look like a lost node. In each, a single guard prevents the taint.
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
    func aFalseAlarmTaintsANodeWithoutItsGuard(alarm: FalseAlarm, blindness: ReschedulingRun.Blindness) {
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
            run.deployments.isRegistryUp = seed % 2 == 0
            for round in 0..<16 {
                if round % 8 == 0 { run.unplug([index], for: .seconds(Int.random(in: 12...35, using: &rng))) }
                let fault = (Fault.ofDaemons + [.cutOff, .drop]).randomElement(using: &rng) ?? .stall
                run.world.make(fault, of: Int.random(in: nodes, using: &rng))
                run.pass(.seconds(5))
            }
            run.world.endFaults()
            run.pass(.seconds(30))
            let (evicted, left) = (Set(run.evictedAt.keys), run.tainted)
            let app = run.world.daemons[index].name
            for _ in 0..<60 where run.deployments.node(of: app) == nil { run.pass(.seconds(1)) }
            let isSettled = run.deployments.node(of: app) != nil || run.records.contains(where: \.isGivenUp)
            let violation = run.world.checker.violation
            #expect(evicted.isSubset(of: [index]) && left == [] && isSettled && violation == nil, "seed \(seed)")
        }
    }

    /// The registry is down, and the scheduler chooses other nodes `misses` times after the node's return. The daemon
    /// that has evicted the pod ends at once, and its successor in the middle of the attempts, which may cost one.
    private func withoutRegistry(seed: UInt64, misses: Int, blindness: ReschedulingRun.Blindness? = nil)
        -> (run: ReschedulingRun, app: String)
    {
        var run = ReschedulingRun(seed: seed, nodeCounts: 3...5)
        let (first, count) = (run.leader, run.world.daemons.count)
        let (index, other) = ((first + 1) % count, run.world.daemons[first].name)
        let app = run.world.daemons[index].name
        (run.deployments.isRegistryUp, run.deployments.preferred, run.blindness) = (false, [other], blindness)
        run.unplug([index], for: .seconds(30))
        for _ in 0..<300 where run.evictedAt.isEmpty { run.pass(.milliseconds(50)) }
        run.world.freeze(first, for: .seconds(200))
        for second in 0..<110 {
            if run.deployments.placements[app, default: []].count > misses { run.deployments.preferred = [app] }
            if second == 30 { run.world.end(run.leader, startsAgainWithin: .seconds(3)) }
            run.pass(.seconds(1))
        }
        return (run, app)
    }

    @Test(arguments: [0, 4, 8], Seeds.batches(of: .lostNodes))
    func aReplacementWithoutItsImageGoesBack(misses: Int, seeds: Seeds) {
        for seed in seeds.numbers {
            let (run, app) = withoutRegistry(seed: seed, misses: misses)
            let (node, count) = (run.deployments.node(of: app), run.deployments.placements[app]?.count)
            let (taints, violation) = (run.taintCount, run.world.checker.violation)
            #expect(node == app && count == misses + 2 && taints == 1 && violation == nil, "seed \(seed)")
        }
    }

    @Test func anAppStaysDownWithoutTheStoredRecords() {
        let (run, app) = withoutRegistry(seed: 1, misses: 0, blindness: .records)
        let node = run.deployments.node(of: app)
        #expect(node == nil)
    }

    @Test(arguments: Seeds.batches(of: .lostNodes)) func anAppIsReportedAsStuckAfterTenEvictions(seeds: Seeds) {
        for seed in seeds.numbers {
            var (run, app) = withoutRegistry(seed: seed, misses: 99)
            let (count, reported) = (run.deployments.placements[app]?.count, run.records.map(\.status?.knownState))
            run.deployments.isRegistryUp = true
            run.pass(.seconds(100))
            let (left, later) = (run.records, run.deployments.placements[app]?.count)
            #expect([10, 11].contains(count) && later == count && reported == [.stuck] && left == [], "seed \(seed)")
        }
    }

    /// The scheduler prefers the second node. If that fails only with the eviction, it does get the replacement.
    @Test(arguments: [true, false], Seeds.batches(of: .lostNodes))
    func aSecondFailureOnlyDelaysTheReplacement(isEarly: Bool, seeds: Seeds) {
        for seed in seeds.numbers {
            var run = ReschedulingRun(seed: seed, nodeCounts: 4...5)
            let indices = [0, 1].map { (run.leader + Int(seed % 3) + $0) % run.world.daemons.count }
            let (names, cut) = (indices.map { run.world.daemons[$0].name }, run.world.now)
            run.deployments.preferred = [names[1]]
            run.unplug([indices[0]], for: .seconds(100))
            for _ in 0..<(isEarly ? 100 : 300) where run.evictedAt.isEmpty { run.pass(.milliseconds(50)) }
            run.unplug([indices[1]], for: .seconds(100))
            run.pass(.seconds(14))
            let time = run.evictedAt[indices[0]].map(cut.duration) ?? .zero
            run.pass(.seconds(6))
            let hosts = names.compactMap(run.deployments.node).filter { !names.contains($0) }
            let (count, violation) = (run.deployments.placements[names[0]]?.count, run.world.checker.violation)
            #expect(hosts.count == 2 && count == (isEarly ? 1 : 2) && violation == nil, "seed \(seed)")
            #expect(time > .seconds(isEarly ? 15 : 10), "seed \(seed)")
        }
    }
}
