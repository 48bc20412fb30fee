import TestTier
import Testing
import Wire

@testable import Balancer
@testable import Membership

/// A node announces an address only while it can forward the traffic, provided that another node can.
@Suite struct KubeProxyTests {
    /// Beside all other faults kube-proxies die and come back, and are missing at boots.
    @Test(.slow, arguments: Seeds.batches(of: .kubeProxies)) func theRulesHoldWhereKubeProxiesDie(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasKubeProxies = true
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.run()
            world.checkKubeProxies()
            if let violation = world.checker.violation {
                let command = Seeds.command(for: seed, test: "theRulesHoldWhereKubeProxiesDie", suite: "KubeProxyTests")
                Issue.record("\(violation). Again: \(command)")
            }
        }
    }

    /// An owner's kube-proxy dies and its rules stay in the kernel: other nodes have the addresses within seconds, and
    /// some node announces each at all times.
    @Test(.long) func anOwnerWithoutKubeProxyIsReplacedWithoutAGap() {
        var runCount = 0
        for seed in UInt64(0)..<50 {
            var scenario = Scenario()
            scenario.weather = .fair
            var world = World(seed: seed, scenario)
            world.kubeProxies = world.daemons.map { _ in true }
            world.pass(.seconds(20))
            guard let owner = world.daemons.first(where: { !$0.claims.isEmpty }) else { continue }
            runCount += 1
            let addresses = Set(owner.claims.keys.map(\.address))
            world.kubeProxies[owner.index] = false
            world.reportKubeProxyHealth(to: owner)
            let begin = world.now
            world.pass(until: begin.advanced(by: .seconds(10))) { world in
                owner.claims.isEmpty || !addresses.isSubset(of: world.claimed)
            }
            #expect(owner.claims.isEmpty && addresses.isSubset(of: world.claimed), "seed \(seed)")
            #expect(
                begin.duration(to: world.now) < DataPathHealth.unhealthyTimeout + .milliseconds(500), "seed \(seed)")
        }
        #expect(runCount >= 45)
    }
}

extension World {
    /// The addresses that are announced.
    fileprivate var claimed: Set<IPAddress> { Set(daemons.flatMap { $0.claims.keys.map(\.address) }) }
}
