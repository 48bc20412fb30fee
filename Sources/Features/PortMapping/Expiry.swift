import Wire

/// When forwards end whose removal the router does not confirm. Each node counts for itself, from when it saw that one
/// is no longer renewed: a Pi has no clock that outlasts a reboot.
struct Expiry {
    /// Covers the last renewal by a node that hears later, or becomes outdated instead.
    static let margin = Duration.seconds(60)

    private var lapses: [Forward: Instant] = [:]

    /// The times at which `isOver` changes.
    var deadlines: [Instant] { lapses.values.map { $0.advanced(by: Self.margin) } }

    /// Records that exactly these entries are not renewed.
    mutating func setExpiring(_ ending: [Entry], at now: Instant) {
        let pairs = ending.compactMap { entry in
            entry.lifetime.map { (entry.forward, lapses[entry.forward] ?? now.advanced(by: $0)) }
        }
        lapses = Dictionary(pairs) { $1 }
    }

    /// Whether the lifetime has passed.
    func hasLapsed(_ forward: Forward, at now: Instant) -> Bool { lapses[forward].map { $0 <= now } ?? false }

    /// Whether the margin has passed too.
    func isOver(_ forward: Forward, at now: Instant) -> Bool {
        lapses[forward].map { $0.advanced(by: Self.margin) <= now } ?? false
    }
}
