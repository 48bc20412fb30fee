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
        /// Changes with each boot of the host.
        var bootID: String?
    }

    /// The contents of the file.
    struct File: Codable {
        /// The incidents that people are shown.
        var open: [OpenIncident]
        /// The others.
        var pending: [OpenIncident]?
        var availability: Availability
        /// When the daemon that wrote it last looked.
        var seen: Int
        var bootID: String?
        /// True if that daemon was stopped in order.
        var hasStopped: Bool?
        var servers: [String]?
        var cordoned: [String]?
    }

    /// A clock that is set by more than this was wrong. The history forgets its time only after a large step.
    private static let (smallStepSeconds, stepSeconds): (Int, Int) = (3, 60)
    /// A time outside this range in a file is damage.
    private static let times: Range<Int> = 0..<(1 << 40)

    private(set) var tracker = IncidentTracker()
    private(set) var availability = Availability()
    private var last: Moment?
    /// Up to this time the record is right, whatever the clock has done since.
    private var trustedUntil: Int = 0
    /// The incidents that have times from an earlier daemon's clock, by their anchors.
    private var inherited: [String: Incident] = [:]
    /// What the file says about the earlier daemon, until the first update.
    private var predecessor: (bootID: String, hasStopped: Bool)?

    /// Continues what an earlier daemon has written. Nothing is known of the time since.
    init(_ bytes: [UInt8]? = nil) {
        guard let file = bytes.flatMap({ try? JSONDecoder().decode(File.self, from: Data($0)) }) else { return }
        let open: [OpenIncident] = file.open + (file.pending ?? [])
        let incidents: [Incident] = open.map(\.incident) + file.availability.past
        let times: [Int] =
            [file.seen] + incidents.flatMap { [$0.start, $0.causeStart ?? 0, $0.causeEnd ?? 0, $0.end ?? 0] }
            + open.compactMap(\.lastSeen) + file.availability.tracks.values.joined().map(\.time)
            + open.map(\.progress).flatMap {
                [$0.failingSeconds, $0.controlPlaneSeconds, $0.quietSeconds, $0.graceSeconds]
            }
        guard times.allSatisfy(Self.times.contains) else { return }
        (availability, trustedUntil) = (file.availability, file.seen)
        for var each in open {
            if each.lastSeen == nil, !each.isSettling { each.lastSeen = file.seen }
            tracker.open[each.incident.id] = each
        }
        (tracker.servers, tracker.cordoned) = (Set(file.servers ?? []), Set(file.cordoned ?? []))
        tracker.recordEarlierRuns(of: availability.tracks.filter { $1.contains { $0.state == .up } }.keys)
        availability.forget(from: file.seen)
        inherited = Dictionary(incidents.map { ($0.anchor, $0) }) { $1 }
        predecessor = file.bootID.map { ($0, file.hasStopped == true) }
    }

    /// The file, for a daemon that has last looked at `seconds`, and that `hasStopped` in order or goes on.
    func bytes(seenAt seconds: Int, hasStopped: Bool = false) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let all: [OpenIncident] = tracker.sorted
        let isShown = { (each: OpenIncident) in each.isVisible && !each.isSettling }
        let file = File(
            open: all.filter(isShown), pending: all.filter { !isShown($0) }, availability: availability,
            seen: max(seconds, trustedUntil), bootID: last?.bootID ?? predecessor?.bootID,
            hasStopped: hasStopped && predecessor?.hasStopped != false, servers: tracker.servers.sorted(),
            cordoned: tracker.cordoned.sorted())
        return (try? encoder.encode(file)).map { printable(json: Array($0)) } ?? []
    }

    /// All incidents for the notifications, the open ones last.
    var incidents: [Incident] {
        availability.past
            + tracker.visibleIncidents.map { incident in
                var incident: Incident = incident
                incident.alarm.isSettling = incident.end != nil
                return incident
            }
    }

    /// The past for the page, with the incidents that are settling.
    var history: Availability {
        var history: Availability = availability
        history.past += tracker.visibleIncidents.filter { $0.end != nil }
        return history
    }

    /// Adds the account to `status`, and keeps it. Returns the incidents that have ended.
    @discardableResult
    mutating func update(_ status: inout NodeStatus, in situation: Situation, at moment: Moment) -> [Incident] {
        let (now, elapsedSeconds) = (moment.seconds, last.map { moment.steadySeconds - $0.steadySeconds } ?? 0)
        if let before = predecessor.take(), let bootID = moment.bootID, bootID != before.bootID {
            tracker.recordBoot(afterPowerCut: !before.hasStopped, lastSeen: trustedUntil, at: now)
            var known: Incident? = tracker.open[Incident.bootID]?.incident
            known?.causeEnd = nil
            if let known { inherited[known.anchor] = known }
        }
        correctForTimeJump(moment)
        let account = Account(
            &status, in: situation, tracker: &tracker, elapsedSeconds: elapsedSeconds, nowSeconds: now)
        for incident in account.ended { availability.add(incident) }
        // A Pi has no clock of its own, and starts with the time of its last save.
        guard now >= trustedUntil else { return account.ended }
        let memberships: [String: String] = tracker.memberships
        // What is not expected to be up has no outage.
        func change(_ state: NodeStatus.Health, _ suppression: NodeStatus.Suppression?, _ id: String?)
            -> Availability.Change
        {
            guard state == .down else { return Availability.Change(time: now, state: state) }
            guard suppression == nil || suppression == .maintenance else { return .init(time: now, state: .unknown) }
            let anchor: String? = suppression == nil ? id.flatMap { tracker.open[$0]?.incident.anchor } : nil
            return Availability.Change(time: now, state: .down, incident: anchor)
        }
        let nodes = (status.nodes ?? []).map {
            (
                key: Availability.key(node: $0.name),
                change: change($0.state, $0.suppression, Fault.incident(ofNode: $0.name))
            )
        }
        let apps = status.distinctApps.map {
            (key: Availability.key(app: $0.name), change: change($0.state, $0.suppression, memberships[$0.name]))
        }
        availability.record(nodes + apps, at: now)
        return account.ended
    }

    /// Notices that the clock was set. The time in which it was wrong is not known, and its incidents get true times.
    private mutating func correctForTimeJump(_ moment: Moment) {
        let step: Int = last.map { moment.seconds - $0.seconds - (moment.steadySeconds - $0.steadySeconds) } ?? 0
        last = moment
        if abs(step) > Self.stepSeconds { availability.forget(from: trustedUntil) }
        if abs(step) > Self.smallStepSeconds {
            for index in tracker.open.values.indices {
                shift(&tracker.open.values[index].incident, by: step, besides: inherited)
            }
            for index in availability.past.indices { shift(&availability.past[index], by: step, besides: inherited) }
        }
        guard moment.isSynchronized else { return }
        if moment.seconds < trustedUntil - Self.stepSeconds {
            // An earlier daemon's clock was ahead.
            availability.forget(from: moment.seconds)
            availability.past.removeAll { $0.start > moment.seconds }
            tracker.open = tracker.open.filter { $0.value.incident.start <= moment.seconds }
        }
        trustedUntil = moment.seconds
    }
}

/// Corrects those times of `incident` that this daemon has read from its clock.
private func shift(_ incident: inout Incident, by seconds: Int, besides inherited: [String: Incident]) {
    let old: Incident? = inherited[incident.anchor]
    if old == nil { incident.start = max(0, incident.start + seconds) }
    for time in [\Incident.causeStart, \.causeEnd, \.end, \.alarm.worsenedAt]
    where incident[keyPath: time] != old?[keyPath: time] {
        incident[keyPath: time] = incident[keyPath: time].map { max(0, $0 + seconds) }
    }
}
