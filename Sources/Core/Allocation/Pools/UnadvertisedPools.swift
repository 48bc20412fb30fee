import KubeWatch
import Wire

/// The active pools that no advertisement selects.
struct UnadvertisedPools {
    /// How long that may last until it is reported: people apply one object after the other.
    private static let reportDelay = Duration.seconds(10)

    private var dueAt: [String: Instant] = [:]
    private var reported: Set<String> = []

    /// Starts or cancels the report timers for the `pools` that have become active.
    mutating func startOrCancelWarningTimers(for pools: Pools, at now: Instant) {
        let names = Set(pools.pools.filter { !$0.isAnnounced }.map(\.name))
        reported.formIntersection(names)
        dueAt = dueAt.filter { names.contains($0.key) }
        for name in names.subtracting(reported) where dueAt[name] == nil {
            dueAt[name] = now.advanced(by: Self.reportDelay)
        }
    }

    /// Reports the pools whose timer has expired, with a Kubernetes Event for each that is among these `objects`.
    mutating func recordDueWarningEvents(onPools objects: [String: ObjectMeta], in turn: inout Turn) {
        for name in dueAt.filter({ $0.value <= turn.now }).keys.sorted() {
            dueAt[name] = nil
            reported.insert(name)
            guard let object = objects[name] else { continue }
            let message = "No L2Advertisement or BGPAdvertisement selects this pool, so its addresses are not announced"
            turn.recordEvent(
                EventRecord(
                    kind: .ipAddressPool, object: object, level: .warning, reason: "NotAdvertised", message: message))
        }
    }

    var nextDeadline: Instant? { dueAt.values.min() }

    var problems: [String] {
        reported.sorted().map { "no L2Advertisement selects the pool \"\($0)\", so its addresses are not announced" }
    }
}
