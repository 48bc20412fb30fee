import KubeWatch

/// What the verdict about a host and its Node object together mean for its apps.
package enum NodeCondition: String, Hashable, Sendable {
    /// Nothing is wrong.
    case up = "up"
    /// The host does not reply.
    case unreachable = "unreachable"
    /// The host replies, but its kubelet does not report, so Kubernetes sends no traffic to its pods.
    case notReady = "not-ready"
    /// The host replies, but its lbd has crashed or hangs. Its pods may still run.
    case silent = "silent"
    /// The host replies, and its lbd was stopped.
    case stopped = "stopped"
    /// The evidence does not suffice.
    case unknown = "unknown"

    /// The condition of another node. A `node` that is not `isCurrent` may be out of date.
    package init(_ host: HostState?, _ node: Node?, isCurrent: Bool) {
        let isKubeletSilent = node?.isUnreachable == true
        let daemon = host?.daemon ?? .absent
        let replies = host?.reachability == .reachable || [.alive, .stalled, .blocked].contains(daemon)
        if let host, host.reachability == .unreachable {
            self = host.isCertain || isKubeletSilent && isCurrent ? .unreachable : .unknown
        } else if isKubeletSilent {
            self = !isCurrent ? .unknown : replies ? .notReady : .unreachable
        } else if daemon == .silent || daemon == .suspected {
            self = replies ? .silent : .unknown
        } else {
            self = daemon == .left || daemon == .shuttingDown ? .stopped : .up
        }
    }

    /// Whether the node's pods get no traffic.
    package var isDown: Bool { self == .unreachable || self == .notReady }
}
