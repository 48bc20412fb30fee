import KubeWatch
import Wire

@testable import Balancer

/// A fault that passes and ends no pod, in a cluster with open connections.
enum ShortOutage: CaseIterable {
    /// Of one node, for less than the grace time.
    case cable, flappingCable, pausedDaemon
    /// Of one node, for longer.
    case longCable
    /// Of one node, for up to 14 minutes.
    case veryLongCable
    /// Of one node, again and again, with time for an address to go back in between.
    case badCable
    /// Of two nodes, at overlapping times.
    case twoCables
    /// Of all nodes, for up to 10 s.
    case wholeSwitch
    /// k3s restarts on the node of a Service's only pod: kube-proxy does not reply, and no other node reaches the pod.
    case restartOfK3s
    /// The owner's pod of a Service with session affinity is no longer listed.
    case lostPodWithAffinity
    /// The owner's pod is deleted, and the entries of its connections stay.
    case deletedPod

    /// The number of the Service with one pod.
    static let single = 2
    /// A node needs a moment to be heard again, so the longest outage is a little shorter than the grace time.
    private static let longest = HostState.graceTime - .milliseconds(200)

    /// A cluster at rest whose client has a connection to each pod.
    static func world(
        seed: UInt64, _ mutations: Mutations = .nothing, hasAffinity: Bool = false,
        prepare: (inout World) -> Void = { _ in }
    ) -> World {
        var scenario = Scenario()
        (scenario.hasPods, scenario.hasOpenConnections, scenario.hasAffinity) = (true, true, hasAffinity)
        (scenario.nodeCounts, scenario.weather, scenario.probes, scenario.mutations) = (2...5, .fair, false, mutations)
        scenario.weather?.hasGateway = seed.isMultiple(of: 2)
        var world = World(seed: seed, scenario)
        prepare(&world)
        // Once all daemons have met, each address goes to a node with a pod.
        world.pass(.seconds(4))
        for number in 0..<World.podServiceCount { world.change(World.key(of: number)) { $0.isLoadBalancer = true } }
        world.pass(.seconds(2))
        for case .v4(let address)? in (0..<World.podServiceCount).map(world.address) {
            world.sendToNodes(world.client.makeRequest(for: address))
        }
        world.pass(.seconds(1) + world.duration(within: .seconds(1)))
        world.openConnections()
        world.proxy = Proxy(
            node: Int(seed / 2 % UInt64(world.daemons.count)), period: .milliseconds(seed % 4 < 2 ? 100 : 2_500))
        world.checker.require(world.connections.count == world.replicas.count, "a pod is unreachable", at: world.now)
        return world
    }

    /// Runs the fault. Returns the harm that it did.
    func harm(seed: UInt64, _ mutations: Mutations = .nothing) -> String? {
        let hasAffinity = self == .lostPodWithAffinity || self == .badCable || self != .deletedPod && seed % 3 == 0
        var world = Self.world(seed: seed, mutations, hasAffinity: hasAffinity)
        guard let home = world.replicas.first(where: { $0.service == Self.single })?.node else { return "no pod" }
        let node = self == .restartOfK3s ? home : Int.random(in: world.daemons.indices, using: &world.rng)
        let (before, start, recovery) = (world.history.tenures, world.now, Recovery(&world))
        happen(to: node, in: &world)
        let due = self == .restartOfK3s ? start : world.now.advanced(by: .seconds(1))
        // Long enough for an address to follow its pod back.
        if let trace = recovery.trace(in: &world, wasBrief: isBrief) { return trace }
        if let harm = harmOfMoves(since: before, in: &world) { return harm }
        world.sendSegments()
        let last = world.now
        for connection in world.connections + world.idleConnections where mustSurvive(connection, faultOf: node) {
            if let at = connection.resetAt { return "\(connection) is reset at \(at)" }
            // A handover that follows the pod later may lose a segment, but must not block for good.
            let lost = connection.losses.last { due < $0 && ($0 < due.advanced(by: .seconds(8)) || $0 == last) }
            if let lost { return "\(connection) is still blocked at \(lost)" }
        }
        for (address, tenure) in before.sorted(by: { $0.key < $1.key })
        where mustStay(at: tenure.owner, faultOf: node) && world.history.tenures[address]?.epoch != tenure.epoch {
            return "\(address) was taken from pi\(tenure.owner + 1)"
        }
        return world.checker.violation
    }

    /// Whether no node was away for the grace time, and none came back only to fail again.
    private var isBrief: Bool {
        [.cable, .flappingCable, .pausedDaemon, .wholeSwitch, .lostPodWithAffinity].contains(self)
    }

    private func harmOfMoves(since before: [IPAddress: History.Tenure], in world: inout World) -> String? {
        guard let address = world.address(of: 0), let old = before[address] else { return "no owner" }
        if self == .deletedPod {
            world.pass(.seconds(10))
            return world.history.tenures[address]?.owner == old.owner ? "\(address) has not followed its pod" : nil
        }
        // Away, back, and away for good.
        let moveCount = (world.history.tenures[address]?.epoch ?? 0) - (old.epoch ?? 0)
        return self == .badCable && moveCount > 3 ? "\(address) has moved \(moveCount) times" : nil
    }

