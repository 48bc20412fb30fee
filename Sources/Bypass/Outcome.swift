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

    /// By failed node, ascending by Service.
    var impacts: [String: [Impact]] = [:]
    /// The endpoints of recovering nodes that are still avoided.
    var targets: [SocketAddress: Probes.Target] = [:]
    /// How many connections were reset, by node.
    var resetCounts: [String: Int] = [:]
    /// Why the kernel refused the plan.
    var problem: String?
}
