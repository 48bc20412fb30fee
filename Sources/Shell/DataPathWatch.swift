import Balancer
import Connections
import FeatureAPI
import Forwarding
import System

/// What this node has because kube-proxy forwards its traffic: the checks of both, and the handover of connections.
final class DataPathWatch {
    /// nil if the gossip is not encrypted: then any host could make this node rewrite connections.
    let connections: ConnectionMover?
    let forwarding: ForwardingWatch
    private let health: ProxyHealth

    /// Events go to `deliver`.
    init(
        host: any FeatureHost, _ gossip: Gossip, isEncrypted: Bool, deliver: @escaping (Balancer.Event) -> Void
    ) throws(Errno) {
        var connections: ConnectionMover?
        if isEncrypted {
            connections = try ConnectionMover(
                loop: host.loop, report: host.report, view: { [unowned host] in host.view },
                post: { [unowned gossip] in gossip.post($0, to: .member($1)) }, deliver: { deliver(.handover($0)) })
        }
        self.connections = connections
        forwarding = try ForwardingWatch(
            loop: host.loop, report: host.report, view: { [unowned host] in host.view },
            deliver: { deliver(.forwarding($0)) })
        health = try ProxyHealth(loop: host.loop) { [connections, forwarding] isHealthy in
            // Without kube-proxy, as with Cilium, the connections are not in conntrack.
            if isHealthy { connections?.start() }
            forwarding.note(isProxyHealthy: isHealthy)
            deliver(.kubeProxy(isHealthy: isHealthy))
        }
    }
}
