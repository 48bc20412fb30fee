import TestTier
import Testing
import Wire

@testable import Balancer

/// The nodes have an address of their own, which goes where the check passes.
@Suite struct HostAddressTests {
    private func run(_ seeds: Seeds, hasCluster: Bool, test: String = #function) {
        var scenario = Scenario()
        scenario.hasHostAddress = true
        scenario.hasCluster = hasCluster
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.run()
            if let violation = world.checker.violation {
                let command = Seeds.command(for: seed, test: test, suite: "HostAddressTests")
                Issue.record("\(violation). Again: \(command)")
            }
        }
    }

    /// Beside Services, and beside all other faults.
    @Test(.slow, arguments: Seeds.batches(of: .hostAddresses)) func theRulesHoldForHostAddresses(seeds: Seeds) {
        run(seeds, hasCluster: true)
    }

    /// The hosts have no Kubernetes.
    @Test(arguments: Seeds.batches(of: .withoutCluster)) func theRulesHoldWithoutACluster(seeds: Seeds) {
        run(seeds, hasCluster: false)
    }

    /// A check fails while all nodes are healthy: another node has the address within moments, and some node announces
    /// it at all times.
    @Test(.long) func anOwnerWhoseCheckFailsIsReplacedWithoutAGap() {
        var runCount = 0
        for seed in UInt64(0)..<50 {
            var scenario = Scenario()
            scenario.weather = .fair
            scenario.hasHostAddress = true
            scenario.hasCluster = seed.isMultiple(of: 2)
            var world = World(seed: seed, scenario)
            world.pass(.seconds(20))
            world.hostChecks = world.daemons.map { _ in true }
            for daemon in world.daemons { world.reportHostCheck(to: daemon) }
            world.pass(.seconds(1))
            // Checks fail by themselves, too: one other has to pass.
            guard let owner = world.hostOwners.first,
                world.daemons.contains(where: { $0 !== owner && world.hostChecks[$0.index] })
            else { continue }
            runCount += 1
            world.hostChecks[owner.index] = false
            world.reportHostCheck(to: owner)
            let begin = world.now
            world.pass(until: begin.advanced(by: .seconds(5))) {
                $0.hostOwners.first !== owner || $0.hostOwners.isEmpty
            }
            #expect(world.hostOwners.first.map { $0 !== owner } == true, "seed \(seed)")
            #expect(begin.duration(to: world.now) < .milliseconds(100), "seed \(seed)")
        }
        #expect(runCount >= 45)
    }
}

extension World {
    /// The nodes that announce the host address.
    fileprivate var hostOwners: [Daemon] {
        daemons.filter { $0.claims.keys.contains { $0.address == Self.hostAddress } }
    }
}
