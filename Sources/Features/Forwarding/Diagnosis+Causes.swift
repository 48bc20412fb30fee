import Model

/// The causes and their cures, in words. The defect is `noRoute` if this node still reaches its own pods.
extension Diagnosis {
    static let restartProxy =
        "restart kube-proxy (delete its pod, or `sudo systemctl restart 'k3s*.service'`), and remove "
        + "`flush ruleset` from /etc/nftables.conf"
    static let allowForwarding =
        "allow forwarding in the firewall (`sudo iptables -P FORWARD ACCEPT`, or `sudo ufw default allow routed`)"
    static let allowOverlay = "allow its traffic in both nodes' firewalls (for flannel, `sudo ufw allow 8472/udp`)"

    static let noRules = Diagnosis(
        .noRules, "kube-proxy's rules are missing on this node, so lbd prefers other nodes: \(restartProxy)")

    static let untranslated = Diagnosis(
        .noRules,
        "kube-proxy's rules on this node do not lead clients to the pods, so lbd prefers other nodes: \(restartProxy)")

    static func forwardingOff(_ setting: Reading.Switch) -> Diagnosis {
        Diagnosis(
            setting.sparesOwnPods ? .noRoute : .forwardingOff,
            "IP forwarding is off on \(setting.interface ?? "this node"), so lbd prefers other nodes: run "
                + "`sudo sysctl -w \(setting.key)=1`, and check /etc/sysctl.d and the network manager's settings")
    }

    static func noRoute(_ path: Targets.Path) -> Diagnosis {
        Diagnosis(
            .noRoute,
            "this node has no route to the pods on \"\(path.node)\", so lbd prefers other nodes: restart the pod "
                + "network (delete its pod on this node, or `sudo systemctl restart 'k3s*.service'`)")
    }

    /// k3s runs kube-proxy and the pod network in one process. Without it, the routes to other nodes go stale.
    static let kubernetesStopped = Diagnosis(
        .noRoute,
        "kube-proxy is unhealthy on this node, and it cannot reach the pods on other nodes, so lbd prefers other "
            + "nodes: check that Kubernetes runs here (`systemctl status --state=loaded 'k3s*' kubelet`)")

    static func unreachable(_ path: Targets.Path) -> Diagnosis {
        Diagnosis(
            .noRoute,
            "this node cannot reach the pod network on \"\(path.node)\" while another can, so lbd prefers other nodes: "
                + "check that the pod network runs here; if it does, \(allowOverlay)")
    }
}
