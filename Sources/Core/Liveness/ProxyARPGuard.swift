import Wire

/// Tells a host from an access point with proxy ARP, which goes on replying for a station that has lost power.
///
/// So a host whose daemon is silent has to reply by TCP too, if it did while all was well. A firewall may prevent that,
/// and then ARP or NDP decides alone.
struct ProxyARPGuard {
    /// Whether a reply to ARP or NDP is not enough just now.
    private(set) var requiresTCPReply = false
    /// Whether the last round got a reply to ARP or NDP, and none to TCP.
    private(set) var suspectsProxy = false
    private var isKnownToReplyByTCP = false
    private var isLearningProbeDue = false

    mutating func recordSilentDaemon() { requiresTCPReply = isKnownToReplyByTCP }

    /// Something else shows that the host is up. If TCP has just failed, a new firewall may be the cause.
    mutating func stopRequiringTCPReply() {
        if suspectsProxy { isKnownToReplyByTCP = false }
        (requiresTCPReply, suspectsProxy) = (false, false)
    }

    mutating func recordNeighborRound(hasReply: Bool, isDaemonAlive: Bool) {
        if !hasReply { suspectsProxy = false }
        isLearningProbeDue = hasReply && isDaemonAlive && !isKnownToReplyByTCP
    }

    mutating func recordTCPRound(hasReply: Bool) { suspectsProxy = requiresTCPReply && !hasReply }

    /// Records the outcome of a connection to the host's gossip port.
    mutating func recordHostOutcome(_ outcome: ConnectOutcome, isDaemonAlive: Bool) {
        if isDaemonAlive, outcome != .failed { isKnownToReplyByTCP = true }
        // A stalled daemon accepts nothing. More connections would fill its backlog, and then look like a dead host.
        if outcome == .accepted { requiresTCPReply = false }
    }

    /// Whether to find out now if the host replies by TCP.
    mutating func popLearningProbeIfDue() -> Bool {
        defer { isLearningProbeDue = false }
        return isLearningProbeDue
    }
}
