import ARP
import Balancer
import KubeWatch
import System
import Wire

/// What the daemon has counted since it started, and what it knows now: all that Prometheus is told.
struct Figures {
    /// The most addresses that get time series of their own, so that their number is bounded.
    static let addressLimit = 1_000

    /// The state as people see it.
    var status: NodeStatus
    /// How full the pools are; empty unless this node leads.
    var pools: [(name: String, status: PoolStatus)] = []
    /// Whether there are pools in force.
    var isConfigured = false
    /// Whether newer pools were refused.
    var isStale = false
    /// What was counted since the start.
    var counts = Counts()
    /// Frames by address, of those that this node answers for.
    var tallies: [IPAddress: Tally] = [:]
    /// Frames of other hosts that gave an address of this node's as their own.
    var conflicts: UInt64 = 0
    /// UPDATEs sent, by router.
    var bgpUpdates: [SocketAddress: UInt64] = [:]
    /// How often two beats in a row of another node were missing.
    var missedBeats: UInt64 = 0
    /// Input that was dropped as not valid, by protocol.
    var dropped: [String: UInt64] = [:]
    /// What the process takes.
    var usage = ProcessUsage()
    /// When the daemon started, in seconds since 1970 began (UTC).
    var startedAt = 0
    /// The entry of `status.problems` that counts the Services that wait for a free address.
    var shortage: String?
}
