import ARP
import KubeWatch
import Model
import Reporting
import System
import Wire

/// What the daemon has counted since it started, and what it knows now: all that Prometheus is told.
package struct Figures {
    /// The most addresses that get time series of their own, so that their number is bounded.
    static let addressLimit = 1_000

    /// The state as people see it.
    var status: NodeStatus
    /// How full the pools are; empty unless this node leads.
    package var pools: [(name: String, status: PoolStatus)] = []
    /// Whether there are active pools.
    package var isConfigured = false
    /// Whether newer pools were refused.
    package var isStale = false
    /// What was counted since the start.
    package var counts = Counts()
    /// Frames by address, of those that this node announces.
    package var tallies: [IPAddress: Tally] = [:]
    /// Frames of other hosts that gave an address of this node's as their own.
    package var conflicts: UInt64 = 0
    /// UPDATEs sent, by router.
    package var bgpUpdates: [SocketAddress: UInt64] = [:]
    /// How often two heartbeats in a row of another node were missing.
    package var missedHeartbeats: UInt64 = 0
    /// Input that was dropped as not valid, by protocol.
    package var dropped: [String: UInt64] = [:]
    /// How often this node has tainted a node, removed a taint, and evicted a pod.
    package var rescheduling: [String: UInt64] = [:]
    /// What the process takes.
    var usage = ProcessUsage()
    /// The entry of `status.problems` that counts the Services that wait for a free address.
    package var shortage: String?
    /// The last seven days, for the page.
    package var availability = Availability()

    package init(status: NodeStatus) { self.status = status }
}
