import Wire

@testable import Balancer
@testable import Bypass

/// Faults of a node whose kernel replies, and what must not be taken for one. Kubernetes notices none of them in time.
enum SickNode: CaseIterable {
    /// The pods, kube-proxy and the pod network are gone, as after k3s-killall.sh.
    case killedPods
    /// Only the device of the pod network is gone.
    case lostPodNetwork
    /// The pods and kube-proxy hang, as with a dead SD card. The daemon runs on, or hangs too.
    case hung, hungWithItsDaemon
    /// kube-proxy restarts and the daemon stalls. A NetworkPolicy drops all probes, one app is overloaded, or all pods
    /// are replaced again and again.
    case policy, slowApp, rollouts

    /// Runs the fault. Returns the harm that it did.
    func harm(seed: UInt64, _ mutations: Mutations = .nothing) -> String? {
        var world = ShortOutage.world(seed: seed, mutations)
        world.pass(.seconds(5) + world.duration(within: .seconds(1)))
        guard world.requests.podProbeCount == 0 else { return "the pods of a healthy cluster are probed" }
        // A node with several pods. In some runs it has the only API server.
        guard let node = world.replicas.first(where: { $0.service == ShortOutage.single })?.node else {
            return "no pod"
        }
        Log.line("\(self) on pi\(node + 1)", at: world.now)
        let harm =
            [.policy, .slowApp, .rollouts].contains(self)
            ? harmOfDoubt(on: node, &world) : harmOfFault(on: node, &world)
        return world.checker.violation ?? harm
    }

    private func harmOfDoubt(on node: Int, _ world: inout World) -> String? {
        let pods = world.replicas.filter { $0.node == node }
        pods[0].isHung = self == .slowApp
        for pod in pods { pod.dropsProbes = self == .policy }
        world.putKubeProxyHealth(false, at: node)
        for number in 0..<8 {
            if number == 4 { world.freeze(node, for: .seconds(20)) }
            // The pods of the first node stand for the API server, which lists the new ones.
            for pod in pods where self == .rollouts && node != world.controlPlane {
                pod.renumber()
                pod.listensFrom = world.now.advanced(by: world.duration(within: .seconds(5)))
            }
            world.pass(.seconds(6))
        }
        guard world.requests.podProbeCount > 0 else { return "nothing was probed" }
        return world.requests.bypassCount > 0 ? "a healthy node is bypassed" : nil
    }

    private func harmOfFault(on node: Int, _ world: inout World) -> String? {
        let (start, limit) = (world.now, Duration.seconds(10))
        world.machines[node].downSince = start
        world.machines[node].kubeletStartsAt = start.advanced(by: .seconds(3_600))
        begin(on: node, &world)
        world.pass(until: start.advanced(by: limit)) { $0.isBypassed(node) }
        guard world.isBypassed(node) else { return "it is not bypassed after \(limit)" }
        world.pass(.seconds(20))
        guard world.isBypassed(node) else { return "the bypass has ended early" }
        let single = Destination(transport: .tcp, address: Replica.frontend(of: ShortOutage.single))
        if world.machines.contains(where: { $0.table.routes[single] != nil }) { return "a last endpoint is bypassed" }
        guard world.requests.resetCount == 0 else { return "connections are reset" }
        end(on: node, &world)
        // After a drop, lbd goes on choosing the living pods, until kube-proxy has caught up.
        let pod = world.replicas.first { $0.node == node && $0.service == 0 }?.address
        world.pass(.seconds(self == .killedPods ? 15 : 6))
        let web = Destination(transport: .tcp, address: Replica.frontend(of: 0))
        let isUsed = world.machines.allSatisfy { $0.table.routes[web]?.living.contains { $0 == pod } ?? true }
        return isUsed ? nil : "its pod is still avoided"
    }

    private func begin(on node: Int, _ world: inout World) {
        let daemon = world.daemons[node]
        world.machines[node].hasPodNetwork = self == .hung || self == .hungWithItsDaemon
        for pod in world.replicas where pod.node == node { pod.isHung = world.machines[node].hasPodNetwork }
        if self == .killedPods { world.stopPods(on: node) }
        guard self != .hungWithItsDaemon else { return world.freeze(node, for: .seconds(27)) }
        // The daemon reads the routes and asks kube-proxy every 2.5 s at the latest, and waits as long for a response.
        world.pass(world.duration(within: .milliseconds(2_500)))
        guard self != .hung else {
            world.pass(.seconds(2))
            return world.deliver(.kubeProxyDelay(isLate: true), to: daemon)
        }
        if self == .killedPods { world.putKubeProxyHealth(false, at: node) }
        world.deliver(.feature(.lostPodRoutes(true)), to: daemon)
    }

    private func end(on node: Int, _ world: inout World) {
        world.machines[node].hasPodNetwork = true
        world.machines[node].kubeletStartsAt = world.now
        for pod in world.replicas where pod.node == node {
            pod.isHung = false
            guard self == .killedPods else { continue }
            pod.renumber()
            pod.listensFrom = world.now.advanced(by: world.duration(within: .seconds(5)))
        }
        world.putKubeProxyHealth(true, at: node)
        for event in [Balancer.Event.kubeProxyDelay(isLate: false), .feature(.lostPodRoutes(false))] {
            world.deliver(event, to: world.daemons[node])
        }
    }
}

extension World {
    /// Whether all other nodes keep the connections of the Service with a pod on each node away from this one.
    fileprivate func isBypassed(_ node: Int) -> Bool {
        let web = Destination(transport: .tcp, address: Replica.frontend(of: 0))
        let pods = replicas.filter { $0.node == node }.map(\.address)
        return machines.indices.allSatisfy { index in
            index == node || machines[index].table.routes[web]?.living.contains(where: pods.contains) == false
        }
    }
}
