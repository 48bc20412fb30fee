import KubeWatch
import Wire

@testable import Balancer

/// The course of each story.
extension Story {
    /// Returns when the fault is over. `pod` is the only one of its app, and `start` is when the trouble began.
    func happen(to pod: Replica, in world: inout World, start: inout Instant) {
        let time = Duration.seconds(60) + world.duration(within: .seconds(90))
        let (node, worker, all) = (pod.node, max(1, pod.node), Array(world.daemons.indices))
        switch self {
        case .powerCut:
            world.cutPower(node, for: time)
            world.passWithRestart(time, besides: node)
            world.awaitKubelets()
        case .cable:
            world.unplug([node], for: time, hasCarrier: Bool.random(using: &world.rng))
            world.awaitKubelets()
        case .crashLoopAfterBoot:
            pod.hasCrashed = true
            world.cutPower(node, for: time)
            world.passWithRestart(.seconds(480), besides: node)
            pod.hasCrashed = false
        case .killedPods, .deadCard: sicken(node, for: time + .seconds(60), in: &world)
        case .hungRuntime:
            for isHung in [true, false] {
                for each in world.replicas where each.node == node { each.hasCrashed = isHung }
                world.pass(.seconds(2))
                world.changeNode(node) { $0.isNotReady = isHung }
                if isHung { world.pass(time) }
            }
        case .stoppedAPIServer:
            world.machines[0].apiStartsAt = world.now.advanced(by: time + .seconds(90))
            world.passWithRestart(time + .seconds(90), besides: 0)
        case .flappingPod:
            for _ in 0..<6 {
                pod.hasCrashed = true
                world.pass(.seconds(22))
                pod.hasCrashed = false
                world.pass(.seconds(5))
            }
        case .muteNode:
            let end = world.now.advanced(by: time)
            world.recordLinkDown(of: worker)
            for other in all + [all.count] where other != worker {
                world.lan.cut(from: worker, to: other, until: end)
                if other < all.count { world.gossipPlane.cut(from: worker, to: other, until: end) }
            }
            world.pass(time)
        case .deadUplink:
            let behind = [worker, worker % (all.count - 1) + 1]
            for each in behind { world.recordLinkDown(of: each) }
            world.separate((0...all.count).map(behind.contains), until: world.now.advanced(by: time))
            world.pass(time)
        case .deathWithoutRouter:
            world.oracle.isRouterOff = true
            world.cutPower(worker, for: time + .seconds(180))
            world.pass(time)
            world.oracle.isRouterOff = false
            world.pass(.seconds(180))
            world.awaitKubelets()
        case .serverStaysOff, .wholeHouse, .appStaysDead, .appStaysDeadAfterLateServer:
            let serverTime = [.wholeHouse, .appStaysDead].contains(self) ? time : .seconds(420)
            pod.hasCrashed = [.appStaysDead, .appStaysDeadAfterLateServer].contains(self)
            for each in all { world.cutPower(each, for: each == 0 ? serverTime : time) }
            world.pass(serverTime)
            world.awaitKubelets()
            if pod.hasCrashed { world.pass(.seconds(700)) }
            pod.hasCrashed = false
        case .stoppedAgent: stopAgent(worker, for: time + .seconds(60), in: &world)
        case .stoppedKubelet:
            world.machines[worker].kubeletStartsAt = world.now.advanced(by: time + .seconds(60))
            world.awaitKubelets()
        case .wholeSwitch: world.unplug(all, for: time, hasCarrier: Bool.random(using: &world.rng))
        case .overdueMaintenance: world.reboot(node, staysOffFor: .seconds(700))
        case .reboot: world.reboot(node, staysOffFor: .seconds(35))
        case .drainAndReboot: drainAndReboot(node, in: &world)
        case .slowNewApp:
            world.addApp(on: worker).listensFrom = world.now.advanced(by: time)
            world.pass(time)
        case .unmonitoredApp:
            world.change(World.key(of: pod.service)) { $0.annotations["lbd.io/monitor"] = "false" }
            world.replicas.removeAll { $0 === pod }
            world.putSlice(of: pod.service)
            world.pass(.seconds(660))
        }
    }

