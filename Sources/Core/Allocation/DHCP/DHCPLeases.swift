import ARP
internal import Crypto
import DHCP
import KubeWatch
import Wire

/// The leases that a DHCP server gives to Services. The leader requests them, each in the name of its Service. Another
/// leader uses the same names, and gets the same addresses. While the API server is down, nobody leads: then each node
/// renews the leases of the addresses that it announces. So does a node at whose address another host appears, for a
/// short time, to learn whose address it is.
struct DHCPLeases {
    /// How long a lease that no Service needs is kept: charts delete Services and create them anew.
    private static let releaseDelay = Duration.seconds(10)
    /// How long an address is announced beside its successor if it is not known how long its lease lasts.
    private static let replacedAddressLifetime = Duration.seconds(600)

    /// Whose name a lease is in: `NAMESPACE/NAME` of a Service, `NAMESPACE/NAME/NAMESPACE` if the router knows another
    /// one by the name alone, or `key:KEY` for all that share an address by this key.
    typealias Holder = String

    /// One lease.
    struct Entry {
        var identity: DHCP.Identity
        /// The pool that it is for.
        var pool: String
        /// The address that the server has given.
        var address: IPAddress?
        /// When the lease expires.
        var until: Instant?
        /// No server offers one.
        var isUnanswered = false
        /// The server has refused `address`, and not given one since.
        var isRefused = false
        /// The Services that have asked for it.
        var services: Set<ObjectKey>
    }

    private(set) var entries: [Holder: Entry] = [:]
    private var holders: [MACAddress: Holder] = [:]
    /// The addresses that a server has replaced by others, with their pools, and until when they are announced.
    private(set) var former: [IPAddress: (pool: String, until: Instant)] = [:]
    /// Distinguishes this cluster from others in one network.
    var clusterID = ""
    private(set) var place: DHCP.Place?
    /// The name of the interface at `place`.
    private(set) var interface: String?
    /// The names that other devices have at the router.
    private var takenNames: Set<String> = []
    private var requests: [DHCP.Client.Event] = []
    private var isInNodesName = false
    private var reviewDue: Instant?
    /// The pools that the leases were last compared with.
    private var pools: [Pool] = []
    private(set) var history = LeaseHistory()
    private var hasStoppedRenewing = false
    var gateway = GatewayWatch()
    var disputes = LeaseDisputes()

    /// Whether there is no lease to keep or to release.
    var isEmpty: Bool { entries.isEmpty && history.isEmpty }

    var nextDeadlines: [Instant?] { [reviewDue, gateway.dueAt] + disputes.nextDeadlines }

    private func clientIdentity(of holder: Holder, hostName name: String) -> DHCP.Identity {
        DHCP.Identity(digest: SHA256.digest(Array("\(clusterID)\n\(holder)".utf8)), hostName: name)
    }

    /// Sets the interface on which the DHCP client sends its requests, and its `name`.
    mutating func setInterface(_ new: DHCP.Place?, name: String?, in turn: inout Turn) {
        interface = name
        guard new != place else { return }
        place = new
        turn.emit(.dhcp(.use(new)))
    }

    /// Queues a request for a lease for the Service `key` in the name of `holder`, if possible of `address`.
    mutating func queueLeaseRequestIfNew(
        for key: ObjectKey, as holder: Holder, pool: String, preferring address: IPAddress? = nil
    ) {
        if entries[holder] != nil {
            entries[holder]?.services.insert(key)
            return
        }
        let isLong = holder == Self.namespacedHolderName(for: key)
        var identity = clientIdentity(of: holder, hostName: isLong ? "\(key.name)-\(key.namespace)" : key.name)
        identity.checksName = holder == key.description
        entries[holder] = Entry(identity: identity, pool: pool, address: address, services: [key])
        holders[identity.hardwareAddress] = holder
        let preferred: IPv4Address? = if case .v4(let address)? = address { address } else { nil }
        requests.append(.lease(identity, of: preferred))
    }

    /// Hands the new requests to the DHCP client.
    mutating func sendQueuedRequests(in turn: inout Turn) {
        for request in requests { turn.emit(.dhcp(request)) }
        requests = []
    }

    /// The holder name for a lease that the Service `key` does not share. Two devices of one name would displace each
    /// other in the router's list, so the second one's name includes its namespace.
    func holderNameForUnsharedLease(for key: ObjectKey) -> Holder {
        let (short, long) = (key.description, Self.namespacedHolderName(for: key))
        if entries[short] != nil { return short }
        let isTaken = takenNames.contains(key.name) || entries.values.contains { $0.identity.hostName == key.name }
        return entries[long] != nil || isTaken ? long : short
    }

    private static func namespacedHolderName(for key: ObjectKey) -> Holder { "\(key)/\(key.namespace)" }

    /// The holder of the lease of `address`; nil if it is not leased.
    func holder(of address: IPAddress) -> Holder? { entries.first { $0.value.address == address }?.key }

