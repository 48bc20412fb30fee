internal import Liveness
import Wire

/// Whether the traffic that this node attracts reaches the pods, according to its kube-proxy's health check.
///
/// A cluster may run without kube-proxy (Cilium replaces it), so a missing reply on this node only counts once
/// kube-proxy has been seen on some node.
package struct DataPathHealth: Hashable, Sendable {
    /// How long kube-proxy may be unhealthy before other nodes are preferred. Its rules stay in the kernel while it
    /// restarts.
    static let unhealthyTimeout = Duration.seconds(4)
    /// How long kube-proxy may take from its first reply to its first rules: it reports healthy from its start.
    static let warmUpTime = Duration.seconds(2)

    /// The debounced state of kube-proxy; nil before anything is known.
    private var state: KubeProxy?
    /// What kube-proxy reported last.
    package private(set) var isHealthy: Bool?
    /// When that report takes effect.
    private(set) var nextDeadline: Instant?
    /// Whether a kube-proxy has been seen on this node or another.
    private(set) var expectsKubeProxy = false
    /// Whether this daemon directly replaced a previous one. The addresses must not move just because kube-proxy was
    /// restarted too.
    var isRestart = false
    /// Whether this node has just booted, and the cluster may not have caught up with its new pods and pod network.
    var hasJustBooted = false
    /// A forwarding problem found in this node's kernel.
    var forwardingFault: Diagnosis?
    /// That fault or any other defect of this node, as of the last check.
    package internal(set) var diagnosis: Diagnosis?

    /// Whether kube-proxy's health check has had no response for seconds.
    var isLate = false
    /// Whether this node has lost the routes to its own pods, or to those of all other nodes.
    var hasLostPodRoutes = false
    private var wasHealthy = false

    /// Why this node should probe its own pods. kube-proxy counts only once it has been healthy: after a boot, the
    /// bypass already covers the old pods.
    var podDoubt: PodCheck.Doubt? {
        hasLostPodRoutes ? .ownRoutes : wasHealthy && (isLate || isHealthy == false) ? .ownKubeProxy : nil
    }

    /// Whether kube-proxy has not run yet, or has missed a change of a Service that this node announces.
    var lacksRules = true

    /// Whether this node can deliver to its own pods, whatever else is wrong. kube-proxy's rules outlast it.
    var servesOwnPods: Bool { diagnosis?.defect.canServeOwnPods != false && (!lacksRules || !expectsKubeProxy) }

    /// The state to publish to the other nodes; nil if it is unknown or no kube-proxy is expected.
    package var kubeProxy: KubeProxy? { state == .silent && !expectsKubeProxy ? nil : state }

    /// Records the result of kube-proxy's health check. A change may take effect only after a delay.
    mutating func recordKubeProxyHealth(isHealthy: Bool, at now: Instant) {
        guard isHealthy != self.isHealthy else { return }
        if self.isHealthy == nil, isRestart { lacksRules = false }
        (self.isHealthy, wasHealthy) = (isHealthy, wasHealthy || isHealthy)
        let mayPass = isHealthy ? state == .silent : state == .healthy || state == nil && isRestart
        nextDeadline = now.advanced(by: mayPass ? isHealthy ? Self.warmUpTime : Self.unhealthyTimeout : .zero)
    }

    /// Applies the last result if its delay is over. `runsElsewhere` says whether another node has a kube-proxy.
    mutating func updateKubeProxyState(runsElsewhere: Bool, at now: Instant) {
        if let due = nextDeadline, due <= now {
            nextDeadline = nil
            state = isHealthy == true ? .healthy : .silent
            if state == .healthy { lacksRules = false }
        }
        if !expectsKubeProxy, state != nil { expectsKubeProxy = state == .healthy || runsElsewhere }
    }
}
