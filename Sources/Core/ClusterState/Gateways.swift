import NetLink
import Wire

/// The gateways in this node's routing tables.
package struct Gateways: Sendable {
    /// How often they are looked up: nothing reports a new default route.
    private static let period = Duration.seconds(60)
    /// How long after a change of an interface they are looked up: its routes come a little later.
    private static let delay = Duration.seconds(2)

    /// By interface index. One that is gone stays until another replaces it, since it may come back.
    package private(set) var byInterface: [UInt32: Set<IPAddress>] = [:]
    /// The gateways that the kernel reaches by another interface than their own.
    private(set) var detours: [Gateway] = []
    /// When they are looked up next.
    private(set) var nextLookupAt: Instant?

    /// Their addresses, ascending.
    package var addresses: [IPAddress] { Set(byInterface.values.joined()).sorted() }

    mutating func scheduleEarlyLookup(at now: Instant) { nextLookupAt = now.advanced(by: Self.delay) }

    /// Whether to look them up now. If so, the next time is scheduled.
    mutating func advanceLookupTimerIfDue(at now: Instant) -> Bool {
        guard let due = nextLookupAt, due <= now else { return false }
        nextLookupAt = now.advanced(by: Self.period)
        return true
    }

    /// Stores the gateways that were found on some interfaces. Returns whether an address has changed.
    mutating func storeLookupResult(_ gateways: [Gateway]) -> Bool {
        let before = byInterface
        detours = gateways.filter { $0.detour != nil }
        for (index, group) in Dictionary(grouping: gateways, by: \.interfaceIndex) {
            byInterface[index] = Set(group.map { .v4($0.address) })
        }
        return byInterface != before
    }
}
