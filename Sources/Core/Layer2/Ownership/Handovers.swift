import Wire

/// The addresses whose open connections this node fetches from their owner before it takes them, or protects from
/// resets if that owner is unreachable.
struct Handovers {
    /// How long a necessary move waits for the connections. The owner keeps announcing meanwhile.
    static let fetchTimeout = Duration.milliseconds(500)
    /// How long a failover waits for the rules that protect the connections. They usually take a few milliseconds.
    static let holdTimeout = Duration.milliseconds(150)
    /// The most addresses that wait for those rules. Each batch rewrites them all, so more would delay the failover.
    static let holdLimit = 1_000
    /// How long the owner has to be without a ready endpoint before the address follows the pod. A rollout or a
    /// restart of the pod passes through such states.
    static let podStableTime = Duration.seconds(10)

    /// A request that is yet to be made.
    struct FetchRequest {
        enum Kind { case necessary, optional, unplanned }

        var addresses: [IPAddress]
        var source: String
        var kind: Kind
    }

    private enum State {
        /// A necessary move waits until then.
        case fetching(until: Instant)
        /// An optional move is tried then, for the first time or again.
        case settling(until: Instant)
        case fetched
        /// A failover waits until then.
        case holding(until: Instant)
    }

    /// Whether this node can give and take connections.
    var isSupported = false
    /// The nodes that are still fetching connections from this one.
    var recipients: Set<String> = []
    private var states: [IPAddress: State] = [:]
    private var pendingRequests: [FetchRequest] = []

    /// Requests the connections of `address`, which this node has to take. Returns until when to wait; nil once over.
    mutating func queueOrAwaitConnectionFetch(for address: IPAddress, from source: String, at now: Instant) -> Instant?
    {
        if case .fetching(let until) = states[address] { return now < until ? until : nil }
        let until = now.advanced(by: Self.fetchTimeout)
        states[address] = .fetching(until: until)
        enqueueFetchRequest(for: address, from: source, .necessary)
        return until
    }

    /// The same for an `owner` that is unreachable: this waits until unknown connections are safe from resets.
    mutating func queueOrAwaitTCPResetProtection(for address: IPAddress, from owner: String, at now: Instant)
        -> Instant?
    {
        if case .holding(let until) = states[address] {
            // If something else has delayed the failover, the grace time begins again. The wait does not: behind a long
            // backlog, the address would be late every time.
            if until.advanced(by: Self.fetchTimeout) <= now {
                states[address] = .holding(until: now)
                enqueueFetchRequest(for: address, from: owner, .unplanned)
            }
            return now < until ? until : nil
        }
        guard states.count < Self.holdLimit else { return nil }
        let until = now.advanced(by: Self.holdTimeout)
        states[address] = .holding(until: until)
        enqueueFetchRequest(for: address, from: owner, .unplanned)
        return until
    }

    /// Ends the wait for `address`: its connections are safe from resets.
    mutating func markResetProtectionReady(for address: IPAddress, at now: Instant) {
        if case .holding(let until) = states[address] { states[address] = .holding(until: min(until, now)) }
    }

    private mutating func enqueueFetchRequest(for address: IPAddress, from source: String, _ kind: FetchRequest.Kind) {
        if let index = pendingRequests.firstIndex(where: { $0.source == source && $0.kind == kind }) {
            pendingRequests[index].addresses.append(address)
        } else {
            pendingRequests.append(FetchRequest(addresses: [address], source: source, kind: kind))
        }
    }

    /// Requests the connections of `address` once this node has been its better owner for `podStableTime`, or at once
    /// if that `isUrgent`. Returns when to call this again.
    mutating func enqueueOptionalFetchOnceStable(
        for address: IPAddress, from source: String, isUrgent: Bool, at now: Instant
    )
        -> Instant
    {
        var isDue = isUrgent
        if case .settling(let until) = states[address] {
            guard until <= now else { return until }
            isDue = true
        }
        if isDue { enqueueOptionalFetch(for: address, from: source) }
        let until = now.advanced(by: Self.podStableTime)
        states[address] = .settling(until: until)
        return until
    }

    /// Requests the connections of `address`, which stays where it is unless all of them can move.
    mutating func enqueueOptionalFetch(for address: IPAddress, from source: String) {
        pendingRequests.append(FetchRequest(addresses: [address], source: source, kind: .optional))
    }

    /// Records that the connections of `address` have arrived. They now depend on this node, so it has to take over.
    mutating func markConnectionsFetched(for address: IPAddress) { states[address] = .fetched }

    /// Whether the connections of `address` have arrived since the last call.
    mutating func popFetchedFlag(for address: IPAddress) -> Bool {
        guard case .fetched = states[address] else { return false }
        states[address] = nil
        return true
    }

    /// Forgets `address`: this node does not want it any more, or it has another owner.
    mutating func forgetHandover(of address: IPAddress) {
        if !states.isEmpty { states[address] = nil }
    }

    /// Removes and returns the requests to make now.
    mutating func drainFetchRequests() -> [FetchRequest] {
        defer { pendingRequests = [] }
        return pendingRequests.map { FetchRequest(addresses: $0.addresses.sorted(), source: $0.source, kind: $0.kind) }
    }
}
