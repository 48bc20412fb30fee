internal import Wire

/// Finds the nodes that need heartbeats by unicast. A switch that snoops IGMP and sees no querier drops multicast, and
/// so do many access points. A node behind one is recognized because it probes this node again and again.
struct UnicastFallback: Hashable {
    /// How many probes within `window` mark such a node. With 5 % of all packets lost, one comes every half minute.
    private static let probeThreshold = 5
    /// How long these probes may take together. A node with a longer timeout probes every three seconds.
    private static let window = Duration.seconds(15)
    /// How long such a node gets heartbeats by unicast before multicast is tried again.
    private static let fallbackDuration = Duration.seconds(600)
    /// The most nodes that are watched.
    private static let limit = 128

    private struct Listener: Hashable {
        /// The number of its last probe. The same probe is sent several times.
        var number: UInt32?
        /// The times of its latest probes, ascending.
        var probedAt: [Instant] = []
        /// Until when it gets heartbeats by unicast.
        var until: Instant?
    }

    private var listeners: [String: Listener] = [:]
    /// Until when any node gets heartbeats by unicast. It spares each heartbeat a search of the `listeners`.
    private var activeUntil = Instant(nanoseconds: .min)

    /// Records that `node` has probed this one, and switches it to unicast if it does so too often.
    mutating func recordIncomingProbe(_ number: UInt32, from node: String, at now: Instant) {
        if listeners[node] == nil, listeners.count >= Self.limit { listeners = [:] }
        var listener = listeners[node] ?? Listener()
        guard listener.number != number else { return }
        listener.number = number
        listener.probedAt = listener.probedAt.suffix(Self.probeThreshold - 1) + [now]
        if listener.probedAt.count == Self.probeThreshold, listener.probedAt[0].duration(to: now) <= Self.window {
            activeUntil = now.advanced(by: Self.fallbackDuration)
            listener.until = activeUntil
        }
        listeners[node] = listener
    }

    /// Whether any node may get heartbeats by unicast.
    func isActive(at now: Instant) -> Bool { now < activeUntil }

    /// The nodes that get heartbeats by unicast, ascending.
    func nodesNeedingUnicast(at now: Instant) -> [String] {
        guard isActive(at: now) else { return [] }
        return listeners.filter { $0.value.until.map { now < $0 } ?? false }.keys.sorted()
    }
}
