import ARP
import Wire

/// The addresses that this node announces.
struct Announcer {
    private(set) var current: [IPAddress: Announcement] = [:]
    var backlog = AddressBacklog()
    var shares = Shares()
    /// The addresses of stalled owners that this node replies to ARP or NDP for.
    var proxies: [IPAddress: Proxy] = [:]
    /// How many addresses this node announces, or serves as a share node.
    var servedCount: Int { current.count + shares.localShareInterfaces.count }
    private var tally = ServiceTally()
    /// The number of Services that are announced.
    var serviceCount: Int { tally.count }
    /// The number of addresses announced on each interface.
    private(set) var countByInterface: [UInt32: Int] = [:]
    /// The interfaces on which heartbeats are sent.
    private var heartbeatInterfaces: [UInt32] = []
    /// Since when each address is announced.
    private(set) var since: [IPAddress: Instant] = [:]

    /// Sets the announcement of `address`; nil for none. Returns the interfaces on which to release and to take it.
    mutating func setAnnouncementAndDiffInterfaces(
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

    /// Sends heartbeats on the interfaces with announced addresses, and on `others`. After the last address is released
    /// they continue on its interface, to show the other nodes that none is left.
    mutating func updateHeartbeatInterfaces(adding others: [UInt32], in turn: inout Turn) {
        let interfaces = Set(shares.localShareInterfaces + others).union(countByInterface.keys).sorted()
        guard !interfaces.isEmpty, interfaces != heartbeatInterfaces else { return }
        heartbeatInterfaces = interfaces
        turn.emit(.beat(on: interfaces))
    }
}

extension Announcer {
    /// The incremental counts that differ from a fresh count. Always empty.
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