    private func mustSurvive(_ connection: OpenConnection, faultOf node: Int) -> Bool {
        let isOnlyPod = connection.pod.service == Self.single
        guard self != .twoCables else { return false }
        guard [.longCable, .veryLongCable, .restartOfK3s].contains(self) else { return true }
        return isOnlyPod || connection.gateway != node && connection.pod.node != node
    }

    private func mustStay(at owner: Int, faultOf node: Int) -> Bool {
        self == .wholeSwitch || self == .lostPodWithAffinity
            || owner != node && self != .twoCables && self != .deletedPod
    }

    private func happen(to node: Int, in world: inout World) {
        let hasCarrier = Bool.random(using: &world.rng)
        let brief = world.duration(within: Bool.random(using: &world.rng) ? .seconds(1) : Self.longest)
        Log.line("\(self) of pi\(node + 1), \(hasCarrier ? "with" : "without") carrier", at: world.now)
        switch self {
        case .cable: world.unplug([node], for: brief, hasCarrier: hasCarrier)
        case .flappingCable:
            for _ in 0..<4 {
                world.pass(world.duration(within: .milliseconds(500)))
                world.unplug([node], for: world.duration(within: .milliseconds(700)), hasCarrier: hasCarrier)
            }
        case .pausedDaemon:
            world.freeze(node, for: brief)
            world.passOpeningConnections(brief)
        case .longCable:
            world.unplug([node], for: .seconds(6) + world.duration(within: .seconds(10)), hasCarrier: hasCarrier)
        case .veryLongCable:
            let limit = Duration.seconds(Int.random(in: 0..<10, using: &world.rng) == 0 ? 800 : 40)
            world.unplug([node], for: .seconds(40) + world.duration(within: limit), hasCarrier: hasCarrier)
        case .badCable:
            for number in 0..<4 {
                if number > 0 { world.pass(.seconds(1) + world.duration(within: .seconds(12))) }
                world.unplug([node], for: .seconds(1) + world.duration(within: .seconds(2)), hasCarrier: hasCarrier)
            }
        case .twoCables:
            let nodes = [node, (node + 1) % world.daemons.count].shuffled(using: &world.rng)
            let first = world.duration(within: .seconds(16))
            world.recordLinkDown(of: nodes[0])
            world.isolate(nodes[0], until: world.now.advanced(by: first))
            let (end, gap) = (world.now.advanced(by: first), world.duration(within: first))
            world.pass(gap)
            world.unplug([nodes[1]], for: world.duration(within: .seconds(16)), hasCarrier: hasCarrier)
            if world.now < end { world.pass(world.now.duration(to: end)) }
        case .wholeSwitch:
            world.unplug(
                Array(world.daemons.indices), for: world.duration(within: .seconds(10)), hasCarrier: hasCarrier)
        case .restartOfK3s:
            for isUp in [false, true] {
                (world.kubeProxies[node], world.machines[node].hasPodNetwork) = (isUp, isUp)
                world.reportKubeProxyHealth(to: world.daemons[node])
                if !isUp { world.pass(.seconds(8)) }
            }
        case .lostPodWithAffinity, .deletedPod:
            let owner = world.address(of: 0).flatMap { world.history.tenures[$0]?.owner }
            world.connections.removeAll { $0.pod.service == 0 && $0.pod.node == owner }
            world.idleConnections.removeAll { $0.pod.service == 0 && $0.pod.node == owner }
            if let owner, self == .lostPodWithAffinity {
                world.machines[owner].conntrack = world.machines[owner].conntrack.without(service: 0, on: owner)
            }
            world.replicas.removeAll { $0.service == 0 && $0.node == owner }
            world.putSlice(of: 0)
        }
    }
}

extension Conntrack {
    /// The same after the connections to that pod have been closed.
    fileprivate func without(service: Int, on node: Int) -> Conntrack {
        var rest = self
        for entry in live where entry.server == Replica(service: service, node: node).address { rest.retire(entry) }
        return rest
    }
}

extension World {
    /// These nodes are off the network for that long. With a carrier they do not notice that by their interface.
    mutating func unplug(_ nodes: [Int], for time: Duration, hasCarrier: Bool) {
        for node in nodes {
            recordLinkDown(of: node)
            if hasCarrier { isolate(node, until: now.advanced(by: time)) } else { setLink(false, of: daemons[node]) }
        }
        passOpeningConnections(time)
        for node in nodes where !hasCarrier { setLink(true, of: daemons[node]) }
    }

    /// Connections that are opened during the fault have to survive its end.
    fileprivate mutating func passOpeningConnections(_ time: Duration) {
        pass(time * 3 / 4)
        openConnections()
        pass(time / 4)
    }
}
