import KubeWatch
import Wire

/// The Services that have no address or are not announced, and since when. Every node tracks them, so that all report
/// the same, and a new leader does not repeat the Events of the old one.
struct UnservedServices {
    /// How long a Service may be unannounced before it gets a Warning Event: its pods need time to start.
    static let warningDelay = Duration.seconds(30)
    /// The shortest time between two reviews, each of which goes through all entries.
    private static let reviewInterval = Duration.seconds(1)

    /// An address that is not announced for a Service that has it.
    struct Entry: Hashable {
        var service: ObjectKey
        var address: IPAddress
    }

    /// Since when each Service has been waiting for an address.
    private(set) var waitingSince: [ObjectKey: Instant] = [:]
    private var unannounced: [IPAddress: [ObjectKey]] = [:]
    private var tally = ServiceTally()
    /// When each entry is to be reported. Those that were reported are missing.
    private var dueAt: [Entry: Instant] = [:]
    /// When `drainDueWarnings` may return something.
    private(set) var reviewDue: Instant?

    /// How many Services are waiting or not announced.
    var count: Int { waitingSince.count + tally.count }

    /// Records whether the Service `key` is waiting for an address.
    mutating func setWaitingForAddress(_ key: ObjectKey, isWaiting: Bool, at now: Instant) {
        waitingSince[key] = isWaiting ? waitingSince[key] ?? now : nil
        if waitingSince.isEmpty { waitingSince = [:] }
    }

    /// Records that `address` is not announced for exactly these Services, ascending.
    mutating func setUnannouncedServices(_ keys: [ObjectKey], at address: IPAddress, now: Instant) {
        let old = unannounced[address] ?? []
        guard keys != old else { return }
        unannounced[address] = keys.isEmpty ? nil : keys
        tally.replace(old, by: keys)
        for key in old where !keys.contains(key) { dueAt[Entry(service: key, address: address)] = nil }
        for key in keys where !old.contains(key) {
            let due = now.advanced(by: Self.warningDelay)
            dueAt[Entry(service: key, address: address)] = due
            reviewDue = .earlier(reviewDue, due)
        }
        if dueAt.isEmpty { reviewDue = nil }
        // Frees the capacity: after a start, all Services may have been here.
        if unannounced.isEmpty { (unannounced, dueAt, tally) = ([:], [:], ServiceTally()) }
    }

    /// Removes and returns at most `limit` entries whose `warningDelay` is over, ascending.
    mutating func drainDueWarnings(limit: Int, at now: Instant) -> [Entry] {
        let due = dueAt.filter { $0.value <= now }.keys
            .sorted { ($0.service, $0.address) < ($1.service, $1.address) }.prefix(limit)
        for entry in due { dueAt[entry] = nil }
        reviewDue = dueAt.values.min().map { max($0, now.advanced(by: Self.reviewInterval)) }
        return Array(due)
    }

    /// Puts the next review off by `warningDelay`.
    mutating func postponeWarnings(at now: Instant) { reviewDue = now.advanced(by: Self.warningDelay) }
}
