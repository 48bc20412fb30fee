import ARP
import Wire

/// Probes whether other hosts use the addresses that no Service has (RFC 5227). The leader probes the addresses that it
/// will assign next, so that Services hardly ever wait.
package struct ConflictDetection: Sendable {
    /// How many addresses are probed ahead.
    static let probeAheadLimit = Prober.probeLimit
    /// How many of them are probed at once while no Service waits. A probe takes up to seven seconds, in which the
    /// prober sends frames for 117 addresses: so it is kept busy, and an address that a Service asks for meanwhile is
    /// still probed within three seconds.
    static let batchLimit = Prober.calmLimit
    /// How long an address that was found free counts as free.
    private static let resultLifetime = Duration.seconds(3_600)
    /// How long after it was found free an address is probed again.
    private static let freeReprobeDelay = Duration.seconds(1_800)
    /// How long after it was found in use by another host an address is probed again.
    private static let usedReprobeDelay = Duration.seconds(300)
    /// The same for an address that a node of the cluster announced, and will soon stop announcing.
    private static let ownReprobeDelay = Duration.seconds(10)
    /// The same for an address that could not be probed.
    private static let retryPause = Duration.seconds(1)
    /// How often results are checked for their age.
    private static let period = Duration.seconds(60)

    /// What was found out about an address.
    package enum ProbeResult: Hashable, Sendable {
        /// Nobody has it.
        case free
        /// Another host has it.
        case used(by: MACAddress)
        /// A node of this cluster announces it.
        case ours
        /// The probe has shown nothing.
        case unknown
    }

    private var results: [IPAddress: (finding: ProbeResult, since: Instant)] = [:]
    private var inFlight: Set<IPAddress> = []
    private var requested: Set<IPAddress> = []
    /// How many Services wait for the result of a probe: so many more addresses are probed at once.
    var waitingCount = 0 {
        didSet { if waitingCount != oldValue { markProbeSelectionDueIfRoom() } }
    }
    /// Whether more addresses are to be probed ahead than one batch holds.
    private var hasMore = false
    /// The networks in which addresses can be probed. Addresses elsewhere count as free.
    var networks: [LocalNetworks.Network] = [] {
        didSet { if networks != oldValue { needsProbeSelection = true } }
    }
    /// Whether to call `selectDueProbesAndMarkInFlight` at once.
    var needsProbeSelection = true
    private(set) var dueAt: Instant?

    /// The interface by which `address` can be probed; nil where it cannot, or need not.
    func probeInterface(for address: IPAddress) -> UInt32? {
        networks.first { $0.prefix.contains(address) }?.interfaceIndex
    }

    /// Whether `address` may be assigned: nobody has it, or it cannot be probed.
    func isFreeOrCannotBeProbed(_ address: IPAddress) -> Bool {
        results[address]?.finding == .free || probeInterface(for: address) == nil
    }

    /// The host that has `address`.
    func conflictingHost(of address: IPAddress) -> MACAddress? {
        if case .used(by: let mac) = results[address]?.finding { mac } else { nil }
    }

    /// A host that replies for this many addresses is taken for a router with proxy ARP.
    private static let proxyLimit = 8

    /// The host that replies for so many addresses that it can hardly have them all; nil if there is none.
    private(set) var proxyARPHost: MACAddress?

    /// All addresses that other hosts have, ascending.
    var usedByOtherHosts: [(address: IPAddress, macAddress: MACAddress)] {
        results.keys.sorted().compactMap { address in conflictingHost(of: address).map { (address, $0) } }
    }

    /// Has `address` probed before all others, because a Service asks for it.
    mutating func requestPriorityProbe(for address: IPAddress) {
        requested.insert(address)
        if !inFlight.contains(address) { needsProbeSelection = true }
    }

    /// Whether it can be found out if another host uses `address`.
    func canProbe(_ address: IPAddress) -> Bool { probeInterface(for: address) != nil }

    /// Forgets the result for `address`, which may be out of date, and has it probed again.
    mutating func discardResultAndQueueProbe(_ address: IPAddress) {
        results[address] = nil
        requestPriorityProbe(for: address)
    }

    /// A DHCP server has given `address`. If it was in use, it may be probed again at once, to be used or declined.
    mutating func allowReprobeIfUsed(_ address: IPAddress, at now: Instant) {
        if conflictingHost(of: address) != nil {
            results[address]?.since = now.advanced(by: .zero - Self.usedReprobeDelay)
        }
    }

    /// Marks an address that a Service has given up as free, since nobody else can have had it meanwhile.
    mutating func markFreeUnlessConflicting(_ address: IPAddress, at now: Instant) {
        if conflictingHost(of: address) == nil { results[address] = (.free, now) }
    }

    /// A probe for `address` is over, whatever its result.
    mutating func markProbeFinished(for address: IPAddress) {
        inFlight.remove(address)
        markProbeSelectionDueIfRoom()
    }

    private var limit: Int { min(Self.batchLimit + waitingCount, Self.probeAheadLimit) }

    /// Asks for more probes once those in flight leave enough room.
    private mutating func markProbeSelectionDueIfRoom() {
        if hasMore, inFlight.count <= limit * 3 / 4 { needsProbeSelection = true }
    }

    /// Records the result of a probe for `address`. Returns whether it differs from the previous one.
    mutating func recordResultReturningChanged(_ finding: ProbeResult, for address: IPAddress, at now: Instant) -> Bool
    {
        requested.remove(address)
        let old = results.updateValue((finding, now), forKey: address)?.finding
        if case .used(by: let mac) = finding, old != finding, proxyARPHost == nil,
            results.values.count(where: { $0.finding == finding }) >= Self.proxyLimit
        {
            proxyARPHost = mac
        }
        if finding == .free { proxyARPHost = nil }
        if finding == .unknown || finding == .ours { dueAt = .earlier(dueAt, now.advanced(by: Self.retryPause)) }
        return old != finding
    }

    /// Whether `selectDueProbesAndMarkInFlight` has something to do.
    func isProbeSelectionDue(at now: Instant) -> Bool { needsProbeSelection || dueAt.map { $0 <= now } ?? false }

    /// The probes to begin now: for the addresses that Services ask for, and for those in `ahead`, in their order.
    mutating func selectDueProbesAndMarkInFlight(ahead: [IPAddress], at now: Instant) -> [ScopedAddress] {
        needsProbeSelection = false
        results = results.filter { $0.value.since.duration(to: now) < Self.resultLifetime || inFlight.contains($0.key) }
        dueAt = now.advanced(by: Self.period)
        var probes = requested.sorted().compactMap {
            markProbeInFlightIfDue($0, maxInFlight: Self.probeAheadLimit, at: now)
        }
        hasMore = false
        for address in ahead where !hasMore {
            if let probe = markProbeInFlightIfDue(address, maxInFlight: limit, at: now) { probes.append(probe) }
            hasMore = inFlight.count >= limit
        }
        return probes
    }

    /// Starts and returns the probe for `address`, if it is due and fewer than `limit` are in flight.
    private mutating func markProbeInFlightIfDue(_ address: IPAddress, maxInFlight limit: Int, at now: Instant)
        -> ScopedAddress?
    {
        guard inFlight.count < limit, let index = probeInterface(for: address), isProbeDue(for: address, at: now) else {
            return nil
        }
        inFlight.insert(address)
        return ScopedAddress(address, on: index)
    }

    private mutating func isProbeDue(for address: IPAddress, at now: Instant) -> Bool {
        guard !inFlight.contains(address) else { return false }
        guard let (finding, since) = results[address] else { return true }
        let due =
            switch finding {
            case .free: since.advanced(by: Self.freeReprobeDelay)
            case .used: since.advanced(by: Self.usedReprobeDelay)
            case .ours: since.advanced(by: Self.ownReprobeDelay)
            case .unknown: since.advanced(by: Self.retryPause)
            }
        guard due > now else { return true }
        dueAt = .earlier(dueAt, due)
        return false
    }
}
