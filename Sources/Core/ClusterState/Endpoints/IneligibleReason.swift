import KubeWatch

/// Why a node may not announce any address, even if its daemon is alive.
package enum IneligibleReason: Hashable, CustomStringConvertible, Sendable {
    /// There is no Node of its name.
    case unknown
    /// Its Node has the condition NetworkUnavailable.
    case networkUnavailable
    /// Its Node has the label that excludes it from external load balancers.
    case excluded

    /// The reason for the Node object `node`; nil if the node is eligible.
    package init?(_ node: Node?) {
        guard let node else {
            self = .unknown
            return
        }
        guard node.isNetworkUnavailable || node.isExcluded else { return nil }
        self = node.isNetworkUnavailable ? .networkUnavailable : .excluded
    }

    /// The reason, as messages give it.
    package var description: String {
        switch self {
        case .unknown: "there is no Node object with its name"
        case .networkUnavailable: "Kubernetes reports its network as unavailable"
        case .excluded: "its label node.kubernetes.io/exclude-from-external-load-balancers excludes it"
        }
    }
}
