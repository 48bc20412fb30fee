import KubeWatch
import TestTier
import Testing
import Wire

@testable import Balancer

/// Hosts have a duplicate node name or leftover addresses on an interface, on top of the usual faults. Afterwards each
/// address has one owner.
@Suite(.slow) struct HostSetupTests {
    private func run(_ seeds: Seeds, test: String = #function, plant: (inout World) -> Void) {
        for seed in seeds.numbers {
            var scenario = Scenario()
            // A Lease that nobody renews any more counts for a while.
            scenario.peace = .seconds(98)
            var world = World(seed: seed, scenario)
            // A Service with local traffic allows only certain nodes, which may be unable to announce it.
            world.weather.localTrafficPercent = 0
            for (_, var service) in world.server.services.sorted(by: { $0.key < $1.key }) where service.isTrafficLocal {
                service.isTrafficLocal = false
                _ = world.server.put(service)
            }
            plant(&world)
            world.run()
            if let violation = world.checker.violation {
                Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: test, suite: "HostSetupTests"))")
            }
        }
    }

    /// Their SD cards were written from one image. The Node has the address of one of them.
    @Test(arguments: Seeds.batches(of: .duplicateNodeNames)) func onlyOneOfTwoHostsWithOneNameAnnounces(seeds: Seeds) {
        run(seeds) { $0.giveTwoHostsOneName() }
    }

    /// The addresses were left by kube-vip or keepalived.
    @Test(arguments: Seeds.batches(of: .leftovers)) func aLeftoverAddressIsAnnouncedByItsNode(seeds: Seeds) {
        run(seeds) { world in
            let daemon = world.daemons[Int.random(in: world.daemons.indices, using: &world.rng)]
            daemon.interfaceAddresses += ["192.168.1.129/32", "192.168.1.130/32"].compactMap { Prefix($0) }
        }
    }
}

extension World {
    /// Gives the last host the name of the first; its own Node still exists.
    fileprivate mutating func giveTwoHostsOneName() {
        guard let first = daemons.first, let last = daemons.last, first !== last else { return }
        last.name = first.name
        // The two find out about each other by their Lease at the latest, which is renewed every ten seconds.
        checker.contestLimit = .seconds(12)
        for key in server.services.keys.sorted() { putEndpoints(key) }
    }

    /// Removes a daemon from the gossip, or lets it rejoin.
    mutating func withdraw(_ isWithdrawn: Bool, _ daemon: Daemon) {
        daemon.isWithdrawn = isWithdrawn
        guard isWithdrawn else { return linksChanged(of: daemon) }
        daemon.gossip = nil
    }
}
