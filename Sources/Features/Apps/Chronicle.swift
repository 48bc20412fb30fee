import FoundationEssentials
import Reporting
import Wire

/// This node's incidents, and the past of each app and node. It outlives the daemon in the history's folder.
struct Chronicle: Sendable {
    /// A reading of the clocks.
    struct Moment: Sendable {
        /// Since 1970 began (UTC).
        var seconds: Int
        /// On a clock that is never set.
        var steadySeconds: Int
        /// Whether a time server keeps `seconds` right.
        var isSynchronized: Bool = false
    }

    /// The contents of the file.
    private struct File: Codable {
        var open: [OpenIncident]
        var availability: Availability
        /// When the daemon that wrote it last looked.
        var seen: Int

        private enum CodingKeys: String, CodingKey { case open = "open", availability = "availability", seen = "seen" }
    }

    /// A clock that is set by more than this was wrong.
    private static let stepSeconds: Int = 60
    /// A time outside this range in a file is damage.
    private static let times: Range<Int> = 0..<(1 << 40)

    private(set) var open: [OpenIncident] = []
    private(set) var availability = Availability()
    private var last: Moment?
    /// Up to this time the record is right, whatever the clock has done since.
    private var trustedUntil: Int = 0
    /// The incidents that have their start from an earlier daemon's clock.
    private var inherited: Set<String> = []

    /// Continues what an earlier daemon has written. Nothing is known of the time since.
    init(_ bytes: [UInt8]? = nil) {
        guard let file = bytes.flatMap({ try? JSONDecoder().decode(File.self, from: Data($0)) }) else { return }
        let incidents: [Incident] = file.open.map(\.incident) + file.availability.past
        let times: [Int] =
            [file.seen] + incidents.flatMap { [$0.start, $0.causeEnd ?? 0, $0.end ?? 0] }
            + file.open.compactMap(\.lastSeen) + file.availability.tracks.values.joined().map(\.time)
        guard times.allSatisfy(Self.times.contains) else { return }
        (open, availability, trustedUntil) = (file.open, file.availability, file.seen)
        for index in open.indices where open[index].lastSeen == nil { open[index].lastSeen = file.seen }
        availability.forget(from: file.seen)
        inherited = Set(incidents.map(\.anchor))
    }

    /// The file, for a daemon that has last looked at `seconds`.
    func bytes(seenAt seconds: Int) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let file = File(open: open, availability: availability, seen: max(seconds, trustedUntil))
        return (try? encoder.encode(file)).map { printable(json: Array($0)) } ?? []
    }

    /// All incidents, the open ones last.
    var incidents: [Incident] { availability.past + open.map(\.incident) }

    /// Adds the account to `status`, and keeps it. Returns the incidents that have ended.
    @discardableResult
    mutating func update(_ status: inout NodeStatus, in situation: Situation, at moment: Moment) -> [Incident] {
        correctForTimeJump(moment)
        let now: Int = moment.seconds
        let account = Account(&status, in: situation, after: open, nowSeconds: now)
        open = account.open
        for incident in account.ended { availability.add(incident) }
        // A Pi has no clock of its own, and starts with the time of its last save.
        guard now >= trustedUntil else { return account.ended }
        let anchors = Dictionary<String?, String>(open.map { ($0.incident.id, $0.incident.anchor) }) { $1 }
        func change(_ state: NodeStatus.Health, _ id: String?) -> Availability.Change {
            Availability.Change(time: now, state: state, incident: state == .down ? anchors[id] : nil)
        }
        let nodes = (status.nodes ?? []).map {
            (key: Availability.key(node: $0.name), change: change($0.state, Fault.incident(ofNode: $0.name)))
        }
        let apps = status.distinctApps.map {
            (key: Availability.key(app: $0.name), change: change($0.state, $0.incident))
        }
        availability.record(nodes + apps, at: now)
        return account.ended
    }

    /// Notices that the clock was set. The time in which it was wrong is not known, and its incidents get true times.
    private mutating func correctForTimeJump(_ moment: Moment) {
        let step: Int = last.map { moment.seconds - $0.seconds - (moment.steadySeconds - $0.steadySeconds) } ?? 0
        last = moment
        if abs(step) > Self.stepSeconds {
            availability.forget(from: trustedUntil)
            for index in open.indices { shift(&open[index].incident, by: step, besides: inherited) }
            for index in availability.past.indices { shift(&availability.past[index], by: step, besides: inherited) }
        }
        guard moment.isSynchronized else { return }
        if moment.seconds < trustedUntil - Self.stepSeconds {
            // An earlier daemon's clock was ahead.
            availability.forget(from: moment.seconds)
            availability.past.removeAll { $0.start > moment.seconds }
            open.removeAll { $0.incident.start > moment.seconds }
        }
        trustedUntil = moment.seconds
    }
}

private func shift(_ incident: inout Incident, by seconds: Int, besides inherited: Set<String>) {
    guard !inherited.contains(incident.anchor) else { return }
    incident.start = max(0, incident.start + seconds)
    incident.causeEnd = incident.causeEnd.map { max(0, $0 + seconds) }
    incident.end = incident.end.map { max(0, $0 + seconds) }
}
