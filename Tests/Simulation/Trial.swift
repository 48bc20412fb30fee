import Wire

@testable import Balancer
@testable import ClusterState

/// A run in which one thing happens, or nothing, in an otherwise healthy cluster of three to seven nodes.
enum Trial {
    /// Kills an owner at a random moment. Returns the time until other nodes announce all its addresses, at most a
    /// minute; nil if there is no owner.
    static func timeToReplaceAnOwner(seed: UInt64, _ weather: Weather, _ mutations: Mutations = .nothing) -> Duration? {
        var world = world(seed: seed, weather, mutations)
        guard let owner = world.anOwner else { return nil }
        let orphans = Set(owner.claims.keys.map(\.address))
        world.destroy(owner)
        let death = world.now
        world.pass(until: death.advanced(by: .seconds(60))) { world in
            orphans.isSubset(of: world.announcedAddresses)
        }
        return death.duration(to: world.now)
    }

    /// Briefly cuts a node off, and kills another, an owner, just after the first is back. Returns the time until all
    /// its addresses are announced again, at most a minute; nil if no other node is an owner.
    static func timeToReplaceAnOwnerAfterAReturn(seed: UInt64, _ weather: Weather) -> Duration? {
        var world = world(seed: seed, weather, .nothing)
        let index = Int.random(in: world.daemons.indices, using: &world.rng)
        let back = world.now.advanced(by: .milliseconds(700) + world.duration(within: .seconds(2)))
        world.isolate(index, until: back)
        let settled = Duration.milliseconds(600) + world.duration(within: .milliseconds(400))
        world.pass(until: back.advanced(by: settled)) { _ in false }
        let owners = world.daemons.filter { !$0.claims.isEmpty && $0.index != index }
        guard let owner = owners.randomElement(using: &world.rng) else { return nil }
        let orphans = Set(owner.claims.keys.map(\.address))
        world.destroy(owner)
        let death = world.now
        world.pass(until: death.advanced(by: .seconds(60))) { orphans.isSubset(of: $0.announcedAddresses) }
        return death.duration(to: world.now)
    }

    /// The same where an owner's cable was pulled, and the API server has been away for longer than any Lease lasts.
    static func timeToReplaceAnOwnerAfterACable(seed: UInt64, _ weather: Weather) -> Duration? {
        var world = world(seed: seed, weather, .nothing)
        world.cutOff(Array(world.daemons.indices), for: .seconds(600))
        world.pass(.seconds(60) + world.duration(within: .seconds(5)))
        guard let loser = world.anOwner else { return nil }
        let back = world.now.advanced(by: .milliseconds(400) + world.duration(within: .seconds(1)))
        world.isolate(loser.index, until: back)
        world.setLink(false, of: loser)
        world.pass(until: back) { _ in false }
        world.now = back
        world.setLink(true, of: loser)
        world.pass(.milliseconds(800) + world.duration(within: .milliseconds(400)))
        let owners = world.daemons.filter { !$0.claims.isEmpty && $0.index != loser.index }
        guard let owner = owners.randomElement(using: &world.rng) else { return nil }
        let orphans = Set(owner.claims.keys.map(\.address))
        world.destroy(owner)
        let death = world.now
        world.pass(until: death.advanced(by: .seconds(60))) { orphans.isSubset(of: $0.announcedAddresses) }
        return death.duration(to: world.now)
    }

    /// How an owner ceases to have its addresses.
    enum Departure: CaseIterable {
        case death
        case cable
        case stop
    }

    /// An owner goes away at a random moment, and its clients send no more requests. Returns the time until all their
    /// ARP caches have the new owners, at most a minute; nil if no client uses an address of the owner.
    static func timeToUpdateClients(seed: UInt64, _ departure: Departure, _ weather: Weather) -> Duration? {
        var world = world(seed: seed, weather, .nothing)
        guard let owner = world.anOwner else { return nil }
        let addresses = Set(owner.claims.keys.map(\.address)).filter { world.clients[0].uses($0) }
        guard !addresses.isEmpty else { return nil }
        world.areClientsQuiet = true
        let moment = world.now
        switch departure {
        case .death: world.destroy(owner)
        case .cable: world.setLink(false, of: owner)
        case .stop: world.deliver(.stop, to: owner)
        }
        world.pass(until: moment.advanced(by: .seconds(60))) { $0.areClientsRight(about: addresses) }
        return moment.duration(to: world.now)
    }

