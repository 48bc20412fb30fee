import Reporting
import Wire

/// Why a node's endpoints must not be used.
struct Failure: Hashable, Sendable {
    typealias Cause = NodeStatus.Bypass.Cause

    var cause: Cause
    /// When the node failed, whatever the cause was then.
    var since: Instant
    /// Whether it has been unreachable long enough to reset established connections.
    var isOverdue = false
    /// The endpoints that accept connections again.
    var restored: Set<SocketAddress> = []
}
