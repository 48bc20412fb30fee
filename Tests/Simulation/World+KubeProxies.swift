import Wire

@testable import Balancer
@testable import ClusterState

/// The nodes' kube-proxies, where a scenario has them. Each comes up some time after its node, dies now and then, and
/// may be missing when a daemon begins.
extension World {
    /// Brings them up, one after the other.
    mutating func startKubeProxies() {
        guard scenario.hasKubeProxies else { return }
        kubeProxies = daemons.map { _ in false }
        for index in daemons.indices { plan(.kubeProxy(index, isHealthy: true), within: .seconds(6)) }
    }

    /// Sets the health of the node's kube-proxy, and plans the next change.
    mutating func setKubeProxy(_ index: Int, isHealthy: Bool) {
        guard !isPeaceful else { return }
        putKubeProxyHealth(isHealthy, at: index)
        plan(.kubeProxy(index, isHealthy: !isHealthy), within: isHealthy ? .seconds(30) : .seconds(12))
    }

    /// Reports the current health of the node's kube-proxy to its daemon.
    mutating func reportKubeProxyHealth(to daemon: Daemon) {
        guard !kubeProxies.isEmpty else { return }
        deliver(.kubeProxy(isHealthy: kubeProxies[daemon.index]), to: daemon)
    }

    /// After the last fault all are healthy, except one in half of the runs.
    mutating func finalizeKubeProxies() {
        guard !kubeProxies.isEmpty else { return }
        let sick = Bool.random(using: &rng) ? Int.random(in: daemons.indices, using: &rng) : nil
        for index in daemons.indices { putKubeProxyHealth(index != sick, at: index) }
    }

    mutating func putKubeProxyHealth(_ isHealthy: Bool, at index: Int) {
        guard kubeProxies[index] != isHealthy else { return }
        Log.line("kube-proxy of \(daemons[index].name) is \(isHealthy ? "healthy" : "dead")", at: now)
        kubeProxies[index] = isHealthy
        history.disturbedAt = now
        reportKubeProxyHealth(to: daemons[index])
    }

    /// Long after the last fault: no node without kube-proxy announces an address that a node with one could.
    mutating func checkKubeProxies() {
        for daemon in daemons where !kubeProxies[daemon.index] {
            for address in Set(daemon.claims.keys.map(\.address)).sorted() {
                let holders = daemon.balancer.map { $0.allocation.readyServices(at: address, $0.state) } ?? []
                guard holders.onlyPodNode != daemon.name else { continue }
                let nodes = TrafficNodes.forSharedAddress(of: holders.map(\.nodes))
                let better = daemons.first { kubeProxies[$0.index] && nodes?.includes($0.name) ?? false }
                checker.require(
                    better == nil,
                    "\(daemon.name) answers for \(address) without kube-proxy, and \(better?.name ?? "") has one",
                    at: now)
            }
        }
    }
}
