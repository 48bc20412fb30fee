import KubeWatch
import Reporting
import Wire

/// What a `Plan` means for the Services, and how it went.
struct Outcome: Sendable {
    /// What a node's failure means for one Service.
    struct Impact: Hashable, Sendable {
        var service: ObjectKey
        /// Whether any of its traffic is redirected.
        var isRedirected = false
        /// Whether it has a port without a living endpoint.
        var isDown = false
        /// Why some of its traffic still goes to that node.
        var exception: String?

        var state: NodeStatus.Bypass.State { isDown ? .down : isRedirected ? .bypassed : .skipped }
    }

    /// The Service whose endpoints are the API servers.
    static let apiService = ObjectKey(namespace: "default", name: "kubernetes")

    /// By failed node, ascending by Service.
    var impacts: [String: [Impact]] = [:]
    /// The endpoints of recovering nodes that are probed.
    var targets: [SocketAddress: Probes.Target] = [:]
    /// The history for the next plan.
    var history = History()
    /// The nodes of which Kubernetes has dropped an endpoint since the last plan.
    var newDrops: Set<String> = []
    /// The recovering nodes with an endpoint that is still waited for.
    var awaited: Set<String> = []
    /// The nodes with an endpoint that kube-proxy may not have dropped yet.
    var lagging: Set<String> = []
    /// How many connections were reset, by node.
    var resetCounts: [String: Int] = [:]
    /// Why the kernel refused the plan.
    var problem: String?
}
