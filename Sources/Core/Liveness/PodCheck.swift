import Model
import Wire

/// Finds out whether the pods of a node still accept connections, although its kernel replies. It runs only in doubt.
///
/// One pod that accepts clears the node, so a slow app does not look like a sick node. A NetworkPolicy or a firewall
/// can make all probes from another node fail, so those count only as far as the `Doubt` allows.
package struct PodCheck: Sendable {
    /// Why the pods are probed.
    package enum Doubt: Sendable {
        /// This node's kube-proxy is unhealthy or slow. No policy blocks a node's own pods, so all failures count.
        case ownKubeProxy
        /// This node has lost routes of the pod network. The same holds.
        case ownRoutes
        /// Another node has reported a fault of its pod network. Any reply disproves that, also a refusal.
        case reportedNetworkFault
        /// Another node's daemon is silent. Failures count only if a pod has completed a handshake with this node.
        case silentDaemon
    }

    /// For so many seconds after a pod has accepted, none is probed. Then that one is, and a second later all are.
    private static let restSeconds = 5
    /// The pods have failed when none has accepted for so many seconds. That leaves time for a probe's timeout.
    private static let failureSeconds = restSeconds + 6

    /// Whether no pod accepts connections.
    private(set) var hasFailed = false
    private(set) var doubt: Doubt?
    /// When `updateAndCollectProbes` has something to do.
    private(set) var nextDeadline: Instant?
    /// Counted in ticks, so that a pause of this process does not count.
    private var quietSeconds = 0
    private var lastAccepting: SocketAddress?
    private var open: Set<SocketAddress> = []
    /// The pods whose probes have failed since one last accepted.
    private var failing: Set<SocketAddress> = []
    /// The pods that nothing shields from this node's probes.
    private var knownToAccept: Set<SocketAddress> = []

    /// Begins, continues or ends the check. Returns those of the node's `pods` that are to be probed now.
    mutating func updateAndCollectProbes(doubt new: Doubt?, pods: () -> [SocketAddress], at now: Instant)
        -> [SocketAddress]
    {
        guard let new else {
            if doubt != nil { self = PodCheck() }
            return []
        }
        if new != doubt { (doubt, quietSeconds, nextDeadline) = (new, max(quietSeconds, Self.restSeconds), now) }
        guard let due = nextDeadline, due <= now else { return [] }
        nextDeadline = now.advanced(by: .seconds(1))
        quietSeconds = min(quietSeconds + 1, Self.failureSeconds)
        guard quietSeconds >= Self.restSeconds else { return [] }
        let pods = pods()
        failing.formIntersection(pods)
        knownToAccept.formIntersection(pods)
        if pods.isEmpty {
            (hasFailed, quietSeconds) = (false, 0)
        } else if quietSeconds == Self.failureSeconds, failing.count == pods.count {
            hasFailed = hasFailed || new != .silentDaemon || !knownToAccept.isEmpty
        }
        return pods.filter { (quietSeconds > Self.restSeconds || $0 == lastAccepting) && open.insert($0).inserted }
    }

    /// Records how the probe of `pod` has ended, if it was one of this check.
    mutating func recordOutcome(_ outcome: PodProbeOutcome, from pod: SocketAddress) {
        guard open.remove(pod) != nil else { return }
        if outcome == .accepted || outcome == .queued { knownToAccept.insert(pod) }
        // A NetworkPolicy may be new.
        if outcome == .refused { knownToAccept.remove(pod) }
        if outcome == .accepted || outcome != .failed && doubt == .reportedNetworkFault {
            (hasFailed, quietSeconds, lastAccepting, failing) = (false, 0, pod, [])
        } else {
            failing.insert(pod)
        }
    }
}
