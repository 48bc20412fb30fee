import ARP
import TestTier
import Testing
import Wire

@testable import Balancer

/// Addresses whose clients are shared out among the nodes.
@Suite(.slow) struct ShareTests {
    /// After any faults, each client points to a node that can serve it, and no other node counts it as its own.
    @Test(arguments: Seeds.batches(of: .shares)) func theRulesHoldWithShares(seeds: Seeds) {
        var scenario = Scenario()
        scenario.hasShares = true
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.run()
            // The clients ask only once.
            world.weather.lossPercent = 0
            world.resolveSharedAddresses()
            world.checkShareNodes()
            if let violation = world.checker.violation {
                Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: #function, suite: "ShareTests"))")
            }
        }
    }

    enum Mishap: CaseIterable {
        case death, cable, isolation, freeze, stop, restart
    }

    /// Nodes, owners or not, leave and return in turn while the clients send no requests. The clients of that node move
    /// in time, and no other client's ARP entry changes.
    @Test(arguments: Seeds.batches(of: .lostShareNodes)) func onlyTheClientsOfALostNodeMove(seeds: Seeds) {
        var scenario = Scenario()
        (scenario.hasShares, scenario.weather) = (true, .fair)
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.areClientsQuiet = true
            world.pass(.seconds(20))
            world.resolveSharedAddresses()
            #expect(Set(world.arpCaches.flatMap(\.values)).count >= 3, "seed \(seed)")
            for mishap in Mishap.allCases.shuffled(using: &world.rng) { world.suffer(mishap) }
            if let violation = world.checker.violation {
                Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: #function, suite: "ShareTests"))")
            }
        }
    }
}

extension World {
    fileprivate var arpCaches: [[IPv4Address: MACAddress]] { clients.map(\.arpCache) }

    /// The addresses that are announced.
    private var served: [IPAddress] { Set(daemons.flatMap { $0.claims.keys.map(\.address) }).sorted() }

    /// Each client asks for each address, and a second passes.
    fileprivate mutating func resolveSharedAddresses() {
        areClientsQuiet = true
        // Linux ignores a reply just after another.
        pass(.milliseconds(1_100))
        for case .v4(let address) in served {
            for index in clients.indices { sendToNodes(clients[index].makeRequest(for: address)) }
        }
        pass(.seconds(1))
    }

    fileprivate mutating func suffer(_ mishap: ShareTests.Mishap) {
        let node = daemons[Int.random(in: daemons.indices, using: &rng)]
        let back = now.advanced(by: .seconds(2) + duration(within: .seconds(5)))
        let (before, what) = (arpCaches, "\(mishap) of \(node.name)")
        Log.line(what, at: now)
        switch mishap {
        case .death: destroy(node)
        case .cable: setLink(false, of: node)
        case .isolation: isolate(node.index, until: back)
        case .freeze: freeze(node.index, for: now.duration(to: back))
        case .stop: deliver(.stop, to: node)
        case .restart:
            deliver(.restart, to: node)
            plan(.start(node.index), within: .milliseconds(200))
        }
        let lost = mishap == .restart || mishap == .freeze ? nil : node.hardwareAddress
        keep(before.map { $0.filter { $0.value != lost } }, for: FailoverTests.aim, after: what)
        checker.require(
            !arpCaches.contains { $0.values.contains { $0 == lost } }, "clients stay after \(what)", at: now)
        let after = arpCaches
        keep(after, for: .seconds(1), after: what)
        checkShareNodes(without: node.index)
        keep(after, for: now.duration(to: back), after: what)
        if mishap == .cable || mishap == .death { setLink(true, of: daemons[node.index]) }
        start(node.index)
        keep(after, for: .seconds(15), after: "the end of the \(what)")
        checkShareNodes()
    }

    /// Lets time pass, during which each client must keep its ARP entries in `kept`.
    private mutating func keep(_ kept: [[IPv4Address: MACAddress]], for time: Duration, after what: String) {
        func hasMoved(_ world: World) -> Bool {
            zip(world.clients, kept).contains { client, kept in
                client.changedAt == world.now && kept.contains { client.arpCache[$0] != $1 }
            }
        }
        let end = now.advanced(by: time)
        pass(until: end, or: hasMoved)
        checker.require(!hasMoved(self), "a client is moved without need after \(what)", at: now)
        now = max(now, end)
    }

    /// Each client points to one node that can reach the pods, and only that node counts the client as its own.
    fileprivate mutating func checkShareNodes(without absent: Int? = nil) {
        let tables = daemons.map { $0.announcer.clients(at: now) }
        for address in served {
            let able = daemons.filter { !$0.isWireless && canCarry(address, on: $0.name) }
            guard able.count > 1 else { continue }
            for client in clients {
                let id = ARP.Client.ID(of: address, host: .v4(client.address))
                let believed = able.filter { $0.hardwareAddress == client.cachedMAC(of: address) }.map(\.index)
                let carriers = daemons.filter { node in
                    node.announcer.shares[address]?.carriers.contains(node.hardwareAddress) == true
                        && tables[node.index].contains { $0.id == id && $0.belief == node.hardwareAddress }
                }.map(\.index)
                checker.require(
                    believed.count == 1 && believed.filter { $0 != absent } == carriers.filter { $0 != absent },
                    "\(client.address) has \(address) at \(believed), and is carried by \(carriers)", at: now)
            }
        }
    }

    /// By the API server's objects alone.
    private func canCarry(_ address: IPAddress, on node: String) -> Bool {
        server.services.values.filter { $0.isLoadBalancer && $0.ingressAddresses.contains(address) }.allSatisfy {
            let ready = (server.slices[$0.metadata.key]?.endpoints ?? []).filter(\.isServing)
            return !$0.isTrafficLocal || ready.isEmpty || ready.contains { $0.nodeName == node }
        }
    }
}
