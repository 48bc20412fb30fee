import ARP
import Wire

/// The time in which this node does not reach another, and whether it has kept its gateway meanwhile.
///
/// Nodes behind a dead uplink cannot tell that from a dead owner and a restarting router, so they take its addresses.
/// When the nodes meet again, the side that has kept the gateway wins.
struct Partition {
    /// How long after its end the other node's claims from that time may still arrive.
    private static let exchangeTime = Duration.seconds(1)

    /// Whether a gateway has replied in each round of the probe that the host has missed.
    private(set) var hasKeptGateway: Bool
    /// Whether a gateway has replied in the last of those rounds.
    private(set) var hasGateway: Bool
    /// That round; nil until the host is unreachable.
    private(set) var lastRound: Instant?
    /// The other node's process, until it is reachable again.
    var process: UInt64?
    /// When the partition is forgotten; nil while it lasts.
    private(set) var forgottenAt: Instant?

    /// A partition from `process`, whose host has not replied in the round that began at `round`.
    init(from process: UInt64?, in round: Instant, gatewayRepliedAt: Instant?) {
        (self.process, hasGateway) = (process, Self.didGatewayReplyInRound(round, gatewayRepliedAt))
        hasKeptGateway = hasGateway
    }

    /// Whether this node rejects the other's claims to addresses that it has kept announcing.
    var rejectsClaims: Bool { hasKeptGateway && lastRound != nil }

    var lacksGateway: Bool { !hasGateway && lastRound != nil }

    /// The host is unreachable, and has missed the round that began at `round`.
    mutating func recordMissedRound(_ round: Instant, gatewayRepliedAt: Instant?) {
        // A later reply in the same round may come from after the partition's end.
        guard round != lastRound else { return }
        hasGateway = Self.didGatewayReplyInRound(round, gatewayRepliedAt)
        hasKeptGateway = (hasKeptGateway || lastRound == nil) && hasGateway
        lastRound = round
    }

    /// Call this when this node was stalled, and does not know what has happened meanwhile.
    mutating func assumeGatewayWasLost() { hasKeptGateway = false }

    mutating func markHealed(at now: Instant) { forgottenAt = forgottenAt ?? now.advanced(by: Self.exchangeTime) }

    /// The resolver joins a request to one that is still open, and does not report that one's reply again.
    private static func didGatewayReplyInRound(_ round: Instant, _ reply: Instant?) -> Bool {
        reply.map { round <= $0.advanced(by: Resolver.patience) } ?? false
    }
}
