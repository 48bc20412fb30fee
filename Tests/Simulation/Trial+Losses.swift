import Wire

@testable import Balancer

extension Trial {
    /// How long an address may go unannounced after a loss begins or ends.
    private static let silenceLimit = Duration.seconds(5)
    /// How long two nodes that could know of each other may both announce. If only the Leases are left, the next
    /// renewal shows it, after ten seconds; a kernel may reply for a dead daemon for eight.
    private static let contestLimit = Duration.seconds(14)

    /// What is wrong with an address, and since when.
    private struct Fault: Hashable {
        var owners: [Int]
        var since: Instant
    }

    /// Causes one-way loss in an otherwise healthy group for a minute, then ends it. Returns which address had a
    /// problem for too long, or nil. Two thirds of the seeds have a cluster, half of those without an API server by
    /// then; the others are hosts with one address.
    static func violationUnderOneWayLoss(seed: UInt64) -> String? {
        var scenario = Scenario()
        scenario.weather = .fair
        scenario.nodeCounts = 2...5
        scenario.hasCluster = seed % 3 != 2
        scenario.hasHostAddress = !scenario.hasCluster
        var world = World(seed: seed, scenario)
        world.pass(.seconds(20))
        if seed % 3 == 1 {
            // For longer than any Lease lasts.
            world.cutOff(Array(world.daemons.indices), for: .seconds(600))
            world.pass(.seconds(60))
        }
        world.pass(world.duration(within: .seconds(5)))
        world.isPeaceful = true
        world.finalizeHostChecks(allPass: true)
        world.pass(.seconds(5))
        world.losses = Losses.drawn(count: world.daemons.count, using: &world.rng)
        let subject = "\(world.daemons.count) nodes, lost: \(world.losses)"
        Log.line("== \(subject)", at: world.now)
        let during = firstLastingFault(in: &world, for: .seconds(60))
        world.losses = Losses()
        Log.line("== healed", at: world.now)
        return (during ?? firstLastingFault(in: &world, for: .seconds(30))).map { "\(subject): \($0)" }
    }

    /// One of four nodes dies after a poor link, and just then another stops receiving datagrams. Returns the time
    /// until each live node's status names the port; two minutes if one never does.
    static func timeToNameAClosedPort(seed: UInt64) -> Duration {
        var scenario = Scenario()
        scenario.weather = .fair
        scenario.nodeCounts = 4...4
        var world = World(seed: seed, scenario)
        let (deaf, dead) = (0, 3)
        world.pass(.seconds(30))
        world.isPeaceful = true
        world.losses.lose([.datagrams], from: deaf, to: dead)
        world.pass(world.duration(within: .seconds(15)))
        world.end(dead, startsAgainWithin: .seconds(1_000_000))
        world.pass(world.duration(within: .seconds(3)))
        for peer in world.daemons.indices { world.losses.lose([.datagrams], from: peer, to: deaf) }
        let closed = world.now
        for _ in 0..<120 {
            world.pass(.seconds(1))
            let problems = world.daemons.compactMap { $0.balancer?.overview(at: world.now).problems.joined() }
            if problems.allSatisfy({ $0.contains("UDP port 7946") }) { break }
        }
        return closed.duration(to: world.now)
    }

    private static func firstLastingFault(in world: inout World, for time: Duration) -> String? {
        var faults: [IPAddress: Fault] = [:]
        let end = world.now.advanced(by: time)
        while world.now < end, world.checker.violation == nil {
            world.pass(.milliseconds(100))
            for address in world.addressesToAnnounce {
                let owners = world.owners(of: address)
                let areDisconnected = owners.allSatisfy { one in
                    owners.allSatisfy { $0 == one || !world.losses.connects($0, one) }
                }
                guard owners.isEmpty || !areDisconnected else {
                    faults[address] = nil
                    continue
                }
                let since =
                    faults[address].flatMap { $0.owners.isEmpty == owners.isEmpty ? $0.since : nil } ?? world.now
                faults[address] = Fault(owners: owners, since: since)
                let limit = owners.isEmpty ? silenceLimit : contestLimit
                guard since.duration(to: world.now) > limit else { continue }
                let names = owners.map { world.daemons[$0].name }
                return
                    "\(address) is answered for by \(names) for \(limit), at \(Double(world.now.nanoseconds) / 1e9) s"
            }
        }
        return world.checker.violation
    }
}

extension World {
    /// The addresses that some node must announce.
    fileprivate var addressesToAnnounce: [IPAddress] {
        scenario.hasCluster ? server.services.values.flatMap(\.ingressAddresses) : [Self.hostAddress]
    }

    /// The nodes that announce `address`, by index.
    fileprivate func owners(of address: IPAddress) -> [Int] {
        daemons.filter { daemon in
            daemon.isAwake && daemon.isLinkUp && !daemon.isMuted
                && daemon.claims.keys.contains { $0.address == address }
        }.map(\.index)
    }
}