    /// Stops an owner's daemon at a random moment; it restarts soon. Returns for how long some of its addresses are not
    /// announced; nil if there is no owner.
    static func gapOfAStop(seed: UInt64, _ weather: Weather, _ mutations: Mutations = .nothing) -> Duration? {
        var world = world(seed: seed, weather, mutations)
        guard let owner = world.anOwner else { return nil }
        let addresses = Set(owner.claims.keys.map(\.address))
        world.deliver(.stop, to: owner)
        let end = world.now.advanced(by: .seconds(10))
        var gap = Duration.zero
        while true {
            world.pass(until: end) { !addresses.isSubset(of: $0.announcedAddresses) }
            guard !addresses.isSubset(of: world.announcedAddresses) else { return gap }
            let gapStart = world.now
            world.pass(until: end) { addresses.isSubset(of: $0.announcedAddresses) }
            gap += gapStart.duration(to: world.now)
        }
    }

    /// Kills an owner's daemon and starts it again a while later: which address then changes its owner, if one does.
    static func changeAtReturn(seed: UInt64, _ weather: Weather, _ mutations: Mutations = .nothing) -> String? {
        var world = world(seed: seed, weather, mutations)
        guard let owner = world.anOwner else { return nil }
        world.end(owner.index, startsAgainWithin: .seconds(3_600))
        world.pass(.seconds(20))
        world.start(owner.index)
        return world.firstChange(within: .seconds(20))
    }

    /// Lets time pass: when the first address changed its owner without reason, or a rule was broken, and how. nil
    /// where all went well. Lost packets may cause a brief bypass, but never a reset.
    static func firstFalseAlarm(
        seed: UInt64, within time: Duration, _ weather: Weather, _ mutations: Mutations = .nothing
    ) -> String? {
        var world = world(seed: seed, weather, mutations, hasPods: true)
        guard !world.owners.isEmpty else { return "nobody owns anything" }
        let change = world.firstChange(within: time)
        Log.line("\(world.requests.bypassCount) bypasses among \(world.daemons.count) nodes", at: world.now)
        return change ?? (world.requests.resetCount > 0 ? "connections were reset" : nil)
    }

    /// Cuts a node off from all others and from the router for a while. Returns which address of another node has
    /// moved, or which has two owners or none afterwards; nil if there is none.
    static func wrongMoveAfterIsolation(
        seed: UInt64, _ weather: Weather, _ mutations: Mutations = .nothing
    ) -> String? {
        var world = world(seed: seed, weather, mutations)
        let index = Int.random(in: world.daemons.indices, using: &world.rng)
        let name = world.daemons[index].name
        let before = world.owners
        let time = [Duration.seconds(1), .seconds(4), .seconds(20)].randomElement(using: &world.rng) ?? .seconds(1)
        let cut = world.now
        world.isolate(index, until: cut.advanced(by: .milliseconds(500) + world.duration(within: time)))
        world.pass(.seconds(40))
        if let violation = world.checker.violation { return violation }
        let after = world.owners
        for (address, owners) in before.sorted(by: { $0.key < $1.key }) {
            guard let now = after[address], now.count == 1 else {
                return "\(address) has the owners \(after[address] ?? [])"
            }
            if owners != [name], now != owners { return "\(address) of \(owners) has come to \(now)" }
        }
        return nil
    }

    /// Cuts an owner off, or freezes its daemon, for just long enough to cause a failover. Returns which address then
    /// has no owner, or moves again, after its successor has taken it; nil if none does.
    static func flapAfterABriefOutage(seed: UInt64) -> String? {
        var world = world(seed: seed, .fair, .nothing)
        world.isPeaceful = true
        for round in 0..<8 {
            guard let owner = world.anOwner else { return nil }
            let addresses = Set(owner.claims.keys.map(\.address))
            let outage = Duration.milliseconds(300) + world.duration(within: .milliseconds(400))
            if round.isMultiple(of: 2) {
                world.isolate(owner.index, until: world.now.advanced(by: outage))
            } else {
                world.freeze(owner.index, for: outage)
            }
            let end = world.now.advanced(by: .seconds(5))
            var successors: [IPAddress: String] = [:]
            var before: [IPAddress: [String]] = [:]
            while world.owners != before {
                before = world.owners
                world.pass(until: end) { $0.owners != before }
                if let violation = world.checker.violation { return violation }
                for address in addresses.sorted() {
                    let owners = world.owners[address] ?? []
                    if let successor = successors[address], !owners.contains(successor) {
                        return "\(successor) has lost \(address) again at \(Double(world.now.nanoseconds) / 1e9) s"
                    }
                    successors[address] = successors[address] ?? owners.first { $0 != owner.name }
                }
            }
        }
        return nil
    }

