import ARP
import KubeWatch
import Wire

/// The addresses that this node answers for.
struct Announcer {
    /// How long changes to `saved` may wait to be kept, so that a burst of them is kept once.
    private static let saveDelay = Duration.seconds(1)

    /// An address that this node answers for.
    struct Announcement: Hashable {
        /// Ascending; never empty.
        var interfaces: [UInt32]
        /// The Services that have the address, ascending.
        var services: [ObjectKey]
    }

    private(set) var current: [IPAddress: Announcement] = [:]
    var backlog = Backlog()
    var shares = Shares()
    /// The addresses of stalled owners that this node answers ARP or NDP for.
    var proxies: [IPAddress: Proxy] = [:]
    var unserved = Unserved()
    /// See `ClusterView.announced`.
    private(set) var byAnyNode: Set<IPAddress> = []
    /// How many addresses this node answers for, and for how many it carries clients.
    var servedCount: Int { current.count + shares.carrying.count }
    private var tally = ServiceTally()
    /// The number of Services that are announced.
    var serviceCount: Int { tally.count }
    /// The number of addresses answered for on each interface.
    private(set) var countByInterface: [UInt32: Int] = [:]
    /// The interfaces on which beats are sent.
    private var beating: [UInt32] = []
    /// Since when each address is answered for.
    private(set) var since: [IPAddress: Instant] = [:]

    private(set) var saved = Saved()
    private var hasUnsaved = false
    private var saveDue: Instant?
    private var hasDroppedOthers = false
    private var uids: [ObjectKey: String] = [:]

    mutating func restore(_ saved: Saved) {
        self.saved = saved
    }

    /// Sets the announcement of `address`; nil for none. Returns the interfaces on which to release and to take it.
    mutating func set(
        _ new: Announcement?, for address: IPAddress, at now: Instant
    ) -> (released: [UInt32], taken: [UInt32]) {
        let old = current[address]
        current[address] = new
        since[address] = new == nil ? nil : since[address] ?? now
        tally.replace(old?.services ?? [], by: new?.services ?? [])
        let (before, after) = (old?.interfaces ?? [], new?.interfaces ?? [])
        let released = before.filter { !after.contains($0) }
        let taken = after.filter { !before.contains($0) }
        for index in released {
            let count = (countByInterface[index] ?? 0) - 1
            countByInterface[index] = count > 0 ? count : nil
        }
        for index in taken { countByInterface[index, default: 0] += 1 }
        return (released, taken)
    }

    /// Notes whether any node announces `address`.
    mutating func note(_ address: IPAddress, isAnnounced: Bool, in turn: inout Turn) {
        guard isAnnounced != byAnyNode.contains(address) else { return }
        if isAnnounced { byAnyNode.insert(address) } else { byAnyNode.remove(address) }
        turn.changes.insert(.announced)
    }

    /// Sends beats on the interfaces on which addresses are answered for. After the last address is released they go on
    /// where it was: they tell the others that none is left. `others` are further interfaces.
    mutating func beat(alsoOn others: [UInt32], in turn: inout Turn) {
        let interfaces = Set(shares.carrying + others).union(countByInterface.keys).sorted()
        guard !interfaces.isEmpty, interfaces != beating else { return }
        beating = interfaces
        turn.emit(.beat(on: interfaces))
    }

    /// Notes that the Service `key` of this `uid` is announced at `address`. Returns whether that is news: not so when
    /// the daemon announced the same before it was restarted.
    mutating func begin(_ key: ObjectKey, uid: String, at address: IPAddress, in turn: inout Turn) -> Bool {
        uids[key] = uid
        let announced = saved.announced[uid] ?? []
        guard !announced.contains(address.description) else { return false }
        saved.announced[uid] = (announced + [address.description]).sorted()
        change(in: &turn)
        return true
    }

    /// Notes that the Service `key` is not announced at `address` any more.
    mutating func end(_ key: ObjectKey, at address: IPAddress, in turn: inout Turn) {
        guard let uid = uids[key], let announced = saved.announced[uid], announced.contains(address.description) else {
            return
        }
        let left = announced.filter { $0 != address.description }
        saved.announced[uid] = left.isEmpty ? nil : left
        if left.isEmpty { uids[key] = nil }
        change(in: &turn)
    }

    /// Forgets Services that are not announced, once the first elections are over: another node has taken them, or they
    /// are gone.
    mutating func dropOthers(in turn: inout Turn) {
        guard !hasDroppedOthers else { return }
        hasDroppedOthers = true
        let known = Set(uids.values)
        let kept = saved.announced.filter { known.contains($0.key) }
        guard kept.count < saved.announced.count else { return }
        saved.announced = kept
        change(in: &turn)
    }

    /// Remembers that these Services have `address` and that this node could answer for it; empty if it could not.
    mutating func remember(_ services: [ObjectKey], at address: IPAddress, in turn: inout Turn) {
        let old = saved.remembered[address]
        let new = services.isEmpty ? nil : Array(services.prefix(OfflineStart.serviceLimit))
        guard new != old, old != nil || saved.remembered.count < OfflineStart.addressLimit else { return }
        saved.remembered[address] = new
        change(in: &turn)
    }

    /// Remembers the DHCP leases of the Services.
    mutating func remember(_ leases: Saved.Leases, in turn: inout Turn) {
        guard leases != saved.leases else { return }
        saved.leases = leases
        change(in: &turn)
    }

    private mutating func change(in turn: inout Turn) {
        hasUnsaved = true
        if saveDue == nil { saveDue = turn.now.advanced(by: Self.saveDelay) }
    }

    /// Has `saved` written to the state folder, if it has changed and the delay is over. `atOnce` skips the delay, for
    /// a daemon that ends.
    mutating func save(atOnce: Bool = false, in turn: inout Turn) {
        guard hasUnsaved, atOnce || saveDue.map({ $0 <= turn.now }) ?? false else { return }
        hasUnsaved = false
        saveDue = nil
        turn.emit(.save(saved))
    }

    var nextDeadline: Instant? { saveDue }
}

extension Announcer {
    /// Whatever was counted step by step and is not what a fresh count gives. Always empty.
    var violations: [String] {
        let interfaces = current.values.flatMap(\.interfaces)
        let counts = Dictionary(interfaces.map { ($0, 1) }, uniquingKeysWith: +)
        var violations: [String] = []
        if counts != countByInterface { violations.append("\(countByInterface) addresses are counted, not \(counts)") }
        if Set(current.values.flatMap(\.services)).count != serviceCount {
            violations.append("\(serviceCount) Services count as announced")
        }
        if Set(current.keys) != Set(since.keys) {
            violations.append("an address is answered for since an unknown time")
        }
        return violations
    }
}