    /// As in `SickNode`, and the API server is lost with its node.
    private func sicken(_ node: Int, for time: Duration, in world: inout World) {
        let (machine, end, isKilled) = (world.machines[node], world.now.advanced(by: time), self == .killedPods)
        let pods = world.replicas.filter { $0.node == node }
        (machine.downSince, machine.kubeletStartsAt, machine.apiStartsAt) = (world.now, end, end)
        for isSick in [true, false] {
            machine.hasPodNetwork = !isSick || !isKilled
            for pod in pods {
                pod.isHung = isSick && !isKilled
                if isKilled { pod.listensFrom = isSick ? nil : world.now.advanced(by: .seconds(8)) }
                if isKilled, !isSick { pod.renumber() }
            }
            world.pass(.seconds(2))
            world.putKubeProxyHealth(!isSick || !isKilled, at: node)
            world.deliver(
                isKilled ? .feature(.lostPodRoutes(isSick)) : .kubeProxyDelay(isLate: isSick), to: world.daemons[node])
            if isSick { world.pass(world.now.duration(to: end)) }
        }
    }

    /// In half of the runs lbd reaches the API server through k3s, as the kubelet and kube-proxy do.
    private func stopAgent(_ node: Int, for time: Duration, in world: inout World) {
        let (machine, end) = (world.machines[node], world.now.advanced(by: time))
        (machine.downSince, machine.kubeletStartsAt) = (world.now, end)
        if Bool.random(using: &world.rng) { machine.apiProxyStartsAt = end }
        for isStopped in [true, false] {
            machine.hasPodNetwork = !isStopped
            world.pass(.seconds(2))
            world.putKubeProxyHealth(!isStopped, at: node)
            world.deliver(.feature(.lostPodRoutes(isStopped)), to: world.daemons[node])
            if isStopped { world.pass(world.now.duration(to: end)) }
        }
    }

    /// The pods are evicted at once, and their replacements take up to a minute.
    private func drainAndReboot(_ node: Int, in world: inout World) {
        world.changeNode(node) { $0.isUnschedulable = true }
        let services = world.replicas.filter { $0.node == node }.map(\.service)
        world.replicas.removeAll { $0.node == node }
        for service in services {
            if !world.replicas.contains(where: { $0.service == service }) {
                let replacement = Replica(service: service, node: (node + 1) % world.daemons.count)
                replacement.listensFrom = world.now.advanced(by: world.duration(within: .seconds(60)))
                replacement.isReady = false
                world.replicas.append(replacement)
            }
            world.putSlice(of: service)
        }
        world.pass(.seconds(40))
        world.reboot(node, staysOffFor: .seconds(35))
        world.changeNode(node) { $0.isUnschedulable = false }
    }
}

extension World {
    mutating func changeNode(_ index: Int, _ edit: (inout Node) -> Void) {
        guard let old = server.nodes[ObjectKey(namespace: "", name: daemons[index].name)] else { return }
        var node = old
        edit(&node)
        if node != old { publish(server.put(node)) }
    }

    /// Lets time pass. In half of the runs another daemon than that of `node` restarts or crashes meanwhile.
    fileprivate mutating func passWithRestart(_ time: Duration, besides node: Int) {
        let first = duration(within: time - .seconds(10))
        pass(first)
        let other = (node + 1) % daemons.count
        switch Int.random(in: 0..<4, using: &rng) {
        case 0: deliver(.restart, to: daemons[other])
        case 1: end(other, startsAgainWithin: .seconds(1))
        default: break
        }
        pass(time - first)
    }

    /// Lets time pass until all hosts have booted, and their kubelets report.
    fileprivate mutating func awaitKubelets() {
        pass(.milliseconds(100))
        let latest = machines.flatMap { [$0.kubeletStartsAt, $0.apiStartsAt] }.max() ?? now
        if now < latest { pass(now.duration(to: latest)) }
    }

    fileprivate mutating func reboot(_ index: Int, staysOffFor time: Duration) {
        machines[index].offTime = time
        reboot(index)
        pass(until: now.advanced(by: .seconds(30))) { !$0.isOn(index) }
        pass(time)
        awaitKubelets()
    }

    /// Creates a LoadBalancer Service with one pod that is not ready.
    fileprivate mutating func addApp(on node: Int) -> Replica {
        let pod = Replica(service: 50, node: node)
        pod.isReady = false
        replicas.append(pod)
        putPodService(pod.service)
        change(Self.key(of: pod.service)) { $0.isLoadBalancer = true }
        return pod
    }
}