    /// A firewall on one node begins to drop all datagrams, and the other daemons stall briefly just when it misses
    /// them. Then the port opens again. Returns when an address changes its owner; nil if none does.
    static func changeAtAClosedPort(seed: UInt64) -> String? {
        var world = world(seed: seed, .fair, .nothing)
        world.isPeaceful = true
        let deaf = Int.random(in: world.daemons.indices, using: &world.rng)
        for peer in world.daemons.indices { world.losses.lose([.datagrams], from: peer, to: deaf) }
        if let change = world.firstChange(within: .milliseconds(100) + world.duration(within: .milliseconds(100))) {
            return change
        }
        for peer in world.daemons.indices where peer != deaf { world.freeze(peer, for: .milliseconds(90)) }
        if let change = world.firstChange(within: .milliseconds(500) + world.duration(within: .seconds(2))) {
            return change
        }
        world.losses = Losses()
        return world.firstChange(within: .seconds(3))
    }

    /// Drops an owner's ARP replies and announcements while its heartbeats go on. Returns the time until other nodes
    /// announce all its addresses, at most ten minutes; nil if there is no owner.
    static func timeToReplaceABlockedOwner(seed: UInt64, _ weather: Weather) -> Duration? {
        var world = world(seed: seed, weather, .nothing)
        guard let owner = world.daemons.filter({ !$0.claims.isEmpty }).randomElement(using: &world.rng) else {
            return nil
        }
        owner.isARPBlocked = true
        let begin = world.now
        world.pass(until: begin.advanced(by: .seconds(600))) { _ in owner.claims.isEmpty }
        return begin.duration(to: world.now)
    }

    /// A cluster at rest.
    private static func world(seed: UInt64, _ weather: Weather, _ mutations: Mutations, hasPods: Bool = false) -> World
    {
        var scenario = Scenario()
        scenario.hasPods = hasPods
        scenario.weather = weather
        scenario.nodeCounts = 3...7
        scenario.mutations = mutations
        var world = World(seed: seed, scenario)
        world.pass(.seconds(15))
        world.pass(world.duration(within: .seconds(5)))
        return world
    }
}

extension World {
    /// A random node that announces an address.
    fileprivate var anOwner: Daemon? {
        mutating get { daemons.filter { !$0.claims.isEmpty }.randomElement(using: &rng) }
    }

    /// Lets time pass until an address changes its owner, or a rule is broken: when, and how.
    fileprivate mutating func firstChange(within time: Duration) -> String? {
        let before = owners
        pass(until: now.advanced(by: time)) { $0.owners != before }
        if let violation = checker.violation { return violation }
        guard owners != before else { return nil }
        return "an owner has changed after \(Double(now.nanoseconds) / 1e9) s"
    }

    /// The addresses that are announced.
    fileprivate var announcedAddresses: Set<IPAddress> {
        Set(daemons.filter { $0.isAwake && $0.isLinkUp && !$0.isMuted }.flatMap { $0.claims.keys.map(\.address) })
    }

    /// Whether each client's ARP cache points to a node that announces the address now and is not leaving.
    fileprivate func areClientsRight(about addresses: Set<IPAddress>) -> Bool {
        let owners = daemons.filter { $0.isAwake && $0.isLinkUp && !$0.isMuted && !$0.isLeaving }
        return addresses.allSatisfy { address in
            let macs = owners.filter { $0.claims.keys.contains { $0.address == address } }.map(\.hardwareAddress)
            return clients.allSatisfy { client in client.cachedMAC(of: address).map(macs.contains) ?? false }
        }
    }

    /// The nodes that announce each address.
    fileprivate var owners: [IPAddress: [String]] {
        var owners: [IPAddress: [String]] = [:]
        for daemon in daemons {
            for claim in daemon.claims.keys { owners[claim.address, default: []].append(daemon.name) }
        }
        return owners
    }
}
