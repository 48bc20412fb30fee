internal import Wire

/// The nodes that multicast does not reach. A switch that snoops IGMP and hears no querier drops it, and so do many
/// access points. Such a node is recognized because it asks again and again whether this one is there.
struct Unreached: Hashable {
    /// How many questions within `window` mark such a node. With 5 % of all packets lost, one comes every half minute.
    private static let questionCount = 5
    /// How long these questions may take together. A node that allows longer silences asks every three seconds.
    private static let window = Duration.seconds(15)
    /// How long such a node gets beats of its own before multicast is tried again.
    private static let time = Duration.seconds(600)
    /// The most nodes that are watched.
    private static let limit = 128

    private struct Listener: Hashable {
        /// The number of its last question. The same question is sent several times.
        var number: UInt32?
        /// When it has asked lately, ascending.
        var askedAt: [Instant] = []
        /// Until when it gets beats of its own.
        var until: Instant?
    }

    private var listeners: [String: Listener] = [:]

    /// Notes the question of `node` whether this one is there.
    mutating func hear(_ number: UInt32, from node: String, at now: Instant) {
        if listeners[node] == nil, listeners.count >= Self.limit { listeners = [:] }
        var listener = listeners[node] ?? Listener()
        guard listener.number != number else { return }
        listener.number = number
        listener.askedAt = listener.askedAt.suffix(Self.questionCount - 1) + [now]
        if listener.askedAt.count == Self.questionCount, listener.askedAt[0].duration(to: now) <= Self.window {
            listener.until = now.advanced(by: Self.time)
        }
        listeners[node] = listener
    }

    /// The nodes that get beats of their own, ascending.
    func names(at now: Instant) -> [String] {
        guard !listeners.isEmpty else { return [] }
        return listeners.filter { $0.value.until.map { now < $0 } ?? false }.keys.sorted()
    }
}
