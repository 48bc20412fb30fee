import Reporting
import Wire

/// Why a node's endpoints must not be used.
struct Failure: Hashable, Sendable {
    typealias Cause = NodeStatus.Bypass.Cause

    var cause: Cause
    /// When the node failed, whatever the cause was then.
    var since: Instant
    /// The process of its daemon when its pods were last known to be well.
    var daemon: UInt64?
    /// Whether that process is heard again, and the link has settled. Then the host has all its pods, within reach.
    var isIntact = false
    /// Whether it has been unreachable long enough to reset established connections.
    var isOverdue = false
    /// Whether kube-proxy may still use endpoints that Kubernetes has dropped.
    var isLagging = false
    /// Whether this is only a suspicion: this node may have booted, and its pods have not been probed yet.
    var isPresumed = false
    /// Whether the pod network leads to it again, as a reply from any address of a pod shows.
    var isRouted = false
    /// The endpoints that accept connections again.
    var restored: Set<SocketAddress> = []
}

extension Failure.Cause {
    /// Whether the host is up and stays so, and only probes speak against its pods.
    var mayHaveLivingPods: Bool { self == .recovering || self == .unresponsive }
}
