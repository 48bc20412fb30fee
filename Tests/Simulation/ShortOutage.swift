import KubeWatch
import Wire

@testable import Balancer

/// A fault that passes and ends no pod, in a cluster with open connections.
enum ShortOutage: CaseIterable {
    /// Of one node, for less than the grace time.
    case cable, flappingCable, pausedDaemon
    /// Of one node, for longer.
    case longCable
    /// Of all nodes, for up to 10 s.
    case wholeSwitch
    /// k3s restarts on the node of a Service's only pod: kube-proxy is silent, and no other node reaches the pod.
    case restartOfK3s
    /// The owner's pod of a Service with session affinity is no longer listed.
    case lostPodWithAffinity

    /// The number of the Service with one pod.
    static let single = 2
    /// A node needs a moment to be heard again, so the longest outage is a little shorter than the grace time.
    private static let longest = HostState.graceTime - .milliseconds(200)

    /// A cluster at rest whose client has a connection to each pod.
    static func world(seed: UInt64, _ mutations: Mutations = .nothing, hasAffinity: Bool = false) -> World {
        var scenario = Scenario()
        (scenario.hasPods, scenario.hasOpenConnections, scenario.hasAffinity) = (true, true, hasAffinity)
        (scenario.nodeCounts, scenario.weather, scenario.probes, scenario.mutations) = (2...5, .fair, false, mutations)
        scenario.weather?.hasGateway = seed.isMultiple(of: 2)
        var world = World(seed: seed, scenario)
        // Once all daemons have met, each address goes to a node with a pod.
        world.pass(.seconds(4))
        for number in 0..<World.podServiceCount { world.change(World.key(of: number)) { $0.isLoadBalancer = true } }
        world.pass(.seconds(2))
        for case .v4(let address)? in (0..<World.podServiceCount).map(world.address) {
            world.sendToNodes(world.client.ask(for: address))
        }
        world.pass(.seconds(1) + world.duration(within: .seconds(1)))
        world.openConnections()
        world.checker.require(world.connections.count == world.replicas.count, "a pod is unreachable", at: world.now)
        return world
    }

    /// Runs the fault. Returns the harm that it did.
    func harm(seed: UInt64, _ mutations: Mutations = .nothing) -> String? {
        var world = Self.world(seed: seed, mutations, hasAffinity: self == .lostPodWithAffinity)
        guard let home = world.replicas.first(where: { $0.service == Self.single })?.node else { return "no pod" }
        let node = self == .restartOfK3s ? home : Int.random(in: world.daemons.indices, using: &world.rng)
        let (before, start) = (world.history.tenures, world.now)
        happen(to: node, in: &world)
        let due = self == .restartOfK3s ? start : world.now.advanced(by: .seconds(1))
        // Long enough for an address to follow its pod back.
        world.pass(.seconds(13))
        world.sendSegments()
        let last = world.now
        for connection in world.connections where mustSurvive(connection, faultOf: node) {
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

    private func mustSurvive(_ connection: OpenConnection, faultOf node: Int) -> Bool {
        let isOnlyPod = connection.pod.service == Self.single
        guard self == .longCable || self == .restartOfK3s else { return true }
        return isOnlyPod || connection.gateway != node && connection.pod.node != node
    }

    private func mustStay(at owner: Int, faultOf node: Int) -> Bool {
        self == .wholeSwitch || self == .lostPodWithAffinity || owner != node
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
        case .wholeSwitch:
            world.unplug(
                Array(world.daemons.indices), for: world.duration(within: .seconds(10)), hasCarrier: hasCarrier)
        case .restartOfK3s:
            for isUp in [false, true] {
                (world.kubeProxies[node], world.machines[node].hasPodNetwork) = (isUp, isUp)
                world.tellKubeProxy(of: world.daemons[node])
                if !isUp { world.pass(.seconds(8)) }
            }
        case .lostPodWithAffinity:
            let owner = world.address(of: 0).flatMap { world.history.tenures[$0]?.owner }
            world.connections.removeAll { $0.pod.service == 0 && $0.pod.node == owner }
            if let owner {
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
    fileprivate mutating func unplug(_ nodes: [Int], for time: Duration, hasCarrier: Bool) {
        for node in nodes {
            noteLinkDown(of: node)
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
