import KubeWatch
import Wire

@testable import Balancer
@testable import Bypass
@testable import Membership

/// Faults in which the verdict about a host decides what clients experience. They hit a cluster with open connections.
enum HostFault: CaseIterable {
    /// The owner's daemon is frozen for up to 14 s, twice.
    case stall
    /// The owner's daemon is killed, and restarted at once or after seconds.
    case crash
    /// The owner's daemon never comes back, or keeps crashing.
    case deadDaemon, crashLoop
    case powerCut
    /// Two faults in close succession.
    case powerCutInAStall, stallAfterAPowerCut, twoPowerCuts
    /// All other daemons are stopped, and the last one has missed their last Lease renewals.
    case stopsWithoutTheServer
    /// Another node has a second interface, and its carrier returns long before any frame passes.
    case lateSwitchPort
    /// Another node has two outages, between which only the router replies.
    case twoOutages
    /// Two other nodes are on a second switch, whose uplink fails.
    case secondSwitch
    /// The owner is cut off while the router restarts.
    case outageWithoutTheRouter
    /// A firewall has always dropped the gossip on all nodes. The owner loses power, or its cable for up to 5 s.
    case powerCutBehindAClosedPort, outageBehindAClosedPort
    /// The owner loses power, and an access point goes on replying to ARP for it.
    case powerCutBehindProxyARP
    /// The owner's daemon is frozen on a host that has never replied to a TCP probe.
    case stallWithoutTCP
    /// All nodes get a firewall that drops the gossip and the probes of its port. The pods still reply.
    case newFirewall

    /// Runs the fault. Returns the harm that it did.
    func harm(seed: UInt64, _ mutations: Mutations = .nothing) -> String? {
        let isPortClosed = self == .powerCutBehindAClosedPort || self == .outageBehindAClosedPort
        let needsGateway = isPortClosed || [.twoOutages, .secondSwitch, .outageWithoutTheRouter].contains(self)
        var world = ShortOutage.world(seed: needsGateway ? seed * 2 : seed, mutations) {
            if isPortClosed { $0.closeGossipPort() }
            $0.dropsTCPProbes = self == .stallWithoutTCP
        }
        world.pass(.seconds(2))
        guard let address = world.address(of: 0), let owner = world.owner(of: address) else { return "no owner" }
        Log.line("\(self) of pi\(owner + 1)", at: world.now)
        return happen(to: owner, of: address, in: &world) ?? world.checker.violation
    }

