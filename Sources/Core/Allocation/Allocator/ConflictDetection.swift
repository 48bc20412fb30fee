import ARP
import ClusterState
import Wire

/// Probes whether other hosts use the addresses that no Service has (RFC 5227). The leader probes the addresses that it
/// will assign next, so that Services hardly ever wait.
package struct ConflictDetection: Sendable {
    /// How many addresses are probed ahead.
    static let aheadLimit = Prober.probeLimit
    /// How many of them are probed at once while no Service waits. A probe takes up to seven seconds, in which the
    /// prober sends frames for 117 addresses: so it is kept busy, and an address that a Service asks for meanwhile is
    /// still probed within three seconds.
    static let batchLimit = Prober.calmLimit
    /// How long an address that was found free counts as free.
    private static let lifetime = Duration.seconds(3_600)
    /// How long after it was found free an address is probed again.
    private static let renewal = Duration.seconds(1_800)
    /// How long after it was found in use by another host an address is probed again.
    private static let patience = Duration.seconds(300)
    /// The same for an address that a node of the cluster announced, and will soon stop announcing.
    private static let ownPatience = Duration.seconds(10)
    /// The same for an address that could not be probed.
    private static let retryPause = Duration.seconds(1)
    /// How often results are checked for their age.
    private static let period = Duration.seconds(60)

    /// What was found out about an address.
    package enum Finding: Hashable, Sendable {
        /// Nobody has it.
        case free
        /// Another host has it.
        case used(by: MACAddress)
        /// A node of this cluster announces it.
        case ours
        /// The probe has shown nothing.
        case unknown
    }

    private var findings: [IPAddress: (finding: Finding, since: Instant)] = [:]
    private var underWay: Set<IPAddress> = []
    private var wanted: Set<IPAddress> = []
    /// How many Services wait for the result of a probe: so many more addresses are probed at once.
    var waitingCount = 0 {
        didSet { if waitingCount != oldValue { refill() } }
    }
    /// Whether more addresses are to be probed ahead than one batch holds.
    private var hasMore = false
    /// The networks in which addresses can be probed. Addresses elsewhere count as free.
    var networks: [LocalNetworks.Network] = [] {
        didSet { if networks != oldValue { isStale = true } }
    }
    /// Whether to call `startDueProbes` at once.
    var isStale = true
    private(set) var dueAt: Instant?

    /// The interface by which `address` can be probed; nil where it cannot, or need not.
    func interface(for address: IPAddress) -> UInt32? {
        networks.first { $0.prefix.contains(address) }?.interfaceIndex
    }

    /// Whether `address` may be assigned: nobody has it, or it cannot be probed.
    func isFree(_ address: IPAddress) -> Bool { findings[address]?.finding == .free || interface(for: address) == nil }

    /// The host that has `address`.
    func user(of address: IPAddress) -> MACAddress? {
        if case .used(by: let mac) = findings[address]?.finding { mac } else { nil }
    }

    /// A host that replies for this many addresses is taken for a router with proxy ARP.
    private static let proxyLimit = 8

    /// The host that replies for so many addresses that it can hardly have them all; nil if there is none.
    private(set) var proxy: MACAddress?

    private mutating func lookForProxy(at mac: MACAddress) {
        var count = 0
        for case .used(by: mac) in findings.values.lazy.map(\.finding) {
            count += 1
            guard count == Self.proxyLimit else { continue }
            proxy = mac
            return
        }
    }

    /// All addresses that other hosts have, ascending.
    var used: [(address: IPAddress, station: MACAddress)] {
        findings.keys.sorted().compactMap { address in user(of: address).map { (address, $0) } }
    }

    /// Has `address` probed before all others, because a Service asks for it.
    mutating func want(_ address: IPAddress) {
        wanted.insert(address)
        if !underWay.contains(address) { isStale = true }
    }

    /// Whether it can be found out if another host uses `address`.
    func canProbe(_ address: IPAddress) -> Bool { interface(for: address) != nil }

    /// Forgets the result for `address`, which may be out of date, and has it probed again.
    mutating func doubt(_ address: IPAddress) {
        findings[address] = nil
        want(address)
    }

    /// A DHCP server has given `address`. If it was in use, it may be probed again at once, to be used or declined.
    mutating func reconsider(_ address: IPAddress, at now: Instant) {
        if user(of: address) != nil { findings[address]?.since = now.advanced(by: .zero - Self.patience) }
    }

    /// Marks an address that a Service has given up as free, since nobody else can have had it meanwhile.
    mutating func release(_ address: IPAddress, at now: Instant) {
        if user(of: address) == nil { findings[address] = (.free, now) }
    }

    /// A probe for `address` is over, whatever its result.
    mutating func end(_ address: IPAddress) {
        underWay.remove(address)
        refill()
    }

    private var limit: Int { min(Self.batchLimit + waitingCount, Self.aheadLimit) }

    /// Asks for more probes once those in flight leave enough room.
    private mutating func refill() {
        if hasMore, underWay.count <= limit * 3 / 4 { isStale = true }
    }

    /// Records the result of a probe for `address`. Returns whether it differs from the previous one.
    mutating func note(_ finding: Finding, about address: IPAddress, at now: Instant) -> Bool {
        wanted.remove(address)
        let old = findings.updateValue((finding, now), forKey: address)?.finding
        if case .used(by: let mac) = finding, old != finding, proxy == nil { lookForProxy(at: mac) }
        if finding == .free { proxy = nil }
        if finding == .unknown || finding == .ours { dueAt = .earlier(dueAt, now.advanced(by: Self.retryPause)) }
        return old != finding
    }

    /// Whether `startDueProbes` has something to do.
    func isDue(at now: Instant) -> Bool { isStale || dueAt.map { $0 <= now } ?? false }

    /// The probes to begin now: for the addresses that Services ask for, and for those in `ahead`, in their order.
    mutating func next(ahead: [IPAddress], at now: Instant) -> [ScopedAddress] {
        isStale = false
        findings = findings.filter { $0.value.since.duration(to: now) < Self.lifetime || underWay.contains($0.key) }
        dueAt = now.advanced(by: Self.period)
        var probes = wanted.sorted().compactMap { begin($0, besides: Self.aheadLimit, at: now) }
        hasMore = false
        for address in ahead where !hasMore {
            if let probe = begin(address, besides: limit, at: now) { probes.append(probe) }
            hasMore = underWay.count >= limit
        }
        return probes
    }

    /// Starts and returns the probe for `address`, if it is due and fewer than `limit` are in flight.
    private mutating func begin(_ address: IPAddress, besides limit: Int, at now: Instant) -> ScopedAddress? {
        guard underWay.count < limit, let index = interface(for: address), mustProbe(address, at: now) else {
            return nil
        }
        underWay.insert(address)
        return ScopedAddress(address, on: index)
    }

    private mutating func mustProbe(_ address: IPAddress, at now: Instant) -> Bool {
        guard !underWay.contains(address) else { return false }
        guard let (finding, since) = findings[address] else { return true }
        let due =
            switch finding {
            case .free: since.advanced(by: Self.renewal)
            case .used: since.advanced(by: Self.patience)
            case .ours: since.advanced(by: Self.ownPatience)
            case .unknown: since.advanced(by: Self.retryPause)
            }
        guard due > now else { return true }
        dueAt = .earlier(dueAt, due)
        return false
    }
}
