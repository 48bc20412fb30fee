import ARP
import KubeWatch
import Wire

@testable import Balancer
@testable import Membership

extension Checker {
    /// Features act only on the parts of the view that an event reports, so none may change unreported.
    mutating func checkChanges(
        _ reported: Set<ViewPart>, from old: any ClusterView, to new: any ClusterView, at now: Instant
    ) {
        func check<Value: Equatable>(_ part: ViewPart, _ value: (any ClusterView) -> Value) {
            guard !reported.contains(part) else { return }
            require(value(old) == value(new), "\(new.nodeName) does not report a change of \(part)", at: now)
        }
        check(.phase) { $0.phase }
        check(.phase) { $0.isUpToDate }
        check(.phase) { $0.isRefused }
        check(.phase) { $0.isOutdated }
        check(.leadership) { $0.isLeader }
        check(.services) { Set($0.services) }
        check(.services) { $0.routing.services }
        check(.endpoints) { $0.routing.slices }
        check(.routes) { $0.routing.routes }
        check(.nodes) { $0.nodes }
        check(.liveNodes) { $0.liveNodes }
        check(.hosts) { $0.hosts }
        check(.hosts) { $0.gossipPort }
        check(.hosts) { $0.hasKubeProxy }
        check(.hosts) { $0.participants }
        check(.hosts) { $0.connectivity }
        check(.kubeProxy) { $0.isKubeProxyHealthy }
        check(.networks) { $0.interfaces }
        check(.networks) { $0.networks }
        check(.networks) { $0.gateways }
    }

    /// The table of nodes has a copy of the verdicts, which must stay up to date.
    mutating func checkHosts(of balancer: Balancer.LoadBalancer, at now: Instant) {
        let (view, nodes) = (balancer.view, balancer.nodes)
        guard view.phase != .leaving else { return }
        require(view.hosts == nodes.hosts.states, "\(view.nodeName) shows old verdicts", at: now)
        require(
            view.hasKubeProxy == nodes.dataPath.expectsKubeProxy, "\(view.nodeName) overlooks a kube-proxy", at: now)
    }
}
