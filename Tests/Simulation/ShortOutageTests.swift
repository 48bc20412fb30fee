import Liveness
import TestTier
import Testing
import Wire

@testable import Balancer

/// A fault that passes resets no connection, and one that lasts resets them after the grace time.
@Suite struct ShortOutageTests {
    static let runs = Seeds.batches(
        of: .shortOutages, for: ShortOutage.allCases,
        onceFailed: [190_017: .flappingCable, 190_040: .flappingCable, 190_043: .flappingCable])

    @Test(.slow, arguments: runs)
    func aFaultThatPassesDoesNoHarm(seeds: Seeds, outage: ShortOutage) {
        for seed in seeds.numbers { report(outage.harm(seed: seed), seed: seed) }
    }

    /// Clients reconnect if there is a pod to go to, and otherwise wait for the old one.
    @Test(arguments: Seeds.batches(of: .lastingOutages)) func aDeadOwnersConnectionsAreResetAfterTheGrace(seeds: Seeds)
    {
        for seed in seeds.numbers {
            var world = ShortOutage.world(seed: seed)
            let service = seed % 4 < 2 ? 0 : ShortOutage.single
            guard let node = world.connections.first(where: { $0.pod.service == service })?.gateway else {
                return report("there is no connection", seed: seed)
            }
            let (cut, isHostUp) = (world.now, seed % 3 == 0)
            if isHostUp { world.freeze(node, for: .seconds(60)) } else { world.cutPower(node, for: .seconds(60)) }
            world.pass(.seconds(22))
            // An owner whose host replies first keeps its addresses for a while.
            let due = HostState.graceTime + (isHostUp ? HostMonitor.graceLimit : .zero)
            for connection in world.connections where connection.pod.service == service {
                let time = connection.resetAt.map(cut.duration)
                let isRight =
                    isHostUp || service != ShortOutage.single
                    ? time.map { due < $0 && $0 < due + .seconds(1) } == true
                    : time == nil
                report(isRight ? nil : "\(connection) is reset after \(time?.description ?? "no time")", seed: seed)
            }
            report(world.checker.violation, seed: seed)
        }
    }

    private func report(_ harm: String?, seed: UInt64, test: String = #function) {
        if let harm {
            Issue.record("\(harm). Again: \(Seeds.command(for: seed, test: test, suite: "ShortOutageTests"))")
        }
    }
}
