import System
import Wire

/// One cause, and all that follows from it. Times are whole seconds since 1970 began (UTC).
package struct Incident: Codable, Hashable, Sendable {
    /// The `kind` of a node's incident about itself, while it cannot reach the network.
    package static let isolated: String = "isolated"
    /// The `kind` of an incident of apps in the first minutes after this node's boot.
    package static let starting: String = "starting"
    /// A shorter incident is a hiccup.
    package static let notableSeconds: Int = 30

    /// Names the cause. It is the same on all nodes, and each time that the cause returns.
    package var id: String
    /// `isolated`, `starting`, a node's `NodeCondition`, or the `Outage.Kind` of apps.
    package var kind: String
    /// The node that has failed; nil if the cause is another.
    package var node: String?
    /// Such as "raspberry is unreachable". It is in the past tense once the cause has ended.
    package var title: String
    /// When this node first saw it.
    package var start: Int
    /// When the cause ended. A node's apps may need longer.
    package var causeEnd: Int?
    /// When all was over.
    package var end: Int?
    /// True if it ended while this node's lbd did not run, at some time after `causeEnd`.
    package var endedUnseen: Bool?
    /// What it means for the apps, and what lbd did, in whole sentences.
    package var effects: String = ""
    /// The names of the apps that are down; after the end, of those that were.
    package var apps: [String] = []
    /// What to do, in whole sentences.
    package var advice: String?
    /// The shell command that `advice` leads up to.
    package var command: String?
    /// What lbd's parts report about it.
    package var details: [String] = []

    /// An incident that begins at `start`.
    package init(id: String, kind: String, title: String, start: Int) {
        (self.id, self.kind, self.title, self.start) = (id, kind, title, start)
    }

    /// Whether it was over within `notableSeconds`.
    package var isBrief: Bool { end.map { $0 - start < Self.notableSeconds } ?? false }

    /// Distinguishes this occurrence from all others.
    package var anchor: String { "incident-\(String(stableHash(Array(id.utf8)), radix: 36))-\(start)" }

    /// The first sentence as text and times: "raspberry was unreachable from ", 12:28, " to ", 12:40, ".".
    package var heading: [(words: String, time: Int?)] {
        guard let causeEnd else { return [("\(title) since ", start), (".", nil)] }
        guard endedUnseen == true || causeEnd - start >= 60 else {
            return [("\(title) at ", start), (" for \(max(1, causeEnd - start)) s.", nil)]
        }
        return [("\(title) from ", start), (endedUnseen == true ? " until at least " : " to ", causeEnd), (".", nil)]
    }

    /// The whole incident in a few sentences. `time` formats a time.
    package func text(time: (Int) -> String) -> String {
        heading.map { $0.words + ($0.time.map(time) ?? "") }.joined() + (effects.isEmpty ? "" : " \(effects)")
    }

    /// The same with this host's time zone.
    package var text: String { text { Self.time($0) } }

    /// `12:28` for a time of today, otherwise with the date.
    package static func time(_ seconds: Int, withZone: Bool = false) -> String {
        let isToday: Bool = WallClock.text(seconds, format: "%F") == WallClock.text(WallClock.now, format: "%F")
        return WallClock.text(seconds, format: (isToday ? "" : "%b %-d, ") + "%H:%M" + (withZone ? " %Z" : ""))
    }

    private enum CodingKeys: String, CodingKey {
        case id = "id", kind = "kind", node = "node", title = "title", start = "start", causeEnd = "causeEnd"
        case end = "end", endedUnseen = "endedUnseen", effects = "effects", apps = "apps", advice = "advice"
        case command = "command", details = "details"
    }
}
