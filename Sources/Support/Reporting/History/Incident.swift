import System
import Wire

/// One outage, with all that follows from its cause. Times are whole seconds since 1970 began (UTC).
package struct Incident: Codable, Hashable, Sendable {
    /// What only the notifications need.
    package struct Alarm: Hashable, Sendable {
        /// What it means and what to do, in about twenty words.
        package var summary: String = ""
        /// When more failed with it, after it had become notable.
        package var worsenedAt: Int?
        /// The names of those apps, and nil for its node.
        package var newFailures: Set<String?> = []
        /// Whether it has ended with all its apps up, and none removed or no longer monitored.
        package var areAppsUp: Bool = false
        /// Whether all is well, but not yet for long enough to say so.
        package var isSettling: Bool = false
    }

    /// The `kind` of a node's incident about itself, while it cannot reach the network.
    package static let isolated: String = "isolated"
    /// The `id` of the incident after a boot of the whole cluster.
    package static let bootID: String = "boot"
    /// Its `kind` after an orderly shutdown, and after none.
    package static let (starting, powerCut): (String, String) = ("starting", "power-cut")
    /// The `kind` of a node's maintenance in which apps were down, once it is over.
    package static let maintenance: String = "maintenance"
    /// A shorter failure is a hiccup.
    package static let notableSeconds: Int = 30

    /// Names the first cause. It is the same on all nodes, and each time that the cause returns.
    package var id: String
    /// One of the above, the worst failure of its node, or the first `Outage.Kind` of its apps.
    package var kind: String
    /// The node that has failed; nil if the cause is another.
    package var node: String?
    /// Such as "raspberry is unreachable". It is in the past tense once the cause has ended.
    package var title: String
    /// When it began.
    package var start: Int
    /// True if lbd did not see that. It began before `start`, or for a power cut after it.
    package var startUnknown: Bool?
    /// When the cause in the title began, if a lesser one came long before it.
    package var causeStart: Int?
    /// When the cause ended. A node's apps may need longer.
    package var causeEnd: Int?
    /// When all was over.
    package var end: Int?
    /// True if this node did not see it end, so that `causeEnd` and `end` may be too early.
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
    /// Whether it deserves a notification. A stored file may lack it.
    package var notable: Bool?
    /// Not stored.
    package var alarm = Alarm()

    /// An incident that begins at `start`.
    package init(id: String, kind: String, title: String, start: Int) {
        (self.id, self.kind, self.title, self.start) = (id, kind, title, start)
    }

    /// Whether it deserves a notification. Without `notable`, each does that was not over within `notableSeconds`.
    package var isNotable: Bool {
        notable ?? (kind != Self.starting && end.map { $0 - start >= Self.notableSeconds } ?? true)
    }

    /// When more failed with it that is still down.
    package var worsenedAt: Int? {
        alarm.newFailures.contains { $0.map(apps.contains) ?? (causeEnd == nil) } ? alarm.worsenedAt : nil
    }

    /// Whether the whole cluster was off.
    package var isBoot: Bool { id == Self.bootID }

    /// Distinguishes this occurrence from all others.
    package var anchor: String { "incident-\(String(stableHash(Array(id.utf8)), radix: 36))-\(start)" }

    /// The first sentences as text and times: "raspberry was unreachable from ", 12:28, " to ", 12:40, ".".
    package var heading: [(words: String, time: Int?)] {
        let (first, isVague) = (causeStart ?? start, startUnknown == true && causeStart == nil)
        guard let causeEnd else { return [("\(title) since ", first), (isVague ? " or earlier." : ".", nil)] }
        let until: String = endedUnseen == true ? " until at least " : " until "
        var parts: [(words: String, time: Int?)] =
            if isBoot {
                [
                    ("\(title) until ", causeEnd),
                    (isVague ? ". It lost power at some time after " : ". It was shut down at ", first), (".", nil),
                ]
            } else if isVague || endedUnseen == true || causeEnd - first >= 60 {
                [
                    ("\(title) from ", first),
                    ((isVague ? " or earlier" : "") + (endedUnseen == true ? until : " to "), causeEnd), (".", nil),
                ]
            } else {
                [("\(title) at ", first), (" for \(max(1, causeEnd - first)) s.", nil)]
            }
        if let end, end - causeEnd >= 10, !apps.isEmpty { parts += [(" Apps were down" + until, end), (".", nil)] }
        return parts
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

    private enum CodingKeys: CodingKey {
        case id, kind, node, title, start, causeEnd, end, endedUnseen, effects, apps, advice, command, details
        case startUnknown, causeStart, notable
    }
}
