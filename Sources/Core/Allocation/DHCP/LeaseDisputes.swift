import Wire

/// The leased addresses that may be another host's. Either a host was seen, and the router is asked; or the router has
/// refused the address, and it is probed by ARP.
struct LeaseDisputes {
    /// How long the router's reply is awaited before the address is defended: enough for two requests.
    private static let replyTimeout = Duration.seconds(8)
    /// How long until the router is asked about the same address again.
    private static let lifetime = Duration.seconds(30)
    /// How many addresses are probed by ARP at once, and how long until the next ones are.
    private static let searchLimit = 8
    private static let searchPause = Duration.milliseconds(500)

    private struct Dispute {
        var macAddress: MACAddress?
        /// Until when the router's reply is awaited; nil once that has been acted on.
        var openUntil: Instant?
        var isConfirmed = false
        var endsAt: Instant
    }

    private var disputes: [IPAddress: Dispute] = [:]
    private var searches: Set<IPAddress> = []
    private var searchAt = Instant.zero

    /// Whether the router was asked about no address lately.
    var isEmpty: Bool { disputes.isEmpty }

    /// The addresses that the router was asked about, in no order.
    var addresses: [IPAddress] { Array(disputes.keys) }

    var nextDeadlines: [Instant?] {
        disputes.values.map { $0.openUntil ?? $0.endsAt } + [searches.isEmpty ? nil : searchAt]
    }

    /// Records that another host uses `address`, with its MAC address if known. Returns whether to ask the router.
    mutating func openDispute(over address: IPAddress, claimedBy claimant: MACAddress?, at now: Instant) -> Bool {
        guard disputes[address] == nil else { return false }
        disputes[address] = Dispute(
            macAddress: claimant, openUntil: now.advanced(by: Self.replyTimeout),
            endsAt: now.advanced(by: Self.lifetime))
        return true
    }

    /// Whether the router's reply about `address` is awaited.
    func isAwaitingServerReply(for address: IPAddress) -> Bool { disputes[address]?.openUntil != nil }

    /// Records that the router has granted or renewed `address`.
    mutating func recordServerConfirmation(of address: IPAddress, at now: Instant) {
        guard disputes[address]?.isConfirmed == false else { return }
        disputes[address]?.isConfirmed = true
        disputes[address]?.openUntil = now
    }

    /// Ends the dispute over `address`, which was left to the other host.
    mutating func removeDispute(over address: IPAddress) { disputes[address] = nil }

    /// Returns, once each and ascending, the addresses that the router has confirmed or not replied about in time.
    mutating func drainResolvedDisputes(at now: Instant) -> [AddressController.EndedDispute] {
        guard !disputes.isEmpty else { return [] }
        let settled = disputes.filter { $0.value.openUntil.map { $0 <= now } ?? false }.sorted { $0.key < $1.key }
        for (address, _) in settled { disputes[address]?.openUntil = nil }
        disputes = disputes.filter { now < $0.value.endsAt }
        return settled.map { ($0.key, $0.value.macAddress, $0.value.isConfirmed) }
    }

    /// Schedules an ARP probe of `address`: the host that has it may send nothing by itself.
    mutating func scheduleARPProbe(for address: IPAddress, now: Instant) {
        // A deadline has to lie ahead to count.
        if searches.isEmpty { searchAt = max(searchAt, now.advanced(by: .milliseconds(1))) }
        searches.insert(address)
    }

    /// Removes and returns the addresses to probe now, ascending.
    mutating func popDueARPProbes(at now: Instant) -> [IPAddress] {
        guard !searches.isEmpty, searchAt <= now else { return [] }
        let next = Array(searches.sorted().prefix(Self.searchLimit))
        searches.subtract(next)
        searchAt = now.advanced(by: Self.searchPause)
        return next
    }
}
