import KubeWatch
import Model

/// What all evidence about a node means for its apps. The raw value of a failure is the `kind` of its incident.
enum NodeCondition: String, Hashable, Sendable {
    /// Nothing is wrong.
    case up = "up"
    /// Its lbd was stopped.
    case stopped = "stopped"
    /// It has announced its shutdown.
    case shuttingDown = "shutting-down"
    /// The evidence does not suffice.
    case unknown = "unknown"

    /// This node reaches nothing.
    case cutOff = "isolated"
    /// The host does not reply.
    case unreachable = "unreachable"
    /// The host replies, but its pods accept no connections.
    case podsFailed = "pods-failed"
    /// Its kubelet does not report, or reports that it cannot run pods. Kubernetes sends no traffic there.
    case notReady = "not-ready"
    /// Its pods may work, but the pod network does not lead to them.
    case noPodNetwork = "no-pod-network"
    /// The API server is unavailable. No node has this condition, but the incident of the only server may.
    case noControlPlane = "control-plane"
    /// The host replies, but its lbd has crashed or hangs. Its pods may still run.
    case silent = "silent"

    /// The failures, the worst first.
    private static let failures: [NodeCondition] = [
        .cutOff, .unreachable, .podsFailed, .notReady, .noPodNetwork, .noControlPlane, .silent,
    ]

    /// The condition of the node `name`. `hasLease` says whether a Lease of lbd has that name.
    init(of name: String, in situation: Situation, hasLease: Bool) {
        let node: Node? = situation.isCurrent ? situation.nodes[name] : nil
        let isKubeletFailing: Bool = node.map { $0.isUnreachable || $0.isNotReady } ?? false
        let hasLostPods: Bool = situation.defects[name] == .noPods
        let isOwn: Bool = name == situation.nodeName
        if situation.connectivity == .cutOff {
            self = isOwn ? .cutOff : .unknown
            return
        }
        let host: HostState = isOwn ? HostState(.alive, .reachable) : situation.hosts[name] ?? .init(.absent, .unknown)
        let replies: Bool = host.reachability == .reachable || [.alive, .stalled, .blocked].contains(host.daemon)
        if host.reachability == .unreachable {
            // An lbd may be heard by Wi-Fi while its pods need the cable.
            let hasLostCable: Bool = host.daemon == .alive && !situation.isUnplugged
            let isProven: Bool = host.isCertain || hasLostCable || node?.isUnreachable == true
            self = isProven && !situation.isMute ? .unreachable : .unknown
        } else if host.daemon == .shuttingDown {
            self = .shuttingDown
        } else if hasLostPods || host.pods != .noKnownFault {
            // A daemon that is alive would report it if its pods had failed.
            self = hasLostPods || host.daemon != .alive ? .podsFailed : .noPodNetwork
        } else if isKubeletFailing {
            self = replies || node?.isUnreachable == false ? .notReady : .unreachable
        } else if host.daemon == .silent || host.daemon == .suspected || host.daemon == .absent && hasLease {
            // A daemon that is stopped deletes its Lease, also if its last gossip is lost.
            let wasStopped: Bool = situation.hasCluster && situation.isCurrent && !hasLease
            self = !replies ? .unknown : wasStopped ? .stopped : .silent
        } else {
            self = host.daemon == .left ? .stopped : replies || node != nil ? .up : .unknown
        }
    }

    /// Whether it is the cause of an incident.
    var isFailure: Bool { Self.failures.contains(self) }

    /// Whether the node's pods get no traffic.
    var isDown: Bool { [.cutOff, .unreachable, .podsFailed, .notReady].contains(self) }

    /// Whether its pods fail even while Kubernetes lists them as ready.
    var hasDeadPods: Bool { self == .unreachable || self == .podsFailed }

    /// Whether this failure is worse than `other`, or that is none.
    func isWorse(than other: NodeCondition?) -> Bool {
        Self.failures.first { $0 == self || $0 == other } != other || other == nil
    }

    /// The condition in a few words; nil if nothing is wrong.
    var words: String? {
        switch self {
        case .up: nil
        case .stopped: "lbd stopped"
        case .shuttingDown: "shutting down"
        case .unknown: "not known"
        case .cutOff: "cut off"
        case .unreachable: "unreachable"
        case .podsFailed: "pods not responding"
        case .notReady, .noControlPlane: "Kubernetes not responding"
        case .noPodNetwork: "no pod network"
        case .silent: "lbd not responding"
        }
    }
}
