import TestTier
import Testing

@testable import Forwarding

/// A node reports a defect only if it cannot deliver and another can, and then it does.
@Suite struct WorldTests {
    private static let seeds: Range<UInt64> = 0..<100

    @Test(.slow) func onlyANodeThatIsWorseOffReportsADefect() {
        var found = 0
        for seed in Self.seeds {
            var world = World(seed: seed)
            let violation = world.run()
            #expect(violation == nil, "seed \(seed)")
            if world.hasFoundFault { found += 1 }
        }
        #expect(found > Self.seeds.count / 10)
    }

    @Test(arguments: Forwarding.DataPathChecker.Mutation.allCases)
    func aPlantedBugIsFound(mutation: Forwarding.DataPathChecker.Mutation) {
        let isFound = Self.seeds.contains {
            var world = World(seed: $0, mutation: mutation)
            return world.run()?.contains("without cause") == true
        }
        #expect(isFound)
    }
}
