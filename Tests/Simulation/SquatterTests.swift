import KubeWatch
import TestTier
import Testing
import Wire

@testable import Balancer

/// A host that is no node has addresses of the pool.
@Suite(.long) struct SquatterTests {
    /// No Service gets them, from the first daemon on, through leader changes and whatever else happens in `scenario`.
    /// With packet loss, all three probes for an address or their replies are lost once in a thousand times, and a run
    /// probes ten addresses.
    @Test(arguments: [0, 5]) func noServiceGetsAnAddressOfAnotherHost(lossPercent: Int) {
        let count = Sample.squatters.count
        var servedCount = 0
        var taken: [String] = []
        for seed in 0..<count {
            var world = World(seed: seed, scenario(lossPercent == 0 ? .fair : .drizzle))
            let squatted = Set(addresses.filter { _ in Bool.random(using: &world.rng) }.prefix(6))
            world.client.squatted = squatted
            for _ in 0..<4 {
                world.pass(until: world.now.advanced(by: .seconds(20))) { !$0.assigned.isDisjoint(with: squatted) }
                // The next leader has to find that out again.
                if let leader = world.daemons.first(where: { $0.isLeader }) {
                    world.end(leader.index, startsAgainWithin: .seconds(5))
                }
                world.createService()
            }
            #expect(world.checker.violation == nil, "seed \(seed)")
            taken += world.assigned.intersection(squatted).map { "seed \(seed): \($0)" }
            servedCount += world.assigned.isEmpty ? 0 : 1
        }
        #expect(taken.count * 100 <= Int(count) * lossPercent, "\(taken)")
        #expect(servedCount * 10 >= Int(count) * 9, "only \(servedCount) of \(count) runs gave an address")
    }

    /// A host probes for addresses while the daemons do: no Service gets an address after the host has taken it. The
    /// host may take an address that no node announces for lack of an endpoint, or one that both sides take at nearly
    /// the same moment.
    @Test func noServiceGetsAnAddressThatAHostWonInARace() {
        var takenCount = 0
        for seed in 0..<Sample.races.count {
            var world = World(seed: seed, scenario(.fair))
            var givenAt: [IPv4Address: Instant] = [:]
            for _ in 0..<8 {
                let pause = world.now.advanced(by: world.duration(within: .seconds(6)))
                world.pass(until: pause) { $0.recordAssigned(in: &givenAt) }
                if let address = addresses.randomElement(using: &world.rng) { world.race(for: address) }
                world.createService()
            }
            world.pass(until: world.now.advanced(by: .seconds(15))) { $0.recordAssigned(in: &givenAt) }
            #expect(world.checker.violation == nil, "seed \(seed)")
            for (address, at) in world.competingHost?.takenAt ?? [:] {
                let isLate = givenAt[address].map { at.duration(to: $0) > .milliseconds(100) } ?? false
                #expect(!isLate, "seed \(seed): \(address)")
                takenCount += 1
            }
        }
        #expect(takenCount > 0, "the other host never wins")
    }

    private var addresses: [IPv4Address] { (0..<8).map { IPv4Address(rawValue: 0xC0A8_0180 + $0) } }

    private func scenario(_ weather: Weather) -> Scenario {
        var scenario = Scenario()
        scenario.weather = weather
        scenario.nodeCounts = 2...4
        return scenario
    }
}

extension World {
    /// Records when each address was first assigned to a Service. Always returns false.
    fileprivate func recordAssigned(in givenAt: inout [IPv4Address: Instant]) -> Bool {
        for address in assigned where givenAt[address] == nil { givenAt[address] = now }
        return false
    }

    /// The addresses that Services have.
    fileprivate var assigned: Set<IPv4Address> {
        Set(
            server.services.values.flatMap(\.ingressAddresses).compactMap { address in
                if case .v4(let address) = address { address } else { nil }
            })
    }
}
