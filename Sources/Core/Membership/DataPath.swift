import ClusterState
import Wire

/// Whether the traffic that this node attracts reaches the pods, judged by the health that its kube-proxy reports.
///
/// A cluster may do without kube-proxy (Cilium takes its place), so its silence on this node means something only once
/// it was heard on some node.
package struct DataPath: Hashable, Sendable {
    /// How long kube-proxy may be silent before other nodes come first. What it told the kernel stays in force while it
    /// is restarted.
    static let patience = Duration.seconds(4)
    /// How long kube-proxy may take from its first answer to its first rules: it calls itself healthy from its start.
    static let warmUp = Duration.seconds(2)

    /// What was judged last; nil before anything is known.
    private var verdict: KubeProxy?
    /// What kube-proxy reported last.
    package private(set) var isHealthy: Bool?
    /// When that report takes effect.
    private var dueAt: Instant?
    /// Whether a kube-proxy was heard on this node or another.
    private(set) var isExpected = false
    /// Whether this daemon has followed another at once. The addresses must not move because kube-proxy was restarted
    /// too.
    var isRestart = false
    /// Whether this node has just booted, and the cluster may not have caught up with its new pods and pod network.
    var hasJustBooted = false
    /// What the kernel shows against forwarding on this node.
    var forwardingFault: Diagnosis?
    /// This or any other defect of this node, as it was last judged.
    package internal(set) var diagnosis: Diagnosis?

    /// Whether kube-proxy has not run yet, or has missed a change of a Service that this node announces.
    var lacksRules = true

    /// Whether this node can deliver to its own pods, whatever else is wrong. kube-proxy's rules outlast it.
    var servesOwnPods: Bool { diagnosis?.defect.sparesOwnPods != false && (!lacksRules || !isExpected) }

    /// What the other nodes are told; nil if there is nothing to tell.
    package var kubeProxy: KubeProxy? { verdict == .silent && !isExpected ? nil : verdict }

    /// Notes what kube-proxy reports now.
    mutating func note(isHealthy: Bool, at now: Instant) {
        guard isHealthy != self.isHealthy else { return }
        if self.isHealthy == nil, isRestart { lacksRules = false }
        self.isHealthy = isHealthy
        let mayPass = isHealthy ? verdict == .silent : verdict == .healthy || verdict == nil && isRestart
        dueAt = now.advanced(by: mayPass ? isHealthy ? Self.warmUp : Self.patience : .zero)
    }

    /// Judges what is due. `isHeardElsewhere` says whether another node has a kube-proxy.
    mutating func judge(isHeardElsewhere: Bool, at now: Instant) {
        if let due = dueAt, due <= now {
            dueAt = nil
            verdict = isHealthy == true ? .healthy : .silent
            if verdict == .healthy { lacksRules = false }
        }
        if !isExpected, verdict != nil { isExpected = verdict == .healthy || isHeardElsewhere }
    }

    var nextDeadline: Instant? { dueAt }
}
