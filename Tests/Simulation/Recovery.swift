import Wire

@testable import Bypass

/// A client of a Service with session affinity.
struct Visitor: Hashable {
    var service: Int
    var number: Int
}

/// The rule for every fault that passes: ten seconds after its end, clients have what they had before.
struct Recovery {
    static let time = Duration.seconds(10)
    private static let visitorCount = 8

    private var pods: [Visitor: Replica] = [:]

    /// Records what the clients have before the fault.
    init(_ world: inout World) {
        for service in 0..<World.podServiceCount where world.scenario.hasAffinity {
            for visitor in (0..<Self.visitorCount).map({ Visitor(service: service, number: $0) }) {
                pods[visitor] = world.pod(of: visitor)
            }
        }
    }

    /// Call this when the fault ends. Returns the trace that it has left, after `time` and three more seconds in which
    /// the proxy is watched. Clients keep their pods only if it `wasBrief`.
    func trace(in world: inout World, wasBrief: Bool) -> String? {
        world.pass(Self.time)
        if let violation = world.checker.violation { return violation }
        let due = world.now
        for connection in world.idleConnections + world.connections where connection.resetAt == nil {
            let fate = world.fate(of: connection)
            if fate != .answered { return "\(connection), which nobody has reset, is \(fate) after the recovery" }
        }
        for (visitor, pod) in pods.sorted(by: { ($0.key.service, $0.key.number) < ($1.key.service, $1.key.number) })
        where wasBrief && world.replicas.contains(where: { $0 === pod }) && world.pod(of: visitor) !== pod {
            return "a client with session affinity has lost \(pod)"
        }
        world.pass(.seconds(3))
        if let at = world.proxy?.strayedAt, due < at { return "the proxy still reaches the wrong pod at \(at)" }
        return nil
    }
}

extension World {
    /// The pod that a new connection of `visitor` reaches; nil if it is lost or redirected.
    fileprivate func pod(of visitor: Visitor) -> Replica? {
        guard let address = address(of: visitor.service), let node = node(for: address) else { return nil }
        // Each node chooses by itself.
        let all = replicas.filter { $0.service == visitor.service }
        let pod = machines[node].affinities[visitor] ?? all[(visitor.number + node) % all.count]
        machines[node].affinities[visitor] = pod
        let route = machines[node].table.routes[Destination(transport: .tcp, address: SocketAddress(address, port: 80))]
        return route?.living.contains(pod.address) == false ? nil : pod
    }
}
