/// When each app and node was up in the last seven days, as this node saw it. Times are whole seconds since 1970 began
/// (UTC).
package struct Availability: Codable, Hashable, Sendable {
    /// A state, which lasts until the next change.
    package struct Change: Codable, Hashable, Sendable {
        /// When it began.
        package var time: Int
        /// The state from then on.
        package var state: NodeStatus.Health
        /// The `anchor` of the incident behind it.
        package var incident: String?

        /// A change with these fields.
        package init(time: Int, state: NodeStatus.Health, incident: String? = nil) {
            (self.time, self.state, self.incident) = (time, state, incident)
        }
    }

    /// How far back it reaches.
    package static let periodSeconds: Int = 7 * 86_400
    /// The most apps and nodes, the most changes of each, and the most incidents.
    private static let (trackLimit, changeLimit, incidentLimit): (Int, Int, Int) = (200, 100, 100)
    /// A shorter time without knowledge, such as a restart, is not kept.
    private static let gapSeconds: Int = 10

    /// The changes, oldest first, by `key(app:)` or `key(node:)`. Nothing is known of the time before the first.
    package private(set) var tracks: [String: [Change]] = [:]
    /// The incidents that are over, in the order of their ends.
    package var past: [Incident] = []

    /// Nothing is known.
    package init() {}

    /// The key of an app's track.
    package static func key(app name: String) -> String { "app/\(name)" }
    /// The key of a node's track.
    package static func key(node name: String) -> String { "node/\(name)" }

    /// Records the present states. Of the tracks that are not among them, nothing is known from `now` on.
    package mutating func record(_ states: [(key: String, change: Change)], at now: Int) {
        var gone: [String] = Set<String>(tracks.keys).subtracting(states.map(\.key)).sorted()
        for key in gone { append(Change(time: now, state: .unknown), to: key) }
        for (key, change) in states {
            // What is gone makes room for what is new.
            if tracks[key] == nil, tracks.count >= Self.trackLimit {
                guard change.state != .unknown, let old = gone.popLast() else { continue }
                tracks[old] = nil
            }
            append(change, to: key)
        }
        past.removeAll { $0.end ?? 0 < now - Self.periodSeconds }
    }

    private mutating func append(_ change: Change, to key: String) {
        var changes: [Change] = tracks[key] ?? []
        if let last = changes.last, last.state == .unknown, change.state != .unknown,
            change.time - last.time < Self.gapSeconds
        {
            changes.removeLast()
        }
        if (changes.last?.state ?? .unknown, changes.last?.incident) != (change.state, change.incident) {
            changes.append(change)
        }
        // The last change before the period gives the state at its beginning.
        let oldCount: Int = changes.count { $0.time < change.time - Self.periodSeconds }
        let kept = changes.dropFirst(max(0, oldCount - 1)).suffix(Self.changeLimit).drop { $0.state == .unknown }
        tracks[key] = kept.isEmpty ? nil : Array(kept)
    }

    /// Makes the time from `time` on not known.
    package mutating func forget(from time: Int) {
        for key in tracks.keys {
            tracks[key]?.removeAll { $0.time > time }
            append(Change(time: time, state: .unknown), to: key)
        }
    }

    /// Keeps an incident that is over. Hiccups make room first.
    package mutating func add(_ incident: Incident) {
        past.append(incident)
        guard past.count > Self.incidentLimit else { return }
        past.remove(at: past.dropLast().firstIndex { !$0.isNotable } ?? 0)
    }
}
