import KubeWatch
import Wire

@testable import Balancer

/// What happens to the pods of the load balancers, and to the nodes' views of them.
enum RolloutStep {
    /// Some Service's pods are replaced.
    case begin
    /// The pod with this address is ready, is terminating, or is gone.
    case ready(ObjectKey, pod: String)
    case terminating(ObjectKey, pod: String)
    case gone(ObjectKey, pod: String)
    /// Some nodes lose the API server.
    case outage
    case recovery(Int)
    /// The rules about the owners are checked.
    case check
}

/// A node does not reach the API server, although it reaches the other nodes.
struct APIOutage {
    var since: Instant
    /// Whether its packets are dropped, so that its watches stay open without events. Otherwise they are refused.
    var isSilent: Bool
}

/// Pods that move from node to node while some nodes cannot see that.
extension World {
    /// The longest that the pods of one Service take to be replaced.
    private static let rolloutTime = Duration.seconds(33)

    mutating func startRollouts() {
        guard scenario.hasRollouts else { return }
        if !scenario.hasKubeProxies {
            // A node without a healthy kube-proxy announces what no other can.
            let sick = chance(30) ? Int.random(in: daemons.indices, using: &rng) : nil
            kubeProxies = daemons.indices.map { $0 != sick }
        }
        plan(.rollout(.begin), within: .seconds(30))
        schedule.add(.rollout(.outage), at: now.advanced(by: .seconds(15) + duration(within: .seconds(30))))
        plan(.rollout(.check), within: .seconds(1))
    }

    mutating func perform(_ step: RolloutStep) {
        switch step {
        case .begin:
            guard !isPeaceful else { return }
            plan(.rollout(.begin), within: .seconds(25))
            if let key = server.services.keys.sorted().randomElement(using: &rng) { roll(key) }
        case .ready(let key, let pod):
            let endpoint = EndpointSlice.Endpoint(nodeName: daemons.randomElement(using: &rng)?.name, address: pod)
            edit(key) { $0.append(endpoint) }
        case .terminating(let key, let pod):
            edit(key) { endpoints in
                for index in endpoints.indices where endpoints[index].address == pod {
                    endpoints[index].isDraining = endpoints[index].isServing
                }
            }
        case .gone(let key, let pod): edit(key) { $0.removeAll { $0.address == pod } }
        case .outage: beginOutage()
        case .recovery(let index): endOutage(of: index)
        case .check:
            schedule.add(.rollout(.check), at: now.advanced(by: .milliseconds(500)))
            checkFitness()
        }
    }

    // MARK: Pods

    /// One to three ready pods, on any nodes.
    mutating func newPods() -> [EndpointSlice.Endpoint] {
        (0..<max(1, Int.random(in: 0...3, using: &rng))).map { _ in
            EndpointSlice.Endpoint(nodeName: daemons.randomElement(using: &rng)?.name, address: newPodAddress())
        }
    }

    mutating func newPodAddress() -> String {
        lastPod += 1
        return IPAddress.v4(IPv4Address(rawValue: 0x0A2B_0000 + lastPod)).description
    }

    /// Replaces the pods one by one. A new one is ready before the old one terminates, as in a Deployment, or after, as
    /// in an eviction.
    private mutating func roll(_ key: ObjectKey) {
        guard rolloutEnds[key] ?? now <= now else { return }
        rolloutEnds[key] = now.advanced(by: Self.rolloutTime)
        let surges = Bool.random(using: &rng)
        var at = now
        for old in (server.slices[key]?.endpoints ?? []).prefix(3).compactMap(\.address) {
            at = at.advanced(by: duration(within: .seconds(4)))
            let readyAt = surges ? at : at.advanced(by: duration(within: .seconds(8)))
            schedule.add(.rollout(.ready(key, pod: newPodAddress())), at: readyAt)
            schedule.add(.rollout(.terminating(key, pod: old)), at: at)
            schedule.add(.rollout(.gone(key, pod: old)), at: at.advanced(by: duration(within: .seconds(20))))
        }
    }

    private mutating func edit(_ key: ObjectKey, _ change: (inout [EndpointSlice.Endpoint]) -> Void) {
        guard var slice = server.slices[key] else { return }
        change(&slice.endpoints)
        let pods = slice.endpoints.filter(\.isServing)
        Log.line(
            "\(key) has pods on \(pods.map { ($0.nodeName ?? "") + ($0.isDraining ? " terminating" : "") })", at: now)
        publish(server.put(slice))
    }

    // MARK: Outages

    /// An owner loses the API server, or it and another node, or all. Then one of its Services is rolled out.
    private mutating func beginOutage() {
        guard !isPeaceful else { return }
        plan(.rollout(.outage), within: .seconds(70))
        let owner = daemons.filter { !$0.claims.isEmpty }.randomElement(using: &rng) ?? daemons[0]
        let other = Int.random(in: daemons.indices, using: &rng)
        let choices = [[owner.index], [owner.index], [owner.index, other], Array(daemons.indices)]
        let end = now.advanced(by: .seconds(5) + duration(within: .seconds(70)))
        for index in choices.randomElement(using: &rng) ?? [] where apiOutages[index] == nil {
            let outage = APIOutage(
                since: now, isSilent: Bool.random(using: &rng))
            Log.line("\(daemons[index].name) loses the API server\(outage.isSilent ? " silently" : "")", at: now)
            apiOutages[index] = outage
            if !outage.isSilent, daemons[index].isAlive { dropConnection(of: daemons[index]) }
            schedule.add(.rollout(.recovery(index)), at: end.advanced(by: duration(within: .seconds(5))))
        }
        let owned = Set(owner.claims.keys.map(\.address))
        let keys = server.services.filter { !owned.isDisjoint(with: $0.value.ingressAddresses) }.keys.sorted()
        if let key = keys.randomElement(using: &rng) { roll(key) }
    }

    mutating func endOutage(of index: Int) {
        guard apiOutages.removeValue(forKey: index) != nil else { return }
        Log.line("\(daemons[index].name) reaches the API server again", at: now)
        history.recoveredAt[index] = now
        if daemons[index].isAlive { dropConnection(of: daemons[index]) }
    }
}
