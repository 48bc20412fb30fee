import Model
import Wire

/// What the heartbeats, the gossip, its Lease and its Node object show of another node.
package struct NodeEvidence: Hashable, Sendable {
    /// How the gossip and the heartbeats see its daemon.
    package enum Status: Sendable {
        /// The daemon has never been a member.
        case unknown
        /// The daemon is a live member, and no heartbeat is missing.
        case alive
        /// The gossip suspects it, or its heartbeats have stopped while it had no address.
        case suspected
        /// The gossip calls it dead, or its heartbeats have stopped while it had addresses.
        case dead
        /// The daemon has left the group.
        case left
    }

    /// How the gossip and the heartbeats see its daemon.
    package var status: Status
    /// When the daemon was declared dead or left.
    package var since = Instant.zero
    /// Whether no node receives its heartbeats any more.
    package var hasMissedHeartbeats = false
    /// The random number of the daemon's process; nil if another process has been seen since.
    package var process: UInt64?
    /// What the daemon has last published about its node.
    package var attributes: NodeAttributes?
    /// Whether the daemon is ready to announce addresses: it is neither starting nor stopping.
    package var isParticipating = false
    /// Whether its heartbeats say that it announces addresses.
    package var isAnnouncing = false
    /// Whether a daemon declared dead still replies to gossip over TCP, or to ARP or NDP for an address that it owns.
    package var isReplying = false
    /// Whether its daemon is a speaker of MetalLB.
    package var isMetalLBSpeaker = false
    /// When a speaker of MetalLB left the group there. That says nothing about the lbd that replaces it.
    package var speakerLeftAt: Instant?
    /// Whether a daemon that is no member yet has replied to a direct message.
    package var hasRepliedDirectly = false
    /// The attributes in its Lease; nil if it has none, or that has expired.
    package var leaseAttributes: NodeAttributes?
    /// Whether they are newer than `attributes`: a message was lost, or can no longer arrive.
    package var isLeaseNewer = false
    /// When that Lease was last seen to be renewed; nil if it never was.
    package var leaseRenewalSeenAt: Instant?
    /// The earliest that its Lease's last renewal can have been written; nil if none was seen, or it has expired.
    package var leaseRenewedAt: Instant?
    /// The process that wrote that renewal.
    package var leaseProcess: UInt64?
    /// The host's own addresses.
    package var addresses: [IPAddress] = []
    /// Whether a host without a known daemon is probed behind a router too. Its firewall may drop the gossip's port.
    package var isProbedByTCP = false

    /// A node with this status, of which nothing else is known.
    package init(_ status: Status = .unknown) { self.status = status }

    /// Whether it has a Lease, and the gossip has yet to find out if a daemon runs there.
    package var isUnjoined: Bool {
        status == .unknown && leaseAttributes != nil && (hasRepliedDirectly || leaseRenewalSeenAt == nil)
    }

    /// Whether only a Lease shows its daemon, as when a firewall has always dropped the gossip.
    var isKnownByLeaseAlone: Bool { status == .unknown && leaseAttributes != nil && !hasRepliedDirectly }
    var isShuttingDown: Bool { attributes?.isShuttingDown == true }
    /// Whether its Lease says that its gateway does not reply.
    var lacksGateway: Bool { leaseAttributes?.lacksGateway == true }
}