    /// Whether this node holds the lease of `address`, or of its successor.
    func hasCurrentOrReplacedLease(for address: IPAddress) -> Bool {
        former[address] != nil || holder(of: address) != nil
    }

    /// Whether the server has refused `address`, or replaced it by another.
    func isRefusedOrReplaced(_ address: IPAddress) -> Bool {
        former[address] != nil || entries.values.contains { $0.address == address && $0.isRefused }
    }

    /// Asks the server whether `address`, which `macAddress` claims, is still ours, unless that was done lately.
    mutating func openDisputeAndQueueVerification(
        of address: IPAddress, claimedBy macAddress: MACAddress?, at now: Instant
    ) {
        guard disputes.openDispute(over: address, claimedBy: macAddress, at: now), let holder = holder(of: address)
        else { return }
        if let entry = entries[holder] { requests.append(.verify(entry.identity)) }
    }

    /// Handles the result of an ARP probe. If the gateway is back, verifies all leases: it may have lost them.
    mutating func verifyLeasesIfGatewayReturned(_ report: ARP.Resolver.Report, at now: Instant) {
        guard gateway.detectGatewayReturn(from: report, at: now) else { return }
        requests += entries.sorted { $0.key < $1.key }.map { .verify($0.value.identity) }
    }

    /// Applies a report of the DHCP client. Returns the affected Services; empty if nothing has changed.
    mutating func handleClientReport(_ report: DHCP.Client.Report, in turn: inout Turn) -> Set<ObjectKey> {
        switch report {
        case .nameTaken(let identity):
            takenNames.insert(identity.hostName)
            let holder = holders.removeValue(forKey: identity.hardwareAddress)
            return holder.flatMap { entries.removeValue(forKey: $0) }?.services ?? []
        case .refused(let identity):
            guard let holder = holders[identity.hardwareAddress], let address = entries[holder]?.address else {
                return []
            }
            entries[holder]?.isRefused = true
            disputes.scheduleARPProbe(for: address, now: turn.now)
            return []
        case .unanswered(let identity):
            guard let holder = holders[identity.hardwareAddress], let entry = entries[holder] else { return [] }
            entries[holder]?.isUnanswered = true
            return entry.address == nil ? entry.services : []
        case .granted(let identity, let granted, until: let until, isInOwnName: let isInOwnName):
            guard let holder = holders[identity.hardwareAddress], var entry = entries[holder] else { return [] }
            if !isInOwnName, !isInNodesName {
                isInNodesName = true
                turn.log(
                    .notice, .leasedInNodesName,
                    "the DHCP server answers only requests with this node's own MAC address: a switch or access point "
                        + "drops those with another MAC address, so the router may list Services under this node")
            }
            let address = IPAddress.v4(granted)
            let isNew = entry.address != address
            if isNew, let old = entry.address {
                former[old] = (entry.pool, entry.until ?? turn.now.advanced(by: Self.replacedAddressLifetime))
                reviewDue = .earlier(reviewDue, former[old]?.until)
                disputes.scheduleARPProbe(for: old, now: turn.now)
            }
            disputes.recordServerConfirmation(of: address, at: turn.now)
            former[address] = nil
            entry.address = address
            entry.until = until
            entry.isUnanswered = false
            entry.isRefused = false
            entries[holder] = entry
            return isNew ? entry.services : []
        }
    }

    /// Records that a Service has `address` beside its present one, because an earlier leader moved it.
    mutating func recordReplacedAddress(_ address: IPAddress, of pool: String, at now: Instant) {
        guard former[address] == nil else { return }
        let until = now.advanced(by: Self.replacedAddressLifetime)
        former[address] = (pool, until)
        reviewDue = .earlier(reviewDue, until)
        disputes.scheduleARPProbe(for: address, now: now)
    }

    /// Leaves `address` of `pool` to another host: its Services lose it now, whether they have another one or not.
    mutating func yieldToOtherHost(_ address: IPAddress, of pool: String, at now: Instant) {
        if let holder = holder(of: address) { entries[holder]?.address = nil }
        former[address] = (pool, now)
    }

    /// Declines `address`, which another host uses, and requests another. Returns whether it was leased.
    mutating func decline(_ address: IPAddress, in turn: inout Turn) -> Bool {
        guard let holder = holder(of: address), let identity = entries[holder]?.identity else { return false }
        entries[holder]?.address = nil
        turn.emit(.dhcp(.decline(identity)))
        return true
    }

    /// Updates the cached pools and the history, if the pools or the Services have changed. Returns whether either has.
    mutating func refreshCachedPoolsAndHistory(_ new: Pools, and cluster: Cluster, in turn: Turn) -> Bool {
        let isChanged = new.pools != pools || turn.changes.contains(.services)
        pools = new.pools
        guard isChanged else { return false }
        history.recordCurrentAndEndedLeases(in: cluster, leasedFrom: new, at: turn.now)
        scheduleUnusedLeaseCheck(at: turn.now)
        return true
    }

