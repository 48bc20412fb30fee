import TestTier
import Testing
import Wire

@testable import Balancer

/// Requests keep away from the pods of failed nodes, and from no others.
@Suite struct BypassTests {
    /// From a host's death to the last lost request.
    private static let aim = Duration.milliseconds(400)
    /// The same if its daemon was not running, so that it is only probed once a second.
    private static let aimWithoutHeartbeats = Duration.milliseconds(1_800)

    /// From a host's boot until no table is left.
    private static let recovery = Duration.seconds(145)

    /// Hosts lose power, reboot and lose their links, the control plane among them, while daemons fail too.
    @Test(.slow, arguments: Seeds.batches(of: .pods)) func theRulesHoldWhenHostsFail(seeds: Seeds) {
        for seed in seeds.numbers {
            var scenario = Scenario()
            scenario.useFailingHosts(seed % 4 == 3 ? .drizzle : .fair)
            scenario.weather?.wirelessPercent = seed % 5 == 0 ? 30 : 0
            var world = World(seed: seed, scenario)
            world.run()
            report(world, seed: seed)
        }
    }

    /// Daemons crash, stop, freeze and restart, on hosts that are well.
    @Test(arguments: Seeds.batches(of: .podsOfFailingDaemons)) func noFaultOfADaemonCausesABypass(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasPods = true
        scenario.nodeCounts = 2...5
        scenario.weather = .fair
        scenario.weather?.faults = Fault.ofDaemons
        scenario.weather?.faultInterval = .seconds(2)
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.pass(.seconds(40))
            world.checker.require(world.requests.bypassCount == 0, "a node was bypassed", at: world.now)
            report(world, seed: seed)
        }
    }

    /// Requests are lost for a moment, and none while the node is off, boots and starts its pods, or until
    /// kube-proxy has caught up.
    @Test(.slow, arguments: Seeds.batches(of: .powerCuts)) func aPowerCutLosesRequestsBriefly(seeds: Seeds) {
        for seed in seeds.numbers {
            var (world, index) = Self.world(seed: seed, hasPolicy: seed % 2 == 1)
            let hasHeartbeats = seed % 3 != 0
            if !hasHeartbeats {
                world.end(index, startsAgainWithin: .seconds(3_600))
                world.pass(.seconds(1) + world.duration(within: .seconds(2)))
            }
            let (cut, time) = (world.now, Duration.seconds(seed % 4 == 0 ? 55 : 4))
            world.cutPower(index, for: time)
            world.pass(time + Self.recovery)
            let outage = cut.duration(to: world.requests.lastLoss ?? cut)
            Log.line("requests were lost for \(outage), \(hasHeartbeats ? "with" : "without") heartbeats", at: cut)
            let aim = hasHeartbeats ? Self.aim : Self.aimWithoutHeartbeats
            world.checker.require(outage > .zero && outage <= aim, "requests were lost for \(outage)", at: cut)
            world.checkTables()
            report(world, seed: seed)
        }
    }

    @Test(.slow, arguments: Seeds.batches(of: .reboots)) func aPlannedRebootLosesNoRequest(seeds: Seeds) {
        for seed in seeds.numbers {
            var (world, index) = Self.world(seed: seed)
            world.reboot(index)
            world.pass(.seconds(6))
            world.bootAllHosts()
            world.pass(Self.recovery + .seconds(3))
            world.checker.require(world.requests.bypassCount > 0, "the node was not bypassed", at: world.now)
            if let loss = world.requests.lastLoss { world.checker.require(false, "a request was lost", at: loss) }
            world.checkTables()
            report(world, seed: seed)
        }
    }

    /// Another node's daemon is restarted while a node is off or starts its pods. In half of the runs that node has
    /// the control plane.
    @Test(.slow, arguments: Seeds.batches(of: .restartsInABypass)) func aRestartKeepsTheBypass(seeds: Seeds) {
        for seed in seeds.numbers {
            var (world, index) = Self.world(seed: seed)
            index = world.controlPlane ?? index
            world.cutPower(index, for: .seconds(8))
            world.pass(Self.aim)
            world.requests.lastLoss = nil
            world.pass(world.duration(within: .seconds(12)))
            world.deliver(.restart, to: world.daemons[(index + 1) % world.daemons.count])
            world.pass(Self.recovery + .seconds(8))
            if let loss = world.requests.lastLoss { world.checker.require(false, "a request was lost", at: loss) }
            world.checkTables()
            report(world, seed: seed)
        }
    }

    @Test(arguments: Seeds.batches(of: .briefCableFaults)) func aBriefLinkLossResetsNoConnection(seeds: Seeds) {
        for seed in seeds.numbers {
            var (world, index) = Self.world(seed: seed, hasPolicy: seed % 3 == 0)
            world.setLink(false, of: world.daemons[index])
            world.pass(.seconds(5) - world.duration(within: seed % 2 == 0 ? .milliseconds(100) : .seconds(5)))
            world.setLink(true, of: world.daemons[index])
            world.pass(.seconds(4))
            world.checker.require(world.requests.resetCount == 0, "connections were reset", at: world.now)
            world.checkTables()
            report(world, seed: seed)
        }
    }

    /// A cluster at rest, and one of its nodes.
    private static func world(seed: UInt64, hasPolicy: Bool = false) -> (World, Int) {
        var scenario = Scenario()
        scenario.hasPods = true
        scenario.nodeCounts = 2...5
        (scenario.weather, scenario.proxyLag, scenario.hasPolicy) = (.fair, .seconds(25), hasPolicy)
        var world = World(seed: seed, scenario)
        world.pass(.seconds(8) + world.duration(within: .seconds(8)))
        let index = Int.random(in: world.daemons.indices, using: &world.rng)
        return (world, index)
    }

    private func report(_ world: World, seed: UInt64, test: String = #function) {
        guard let violation = world.checker.violation else { return }
        Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: test, suite: "BypassTests"))")
    }
}
