import Reporting

/// Whether this node can keep traffic away from the pods of a failed node, and whether it does so now.
enum BypassCheck {
    /// The most Services that are listed.
    private static let limit = 10

    /// `isEnabled` is the setting `bypass`.
    static func findings(_ status: NodeStatus?, isEnabled: Bool) -> [Finding] {
        let consequence = "after a node fails, requests go to its pods until Kubernetes notices"
        guard isEnabled else {
            return [.hint(.bypass, "switched off: \(consequence)", advice: "Remove `bypass: false` from lbd.yaml.")]
        }
        guard let status else { return [] }
        if let problem = status.bypassProblem {
            let advice =
                "The bypass needs access to the API server, kube-proxy (Cilium or Calico may replace it), and Linux "
                + "5.13 or newer with nftables. Failover works without it."
            return [.hint(.bypass, "\(problem); \(consequence)", advice: advice)]
        }
        guard let bypasses = status.bypasses else {
            return status.isStale
                ? [.unchecked(.bypass, "whether a Service has pods on a failed node")]
                : [.fine(.bypass, "no Service has pods on a failed node")]
        }
        // An incident has the Services that are down, if the daemon has any.
        let explained = Set((status.incidents ?? []).compactMap(\.node))
        let failing = bypasses.filter {
            $0.state == NodeStatus.Bypass.State.down.rawValue
                ? !explained.contains($0.node) : $0.state != NodeStatus.Bypass.State.bypassed.rawValue
        }
        let working = bypasses.filter { $0.state == NodeStatus.Bypass.State.bypassed.rawValue }
        let causes = Causes(status)
        return (failing + working).prefix(limit).map { entry in
            let advice =
                entry.cause == NodeStatus.Bypass.Cause.recovering.rawValue
                ? "Node \"\(entry.node)\" is back. Wait for its pods; if they do not start, check its kubelet."
                : "Check the power and network of node \"\(entry.node)\"."
            return causes.trace(.warning(.bypass, entry.sentence, advice: advice), node: entry.node)
        }
    }
}