    /// Gives the leases of a pool that was renamed to the first leased pool. Returns whether there were any.
    mutating func moveLeasesOfRenamedPools() -> Bool {
        let names = pools.filter(\.isLeased).map(\.name)
        guard let successor = names.first else { return false }
        let moved = entries.filter { !names.contains($0.value.pool) }.keys
        let movedFormer = former.filter { !names.contains($0.value.pool) }.keys
        for holder in moved { entries[holder]?.pool = successor }
        for address in movedFormer { former[address]?.pool = successor }
        return !moved.isEmpty || !movedFormer.isEmpty
    }

    /// Schedules a check of whether the leases are still needed.
    mutating func scheduleUnusedLeaseCheck(at now: Instant) {
        guard !entries.isEmpty || history.hasEnded else { return }
        reviewDue = .earlier(reviewDue, now.advanced(by: Self.releaseDelay))
    }

    /// Releases the leases that no Service needs, if that check is due. Returns whether there was one, or a replaced
    /// address has expired.
    mutating func releaseUnusedLeasesIfDue(
        keeping kept: Set<Holder>, in turn: inout Turn, unless isNeeded: (ObjectKey, Entry) -> Bool
    ) -> Bool {
        guard let due = reviewDue, due <= turn.now else { return false }
        takenNames = []
        // The previous leader may have stopped before it released these.
        for (holder, address) in history.drainEndedLeases(at: turn.now) where entries[holder] == nil {
            let identity = clientIdentity(of: holder, hostName: "")
            requests += [.lease(identity, of: address), .release(identity)]
        }
        var hasChanged = false
        for (holder, entry) in entries.sorted(by: { $0.key < $1.key }) where !kept.contains(holder) {
            let services = entry.services.filter { isNeeded($0, entry) }
            entries[holder]?.services = services
            guard services.isEmpty else { continue }
            hasChanged = true
            entries[holder] = nil
            holders[entry.identity.hardwareAddress] = nil
            history.forgetReleasedLease(of: holder)
            turn.emit(.dhcp(.release(entry.identity)))
        }
        let now = turn.now
        reviewDue = former.values.map(\.until).filter { $0 > now }.min()
        return hasChanged || former.values.contains { $0.until <= now }
    }

    /// Forgets an address that a server has replaced, once no Service has it.
    mutating func forgetReplacedAddress(_ address: IPAddress) { former[address] = nil }

    /// Whether `address`, which a server has replaced, is to be dropped now.
    func isReplacedAddressExpired(_ address: IPAddress, at now: Instant) -> Bool {
        former[address].map { $0.until <= now } ?? false
    }

    /// Leaves the leases of all but these Services to other nodes.
    mutating func stopRenewing(allBut keys: Set<ObjectKey>, in turn: inout Turn) {
        let others = entries.filter { $0.value.services.isDisjoint(with: keys) }
        for (holder, entry) in others.sorted(by: { $0.key < $1.key }) {
            entries[holder] = nil
            holders[entry.identity.hardwareAddress] = nil
            hasStoppedRenewing = true
            turn.emit(.dhcp(.forget(entry.identity)))
        }
    }

    /// Forgets all leases without releasing them: another node renews them.
    mutating func stopRenewingAll(in turn: inout Turn) {
        if !entries.isEmpty || !former.isEmpty { hasStoppedRenewing = true }
        former = [:]
        gateway = GatewayWatch()
        guard !entries.isEmpty else { return }
        entries = [:]
        holders = [:]
        requests = []
        if !history.hasEnded { reviewDue = nil }
        turn.emit(.dhcp(.forgetAll))
    }

    /// Whether leases were left to other nodes since the last call. Their addresses are then read from the Services.
    mutating func popStoppedRenewingFlag() -> Bool {
        defer { hasStoppedRenewing = false }
        return hasStoppedRenewing
    }

    /// Adds what this node knows as the leader to the addresses that the Services have, by pool. An address that a
    /// Service has stays in the pool that `held` names, which may be about to replace the one that it was leased for.
    func leasedAddressesByPool(merging held: [String: Set<IPAddress>]) -> [String: LeasedAddresses] {
        func pools(of address: IPAddress, otherwise pool: String) -> [String] {
            let names = held.filter { $0.value.contains(address) }.keys
            return names.isEmpty ? [pool] : Array(names)
        }
        var leased = held.mapValues { LeasedAddresses(current: $0) }
        for entry in entries.values {
            guard let address = entry.address else { continue }
            for pool in pools(of: address, otherwise: entry.pool) {
                leased[pool, default: LeasedAddresses()].current.insert(address)
            }
        }
        for (address, old) in former {
            for pool in pools(of: address, otherwise: old.pool) {
                leased[pool, default: LeasedAddresses()].current.remove(address)
                leased[pool, default: LeasedAddresses()].former.insert(address)
            }
        }
        return leased
    }
}
