import KubeWatch
import TestTier
import Testing
import Wire

@testable import Balancer

/// All daemons start anew while the API server is away.
@Suite(.long) struct ColdStartTests {
    /// From the last start until each remembered address has an owner: the timeout, the wait for nodes that do not
    /// claim it, and a probe.
    private static let limit = Duration.seconds(30)

    /// Each address that some node remembers gets one owner, which remembers it; an owner that dies is replaced; and
    /// when the API server is back, nothing moves.
    @Test(arguments: [0, 5]) func rememberedAddressesAreAnnounced(lossPercent: Int) {
        let count = Sample.coldStarts.count
        var servedCount = 0
        var times: [Duration] = []
        for seed in 0..<count {
            var world = coldWorld(seed: seed, lossPercent == 0 ? .fair : .drizzle)
            let remembered = world.remembered
            let begin = world.now
            world.pass(until: begin.advanced(by: Self.limit)) { $0.owners.keys.count == remembered.count }
            times.append(begin.duration(to: world.now))
            world.pass(.seconds(10))
            let owners = world.owners
            #expect(Set(owners.keys) == remembered, "seed \(seed)")
            #expect(owners.values.allSatisfy { $0.count == 1 }, "seed \(seed): \(owners)")
            for daemon in world.daemons {
                let own = Set(daemon.saved?.remembered.keys.map { $0 } ?? [])
                #expect(own.isSuperset(of: daemon.claims.keys.map(\.address)), "seed \(seed)")
            }
            servedCount += owners.isEmpty ? 0 : 1
            killAnOwner(in: &world, seed: seed)
            returnOfTheServer(to: &world, seed: seed)
        }
        #expect(servedCount * 10 >= Int(count) * 9, "only \(servedCount) of \(count) runs served anything")
        Log.line("a cold start: \(times.sorted().map { $0.nanoseconds / 1_000_000 })", at: .zero)
    }

    private func killAnOwner(in world: inout World, seed: UInt64) {
        guard let owner = world.daemons.filter({ !$0.claims.isEmpty }).randomElement(using: &world.rng) else { return }
        let successors = world.daemons.filter { $0.index != owner.index }
        let orphans = Set(owner.claims.keys.map(\.address)).filter { address in
            successors.contains { $0.saved?.remembered[address] != nil }
        }
        world.destroy(owner)
        world.cutOff([owner.index], for: .seconds(36_000))
        let death = world.now
        world.pass(until: death.advanced(by: .seconds(5))) { orphans.isSubset(of: $0.owners.keys) }
        let time = death.duration(to: world.now)
        #expect(time < .seconds(2), "seed \(seed): a dead owner is replaced after \(time)")
        world.setLink(true, of: world.daemons[owner.index])
        world.start(owner.index)
        #expect(
            world.daemons.allSatisfy { $0.balancer?.state.lifecycle.isCurrent != true },
            "seed \(seed): the API server is not away")
        world.pass(.seconds(30))
    }

    private func returnOfTheServer(to world: inout World, seed: UInt64) {
        let owners = world.owners
        for daemon in world.daemons {
            daemon.unreachableUntil = world.now
            world.dropConnection(of: daemon)
        }
        let before = world.now
        // An owner may change only because of endpoints that were unknown before.
        world.pass(until: before.advanced(by: .seconds(40))) { world in
            owners.contains { world.owners[$0.key] != $0.value }
        }
        #expect(world.owners.filter { owners[$0.key] != nil } == owners, "seed \(seed)")
        world.checker.checkConvergence(of: world.daemons, world.server, isRouted: false, at: world.now)
        #expect(world.checker.violation == nil, "seed \(seed)")
    }

    /// The host is not a node, and took the addresses while no daemon ran. It keeps them when the API server is back.
    @Test func anotherHostKeepsTheAddressesItHasTaken() {
        var keptCount = 0
        for seed in 0..<Sample.coldStartsBesideAHost.count {
            var world = coldWorld(seed: seed, .fair)
            let remembered = world.remembered.sorted()
            let squatted = Set(remembered.prefix(2))
            world.client.squatted = Set(
                squatted.compactMap { if case .v4(let address) = $0 { address } else { nil } })
            world.pass(Self.limit)
            #expect(Set(world.owners.keys) == Set(remembered).subtracting(squatted), "seed \(seed)")
            for daemon in world.daemons {
                daemon.unreachableUntil = world.now
                world.dropConnection(of: daemon)
            }
            world.pass(.seconds(40))
            #expect(squatted.isDisjoint(with: world.owners.keys), "seed \(seed)")
            #expect(world.checker.violation == nil, "seed \(seed)")
            keptCount += squatted.count
        }
        #expect(keptCount > 0)
    }

    /// A cluster whose daemons were all killed after the API server, and are about to start, some without their saved
    /// state.
    private func coldWorld(seed: UInt64, _ weather: Weather) -> World {
        var scenario = Scenario()
        scenario.weather = weather
        scenario.nodeCounts = 3...6
        var world = World(seed: seed, scenario)
        world.pass(.seconds(25))
        for index in world.daemons.indices {
            if index > 0, Int.random(in: 0..<4, using: &world.rng) == 0 { world.daemons[index].saved = nil }
            world.end(index, startsAgainWithin: .seconds(5))
        }
        world.cutOff(Array(world.daemons.indices), for: .seconds(36_000))
        world.pass(.seconds(5))
        return world
    }
}

extension World {
    /// The addresses that some daemon could announce from its saved state.
    fileprivate var remembered: Set<IPAddress> { Set(daemons.flatMap { $0.saved?.remembered.keys.map { $0 } ?? [] }) }

    /// The nodes that announce each address.
    fileprivate var owners: [IPAddress: [String]] {
        var owners: [IPAddress: [String]] = [:]
        for daemon in daemons {
            for claim in daemon.claims.keys { owners[claim.address, default: []].append(daemon.name) }
        }
        return owners
    }
}
