import Wire

/// The results of other nodes' ARP and NDP probes for the addresses that this node announces.
///
/// If its replies for an address reach nobody, this node gives the address up, so that another node takes it. It does
/// not do so again and again, since the fault may be the probing nodes'. One lost reply is not enough. Neither is one
/// node's report while others could probe too, nor that of a node which receives no replies at all.
struct ReplyCheckResults {
    /// How many probes in a row must have got no reply.
    private static let missLimit = 2
    /// How long a report counts.
    private static let validity = Duration.seconds(60)
    /// How long an address that was given up is not taken again. The time doubles with each time, up to the longest.
    private static let holdOff = Duration.seconds(60)
    private static let longestHoldOff = Duration.seconds(3_600)
    /// How long after a takeover reports do not count: the previous owner may still reply.
    static let takeoverGraceTime = Duration.seconds(5)
    /// The most addresses about which something is kept.
    private static let limit = 20_000

    private struct PeerResult {
        var misses = 0
        /// The MAC addresses other than this node's that replied last.
        var otherMACAddresses: [MACAddress] = []
        var at: Instant
    }

    private var results: [IPAddress: [String: PeerResult]] = [:]
    private var givenUp: [IPAddress: (times: Int, until: Instant)] = [:]

    /// A probe of the only node that misses the replies for `address`, to check that the link between the two works.
    struct ReverseProbe: Hashable {
        var peerAddress: ScopedAddress
        var address: IPAddress
        var peer: String
    }

    var reverseProbe: ReverseProbe?

    private var updatedAt = Instant.zero

    /// What follows from a report.
    enum Conclusion: Hashable {
        case nothing
        /// The other nodes are to be asked to probe too.
        case needsMoreReports
        /// These nodes get no reply for the address, and no other node reports one.
        case repliesMissed(by: [String])
        /// Another MAC address replies for the address too, as one node has reported twice in a row.
        case conflict(by: MACAddress)
    }

    /// Stores and evaluates the report of `peer`. `own` are this node's MAC addresses, `peers` all that could probe.
    mutating func recordAndEvaluateReport(
        _ report: ReplyCheckReport, from peer: String, own: [MACAddress], peers: [String], at now: Instant
    ) -> Conclusion {
        updatedAt = now
        let address = report.address
        guard results[address] != nil || results.count < Self.limit else { return .nothing }
        var known = results[address, default: [:]].filter {
            $0.value.at.duration(to: now) <= Self.validity && peers.contains($0.key)
        }
        let before = known[peer]
        let others = report.macAddresses.filter { !own.contains($0) }
        known[peer] = PeerResult(
            misses: report.macAddresses.isEmpty ? (before?.misses ?? 0) + 1 : 0, otherMACAddresses: others, at: now)
        results[address] = known
        if let other = others.first(where: { before?.otherMACAddresses.contains($0) ?? false }) {
            return .conflict(by: other)
        }
        guard report.macAddresses.isEmpty else { return .nothing }
        let missedBy = known.filter { $0.value.misses >= Self.missLimit }.keys.sorted()
        let hasReply = known.contains { $0.value.misses == 0 }
        let isCredible = missedBy.count >= 2 || peers.count == 1 && report.receivesReplies
        guard !hasReply, isCredible, !missedBy.isEmpty else { return .needsMoreReports }
        return .repliesMissed(by: missedBy)
    }

    /// Call this after giving `address` up. Returns the time from which this node may take it again.
    mutating func startHoldOff(for address: IPAddress, at now: Instant) -> Instant {
        results[address] = nil
        let old = givenUp[address].flatMap { $0.until.duration(to: now) <= Self.longestHoldOff ? $0.times : nil } ?? 0
        let time = min(Self.holdOff * (1 << min(old, 6)), Self.longestHoldOff)
        let until = now.advanced(by: time)
        givenUp[address] = (old + 1, until)
        return until
    }

    /// Removes the results for addresses that are no longer this node's, and old hold-offs.
    mutating func removeResultsAndOldHoldOffs(where isOver: (IPAddress) -> Bool, at now: Instant) {
        updatedAt = now
        results = results.filter { !isOver($0.key) }
        givenUp = givenUp.filter { $0.value.until.duration(to: now) <= Self.longestHoldOff }
    }

    /// The first address that this node gave up because its replies were missed, and does not take again yet.
    var firstHeldOffAddress: IPAddress? { givenUp.filter { updatedAt < $0.value.until }.keys.min() }
}
