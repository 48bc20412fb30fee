import Foundation
import TestTier
import Testing
import Wire

@testable import Balancer

/// Several whole daemons on a virtual API server, a virtual gossip network and a virtual LAN, from seeds. A seed that
/// fails prints how to run it again.
@Suite struct SimulationTests {
    private func run(_ seeds: Seeds, _ scenario: Scenario = Scenario(), test: String = #function) {
        var scenario = scenario
        scenario.restartsAll = true
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.run()
            if let violation = world.checker.violation {
                Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: test))")
            }
        }
    }

    /// A write comes into effect within its time-out or never: no address is ever given twice.
    @Test(arguments: Seeds.batches(of: .writesInTime)) func theRulesHoldWhenWritesEndInTime(seeds: Seeds) {
        run(seeds)
    }

    /// Writes may come into effect a minute late: what they spoil is repaired within five seconds.
    @Test(.slow, arguments: Seeds.batches(of: .lateWrites))
    func theRulesHoldAgainSoonWhenWritesComeLate(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasLateWrites = true
        scenario.peace = .seconds(53)
        run(seeds, scenario)
    }

    /// MetalLB's controller comes and goes: it and lbd's leader never allocate at a time, and no address is given
    /// twice.
    @Test(.slow, arguments: Seeds.batches(of: .besideMetalLB))
    func theRulesHoldBesideMetalLB(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasMetalLB = true
        run(seeds, scenario)
    }

    /// The router's DHCP server gives the addresses, as after `lbd enroll --dhcp`: the current leader renews them.
    @Test(.slow, arguments: Seeds.batches(of: .leased))
    func theRulesHoldWithAddressesFromTheRouter(seeds: Seeds) {
        var scenario = Scenario()
        scenario.useDHCP()
        run(seeds, scenario)
    }

    /// Addresses are announced to a router by BGP: after all faults it reaches each by all nodes that can serve it.
    @Test(.slow, arguments: Seeds.batches(of: .routed))
    func theRouterHasARouteToEachServingNode(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasRouter = true
        // A session that has failed again and again is tried each 30 s.
        scenario.peace = .seconds(98)
        run(seeds, scenario)
    }

    /// MetalLB's custom resources come late, go, and come back within a minute: no address moves.
    @Test(.slow, arguments: Seeds.batches(of: .resources))
    func noAddressMovesWhileResourcesAreAway(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasResources = true
        scenario.turmoil = .seconds(60)
        // A leader that comes last waits for the writes of the one before it.
        scenario.peace = .seconds(53)
        run(seeds, scenario)
    }

    @Test(.long) func aSeedGivesTheSameRunAgain() {
        for seed in UInt64(1)...3 {
            var (first, second) = (World(seed: seed), World(seed: seed))
            first.run()
            second.run()
            #expect(first.trace.digest == second.trace.digest)
            #expect(first.stepCount > 500)
        }
    }
}
