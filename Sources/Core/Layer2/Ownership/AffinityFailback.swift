import Wire

/// Gives an address with session affinity back to its owner after a short outage, since only that node's kube-proxy
/// knows each client's pod.
///
/// The node that has taken the address has seen how long the outage was, so it decides, and offers the address. The old
/// owner then fetches the connections as for any optional move.
struct AffinityFailback {
    /// The longest outage: the grace time, and a moment until the owner is reachable again.
    private static let outageLimit = HostState.graceTime + .milliseconds(500)
    /// How long the owner has to be back without another outage.
    private static let stableTime = Duration.seconds(5)
    /// How often an offer is sent, how long each counts, and how many are sent.
    private static let (period, offerCount) = (Duration.seconds(1), 4)
    /// How long the owner's link may flap. After that, the clients' new pods matter more than their old ones.
    private static let flappingLimit = Duration.seconds(60)
    /// How long after an offer a failover is final, so that no address bounces with a bad link.
    private static let offerCooldown = Duration.seconds(900)

    private struct Failover {
        var owner: String
        var at: Instant
        var isOwnerBack = false
        /// When that has last changed.
        var since: Instant
        var sentCount = 0

        var offerAt: Instant? { isOwnerBack ? since.advanced(by: stableTime + period * sentCount) : nil }
    }

    private struct Offer {
        var node: String
        var at: Instant
        var isAccepted = false
    }

    private var failovers: [IPAddress: Failover] = [:]
    /// The last offer of each address, by any node.
    private var offers: [IPAddress: Offer] = [:]

    /// The addresses that this node may yet offer.
    var addresses: some Collection<IPAddress> { failovers.keys }

    var nextDeadline: Instant? { failovers.values.lazy.compactMap(\.offerAt).min() }

    /// Records that this node has taken `address` from an unreachable `owner`, unless it was offered recently.
    mutating func recordFailover(of address: IPAddress, from owner: String, at now: Instant) {
        if let offer = offers[address], offer.at.duration(to: now) < Self.offerCooldown { return }
        failovers[address] = Failover(owner: owner, at: now, since: now)
    }

    /// Forgets the failover of `address`, which this node no longer owns.
    mutating func forgetFailover(of address: IPAddress) { failovers[address] = nil }

    /// Tracks which previous owners are `participants` again. Returns the addresses to offer now, and to whom.
    mutating func drainDueOffers(to participants: Set<String>, at now: Instant) -> [(address: IPAddress, node: String)]
    {
        var due: [(address: IPAddress, node: String)] = []
        for (address, var failover) in failovers {
            let isTooLong = !failover.isOwnerBack && failover.since.duration(to: now) > Self.outageLimit
            if participants.contains(failover.owner) != failover.isOwnerBack {
                (failover.isOwnerBack, failover.since, failover.sentCount) = (!failover.isOwnerBack, now, 0)
            }
            let isOver = isTooLong || failover.at.duration(to: now) > Self.flappingLimit
            if !isOver, let offerAt = failover.offerAt, offerAt <= now {
                due.append((address, failover.owner))
                // A daemon that was stalled skips the offers that it has missed.
                failover.sentCount += 1 + Int(offerAt.duration(to: now) / Self.period)
            }
            failovers[address] = isOver || failover.sentCount >= Self.offerCount ? nil : failover
        }
        return due.sorted { $0.address < $1.address }
    }

    /// Records that the owner of `address` offers it to `node`.
    mutating func recordOffer(of address: IPAddress, to node: String, at now: Instant) {
        offers[address] = Offer(node: node, at: now)
    }

    /// Whether `address` has just been offered to `node`.
    func isOffered(_ address: IPAddress, to node: String, at now: Instant) -> Bool {
        offers[address].map { $0.node == node && $0.at.duration(to: now) <= Self.period } ?? false
    }

    /// Accepts the current offer of `address` to `node`. Returns true only once for each offer.
    mutating func acceptOffer(of address: IPAddress, by node: String, at now: Instant) -> Bool {
        guard isOffered(address, to: node, at: now), offers[address]?.isAccepted == false else { return false }
        offers[address]?.isAccepted = true
        return true
    }
}
