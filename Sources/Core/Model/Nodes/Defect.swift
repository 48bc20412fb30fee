/// Why a node cannot deliver the traffic that it attracts, although its daemon and its kube-proxy may run. Such a node
/// announces an address only if no other can. The raw value is its word in the `NodeAttributes`.
public enum Defect: String, CaseIterable, Hashable, Sendable, CustomStringConvertible {
    /// The node cannot reach the API server, and other nodes can.
    case staleView = "stale"
    /// Its kubelet does not report to the API server, so its kube-proxy is probably locked out too.
    case kubelet = "kubelet"
    /// Its kernel does not forward packets.
    case forwardingOff = "forwarding"
    /// kube-proxy's rules are gone.
    case noRules = "rules"
    /// The node cannot reach pods on other nodes. Its own pods are not affected.
    case noRoute = "route"
    /// None of its own pods accepts connections.
    case noPods = "pods"
    /// A newer daemon has named a reason that this one does not know.
    case other = "other"

    /// Whether the node may still deliver to its own pods.
    package var canServeOwnPods: Bool { self == .staleView || self == .kubelet || self == .noRoute }

    /// The reason, as messages give it after the node's name.
    public var description: String {
        switch self {
        case .staleView: "it cannot reach the API server, so its endpoints are out of date"
        case .kubelet: "its kubelet does not report to the API server"
        case .forwardingOff: "IP forwarding is off"
        case .noRules: "kube-proxy's rules are missing"
        case .noRoute: "it cannot reach pods on other nodes"
        case .noPods: "its pods accept no connections"
        case .other: "it cannot forward traffic"
        }
    }
}

/// A defect of this node.
public struct Diagnosis: Hashable, Sendable {
    /// The part that is published to the other nodes.
    public var defect: Defect
    /// The cause and the remedy, for the journal, the status and the doctor.
    public var problem: String

    /// A diagnosis with these fields.
    public init(_ defect: Defect, _ problem: String) {
        self.defect = defect
        self.problem = problem
    }
}

/// The state of a node's kube-proxy, which forwards the traffic that the node attracts.
package enum KubeProxy: String, Hashable, Sendable {
    /// Its health check passes.
    case healthy = "healthy"
    /// Its health check fails, or gets no reply.
    case silent = "silent"
}