    private func happen(to owner: Int, of address: IPAddress, in world: inout World) -> String? {
        let others = world.daemons.indices.filter { $0 != owner }.shuffled(using: &world.rng)
        let before = world.history.tenures
        switch self {
        case .stall, .stallWithoutTCP:
            for _ in 0..<2 {
                let time = Duration.milliseconds(400) + world.duration(within: .milliseconds(13_600))
                world.freeze(owner, for: time)
                if let harm = world.passServingANewClient(time, at: address, from: owner) { return harm }
                world.pass(.milliseconds(200) + world.duration(within: .seconds(1)))
            }
            return world.harm(since: before)
        case .crash:
            world.end(owner, startsAgainWithin: .seconds(3_600))
            if Bool.random(using: &world.rng) {
                world.pass(world.duration(within: .milliseconds(300)))
            } else if let harm = world.passServingANewClient(.seconds(6), at: address, from: owner) {
                return harm
            }
            world.start(owner)
            return world.harm(since: before)
        case .deadDaemon:
            world.end(owner, startsAgainWithin: .seconds(3_600))
            return world.lateness(ofFailover: address, from: owner, within: .seconds(15)...(.seconds(16)))
                ?? (world.requests.bypassCount > 0 ? "a host that replies is bypassed" : nil)
        case .crashLoop:
            for _ in 0..<9 where world.history.tenures[address]?.owner == owner {
                world.end(owner, startsAgainWithin: .seconds(3_600))
                world.pass(.seconds(1))
                world.start(owner)
                world.pass(.seconds(1))
            }
            return world.history.tenures[address]?.owner == owner
                ? "a daemon that keeps crashing keeps \(address)" : nil
        case .powerCut:
            world.cutPower(owner, for: .seconds(60))
            // Without a third node, the probe round takes longer.
            let limit = Duration.milliseconds(others.count > 1 ? 235 : 280)
            return world.lateness(ofFailover: address, from: owner, within: .zero...limit)
        case .powerCutBehindAClosedPort:
            world.cutPower(owner, for: .seconds(60))
            return world.lateness(ofFailover: address, from: owner, within: .seconds(3)...(.seconds(5)))
        case .outageBehindAClosedPort:
            let earlier = world.connections
            world.unplug([owner], for: .seconds(2) + world.duration(within: .milliseconds(2_800)), hasCarrier: true)
            world.pass(.seconds(15))
            // No handover passes the firewall, so a connection opened through the replacement cannot go back.
            let kept = earlier + world.connections.filter { $0.gateway == owner }
            let harmed = kept.first { $0.resetAt != nil || world.fate(of: $0) != .answered }
            return harmed.map { "\($0) is broken" } ?? (world.owner(of: address) == owner ? nil : "it has not returned")
        case .powerCutBehindProxyARP:
            world.hasProxyARP = true
            world.cutPower(owner, for: .seconds(60))
            if let late = world.lateness(ofFailover: address, from: owner, within: .zero...(.seconds(2))) {
                return late
            }
            world.pass(.milliseconds(100))
            guard others.allSatisfy({ !world.machines[$0].table.routes.isEmpty }) else { return "it is not bypassed" }
            world.pass(.seconds(20))
            return world.requests.resetCount > 0 ? "connections are reset" : nil
        case .newFirewall:
            world.closeGossipPort()
            return world.requests.bypassCount > 0 ? "a healthy node is bypassed" : nil
        case .powerCutInAStall:
            world.freeze(owner, for: .seconds(60))
            world.pass(world.duration(within: .seconds(5)))
            world.cutPower(owner, for: .seconds(60))
            return world.lateness(ofFailover: address, from: owner, within: .zero...(.milliseconds(450)))
        case .stallAfterAPowerCut, .twoPowerCuts:
            guard others.count > 1 else { return nil }
            world.cutPower(others[0], for: .seconds(60))
            world.pass(.milliseconds(500) + world.duration(within: .seconds(1)))
            // A stalled daemon could not keep connections away from the dead pod.
            if self == .twoPowerCuts {
                world.cutPower(owner, for: .seconds(60))
            } else {
                world.freeze(owner, for: .seconds(9))
            }
            return world.lateness(ofFailover: address, from: owner, within: .zero...(.milliseconds(300)))
        case .stopsWithoutTheServer:
            return world.harmOfStopsWithoutTheServer(besides: owner, others)
        case .lateSwitchPort, .twoOutages, .secondSwitch:
            let cut = Array(others.prefix(self == .secondSwitch ? 2 : 1))
            cutOff(cut, in: &world)
            return world.harm(since: before, besides: cut, mayBeClaimed: self == .secondSwitch)
        case .outageWithoutTheRouter:
            guard others.count > 1 else { return nil }
            let end = world.now.advanced(by: .seconds(3))
            for index in world.daemons.indices { world.lan.cut(from: world.daemons.count, to: index, until: end) }
            world.recordLinkDown(of: owner)
            world.isolate(owner, until: end)
            world.pass(.seconds(1))
            return world.daemons[others[0]].epoch(of: address) == before[address]?.epoch ? "no failover" : nil
        }
    }

    private func cutOff(_ nodes: [Int], in world: inout World) {
        let (daemon, router) = (world.daemons[nodes[0]], world.daemons.count)
        for node in nodes { world.recordLinkDown(of: node) }
        let time = self == .secondSwitch ? .milliseconds(400) + world.duration(within: .seconds(20)) : .seconds(12)
        switch self {
        case .lateSwitchPort:
            daemon.hasBridge = true
            world.deliver(.links(daemon.links), to: daemon)
            world.isolate(daemon.index, until: world.now.advanced(by: time))
            world.setLink(false, of: daemon)
            world.pass(.milliseconds(500) + world.duration(within: .seconds(3)))
            world.setLink(true, of: daemon)
        case .twoOutages:
            world.isolate(daemon.index, until: world.now.advanced(by: time))
            world.pass(.seconds(2))
            world.lan.heal(between: daemon.index, and: router, at: world.now)
            world.pass(until: world.now.advanced(by: time)) { _ in daemon.balancer?.nodes.isAlone == true }
            world.isolate(daemon.index, until: world.now.advanced(by: time - .seconds(2)))
        default:
            // The API server may be on another network.
            if Bool.random(using: &world.rng) { world.controlPlane = nil }
            world.separate((0...router).map(nodes.contains), until: world.now.advanced(by: time))
        }
        // Some are opened to the addresses that have failed over.
        world.pass(.milliseconds(390))
        world.openConnections()
        world.pass(time)
    }
}

