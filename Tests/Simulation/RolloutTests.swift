import TestTier
import Testing
import Wire

/// Pods are rolled from node to node while nodes lose the API server. The rules are in `World+Fitness`.
@Suite(.slow) struct RolloutTests {
    private func run(_ seeds: Seeds, test: String = #function, _ configure: (inout Scenario, UInt64) -> Void) {
        for seed in seeds.numbers {
            var scenario = Scenario()
            configure(&scenario, seed)
            var world = World(seed: seed, scenario)
            world.run()
            if let violation = world.checker.violation {
                Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: test, suite: "RolloutTests"))")
            }
        }
    }

    /// Nothing else goes wrong but for lost packets, so the rules hold all the time.
    @Test(arguments: Seeds.batches(of: .rollouts)) func theRightNodeAnnounces(seeds: Seeds) {
        run(seeds) { scenario, seed in
            scenario.useRollouts(seed.isMultiple(of: 2) ? .fair : .drizzle)
            scenario.failsBack = seed % 5 == 4
        }
    }

    /// Beside all other faults, most of the rules hold only once those have ended.
    @Test(arguments: Seeds.batches(of: .rolloutsAmongFaults)) func theRulesHoldAmongOtherFaults(seeds: Seeds) {
        run(seeds) { scenario, _ in
            scenario.useRollouts(nil)
            scenario.turmoil = .seconds(80)
        }
    }
}