extension World {
    /// Drops the gossip, and waits until the daemons go by the Leases.
    fileprivate mutating func closeGossipPort() {
        for from in daemons.indices {
            for to in daemons.indices { losses.lose([.datagrams, .streams], from: from, to: to) }
        }
        pass(.seconds(30))
    }

    /// The node that announces `address`, if there is exactly one.
    fileprivate func owner(of address: IPAddress) -> Int? {
        let owners = daemons.filter { $0.isAwake && $0.claims.keys.contains { $0.address == address } }
        return owners.count == 1 ? owners.first?.index : nil
    }

    /// At some moment of this `time`, a client with an empty cache asks for `address`, and asks only once.
    fileprivate mutating func passServingANewClient(_ time: Duration, at address: IPAddress, from owner: Int) -> String?
    {
        guard case .v4(let target) = address else { return nil }
        let (end, wait) = (now.advanced(by: time), Duration.milliseconds(300))
        areClientsQuiet = true
        pass(Bool.random(using: &rng) ? .zero : duration(within: time - wait))
        // The fourth client is another Linux.
        clients[1] = Client(number: 3)
        sendToNodes(clients[1].makeRequest(for: target))
        pass(wait)
        guard clients[1].cachedMAC(of: address) == daemons[owner].hardwareAddress else {
            return "a new client is not served"
        }
        pass(now.duration(to: end))
        return nil
    }

    /// What has moved since these `tenures`, or has happened to a connection, after some more time. The nodes that were
    /// `cut` off do not count. An address that `mayBeClaimed` by them must stay with its owner all the same.
    fileprivate mutating func harm(
        since tenures: [IPAddress: History.Tenure], besides cut: [Int] = [], mayBeClaimed: Bool = false
    ) -> String? {
        if let trace = Recovery(&self).trace(in: &self, wasBrief: false) { return trace }
        pass(.seconds(4))
        for (address, tenure) in tenures.sorted(by: { $0.key < $1.key }) where !cut.contains(tenure.owner) {
            let isSameEpoch = daemons[tenure.owner].epoch(of: address) == tenure.epoch
            guard owner(of: address) == tenure.owner, isSameEpoch || mayBeClaimed else {
                return "\(address) was taken from pi\(tenure.owner + 1)"
            }
        }
        if let only = connections.first(where: { $0.pod.service == ShortOutage.single && $0.resetAt != nil }) {
            return "\(only) is reset"
        }
        for connection in connections where !cut.contains(connection.gateway) && !cut.contains(connection.pod.node) {
            if let at = connection.resetAt { return "\(connection) is reset at \(at)" }
            guard let first = connection.losses.first, let last = connection.losses.last else { continue }
            // A claimant or a former owner may announce just before it notices that the partition has ended.
            let wasLost = tenures[connection.entry.destination.address].map { cut.contains($0.owner) } == true
            if !mayBeClaimed && !wasLost || first.duration(to: last) > .milliseconds(100) {
                return "\(connection) has paused at \(first)"
            }
        }
        return nil
    }

    /// Waits until another node has `address`. Returns how long that took, unless it is `within` the aim.
    fileprivate mutating func lateness(ofFailover address: IPAddress, from old: Int, within aim: ClosedRange<Duration>)
        -> String?
    {
        let start = now
        pass(until: start.advanced(by: .seconds(30))) { $0.owner(of: address).map { $0 != old } == true }
        let time = start.duration(to: now)
        return aim.contains(time) ? nil : "\(address) has failed over after \(time)"
    }

    fileprivate mutating func harmOfStopsWithoutTheServer(besides last: Int, _ others: [Int]) -> String? {
        cutOff([last], for: .seconds(25))
        dropConnection(of: daemons[last])
        pass(.seconds(11))
        for index in others {
            cutOff([index], for: .seconds(25))
            dropConnection(of: daemons[index])
            machines[index].daemonStartsAt = now.advanced(by: .seconds(3_600))
            deliver(.stop, to: daemons[index])
        }
        pass(.seconds(10))
        let count = Self.podServiceCount
        pass(until: now.advanced(by: .seconds(50))) { $0.daemons[last].claims.count < count }
        return daemons[last].claims.count < count ? "an address is left to a node that has stopped" : nil
    }
}
