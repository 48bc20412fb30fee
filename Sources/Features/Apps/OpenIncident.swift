import Reporting

/// An incident that is not over for certain, with what the next review must remember of it.
struct OpenIncident: Codable, Hashable, Sendable {
    /// The counters run on a clock that is never set.
    struct Progress: Codable, Hashable, Sendable {
        /// The apps that have failed with it, and have not been seen up since.
        var members: Set<String> = []
        /// What the last review has seen fail: a node or an app, and the control plane.
        var isFailing: Bool = false
        var lacksControlPlane: Bool = false
        /// For how long each was seen failing.
        var failingSeconds: Int = 0
        var controlPlaneSeconds: Int = 0
        /// For how long all has been well.
        var quietSeconds: Int = 0
        /// Whether a node or an app has failed at all.
        var hasFailed: Bool = false
        /// Why it raises no alarm, and for how much longer.
        var suppression: NodeStatus.Suppression?
        var graceSeconds: Int = 0
        /// The process of its node, if this node may have been the one that was cut off.
        var doubtedProcess: UInt64?
    }

    /// How long an app may take for its first start, and a node for its maintenance.
    static let graceSeconds: Int = 600
    /// How long the control plane may be unavailable. A restart of k3s takes less.
    static let controlPlaneSeconds: Int = 120
    /// How long all must be well before an incident is over. Kubernetes may list pods as ready that have not started.
    static let settleSeconds: Int = 30
    /// A change that is seen after a longer time without evidence has happened at an unknown time.
    static let gapSeconds: Int = 10
    /// How long Kubernetes may take to notice that a kubelet has stopped.
    private static let kubeletGraceSeconds: Int = 60

    var incident: Incident
    /// The names of the apps that have been down with it.
    var affected: [String] = []
    /// The Services that are down with its node, as `NAMESPACE/NAME`.
    var services: [String] = []
    /// The node to which an app has moved, by the app's name.
    var moved: [String: String] = [:]
    /// When it was last seen failing, while this node cannot tell whether it still does.
    var lastSeen: Int?
    /// A stored file may lack it.
    private var storedProgress: Progress?

    var progress: Progress {
        get { storedProgress ?? Progress(members: Set(incident.apps), hasFailed: true) }
        set { storedProgress = newValue }
    }

    /// An incident in which nothing has failed yet.
    init(id: String, at now: Int) {
        (incident, storedProgress) = (Incident(id: id, kind: "", title: "", start: now), Progress())
        (incident.node, incident.notable) = (Fault.node(ofIncident: id), false)
    }

    /// The worst failure of its node or the control plane; nil if only apps have failed.
    var cause: NodeCondition? { NodeCondition(rawValue: incident.kind) }

    /// Whether people are shown it. An API server that restarts is only a problem in the status.
    var isVisible: Bool { progress.suppression == nil && (progress.hasFailed || incident.isNotable) }

    /// Whether its node was cordoned or shut down in the last ten minutes.
    var isInMaintenance: Bool {
        incident.node != nil && progress.graceSeconds > 0
            && (progress.suppression == .maintenance || incident.isNotable)
    }

    /// Whether all is well, but not yet for `settleSeconds`.
    var isSettling: Bool { incident.end != nil }

    /// False if the next failure has nothing to do with it: it was an app's first start, or the wait for the API
    /// server after this daemon's start.
    var needsToSettle: Bool {
        if cause == nil { return progress.suppression != .starting || incident.isBoot }
        return isVisible || progress.suppression != nil || incident.startUnknown != true
    }

    /// Counts the time since the last review.
    mutating func advance(bySeconds seconds: Int) {
        var next: Progress = progress
        if next.isFailing { next.failingSeconds += seconds }
        if next.lacksControlPlane { next.controlPlaneSeconds += seconds }
        next.quietSeconds = isSettling ? next.quietSeconds + seconds : 0
        next.graceSeconds = max(0, next.graceSeconds - seconds)
        progress = next
    }

    /// Raises no alarm for so many seconds. If it has raised one already, it stays visible and raises no further one.
    mutating func suppress(as reason: NodeStatus.Suppression, forSeconds seconds: Int = graceSeconds) {
        progress.graceSeconds = seconds
        if !incident.isNotable { progress.suppression = reason }
    }

    /// Records a failure that began at `start`, or with nil at an unknown time before `now`.
    mutating func recordFailure(since start: Int?, at now: Int) {
        let isServerAway: Bool = progress.lacksControlPlane || incident.isNotable
        guard !progress.hasFailed, !isServerAway, !incident.isBoot else { return }
        (incident.start, incident.startUnknown) = (start ?? now, start == nil ? true : nil)
    }

    /// Records the present failure of its node or the control plane; nil if there is none.
    mutating func recordCause(_ present: NodeCondition?, since start: Int?, at now: Int) {
        if present == .notReady, cause == .podsFailed, incident.causeEnd == nil {
            // It is one failure: pods are no longer probed once Kubernetes has noticed it.
            incident.kind = NodeCondition.notReady.rawValue
        } else if let present, present != cause, !isSettling, let end = incident.causeEnd,
            now - end >= Self.controlPlaneSeconds
        {
            // The node is back, and stays in a lesser failure.
            (incident.kind, incident.causeStart, incident.causeEnd) = (present.rawValue, start ?? end, nil)
            if start != nil { recordFurtherFailure(about: nil, at: now) }
        } else if let present, present.isWorse(than: cause) {
            recordFailure(since: start, at: now)
            let delaySeconds: Int = present == .notReady ? Self.kubeletGraceSeconds : Incident.notableSeconds
            let isLater: Bool = (start ?? now) - incident.start >= delaySeconds
            if present != .noControlPlane { progress.hasFailed = true }
            (incident.kind, incident.causeStart) = (present.rawValue, isLater ? start ?? now : nil)
        }
        if present != nil, present == cause {
            // An app has kept the incident open, and the node fails again.
            if let end = incident.causeEnd, !isSettling, now - end >= Self.settleSeconds {
                incident.causeStart = start ?? now
                recordFurtherFailure(about: nil, at: now)
            }
            (incident.causeEnd, incident.endedUnseen) = (nil, nil)
        } else if cause != nil, incident.causeEnd == nil {
            incident.causeEnd = endTime(at: now)
        }
    }

    /// Adds an app that is down.
    mutating func add(app name: String, since start: Int?, at now: Int) {
        recordFailure(since: start, at: now)
        progress.members.insert(name)
        progress.hasFailed = true
        if !affected.contains(name) { affected.append(name) }
    }

    /// Records that an app, or with nil the node, has failed after it had been up. An alarm may have been sent
    /// without it.
    mutating func recordFurtherFailure(about app: String?, at now: Int) {
        guard incident.isNotable else { return }
        let last: Int = incident.alarm.worsenedAt ?? 0
        // The alarm about the earlier ones is out by then.
        if now - last > 2 * Incident.notableSeconds + Self.controlPlaneSeconds { incident.alarm.newFailures = [] }
        incident.alarm.worsenedAt = max(last, now + progress.graceSeconds)
        incident.alarm.newFailures.insert(app)
    }

    /// Records what this review has seen: whether a node or an app fails, whether the control plane does, and whether
    /// something keeps the incident open without evidence of a failure.
    mutating func record(isFailing: Bool, lacksControlPlane: Bool, isUndecided: Bool, at now: Int) {
        let wasFailing: Bool = progress.isFailing || progress.lacksControlPlane
        (progress.isFailing, progress.lacksControlPlane) = (isFailing, lacksControlPlane)
        if isFailing || lacksControlPlane {
            (lastSeen, incident.end) = (nil, nil)
            if cause == nil, !incident.isBoot { (incident.causeEnd, incident.endedUnseen) = (nil, nil) }
            if isFailing { progress.hasFailed = true }
            if progress.graceSeconds == 0 { progress.suppression = nil }
            let isLong: Bool =
                progress.failingSeconds >= Incident.notableSeconds
                || progress.controlPlaneSeconds >= Self.controlPlaneSeconds
            if isLong, progress.suppression == nil { incident.notable = true }
        } else if isUndecided {
            if wasFailing { lastSeen = now }
            // A doubt may come a moment after the end. A later one, as at a restart of k3s, only delays it.
            if let end = incident.end, abs(now - end) <= Self.gapSeconds { (lastSeen, incident.end) = (end, nil) }
            progress.quietSeconds = 0
        } else if !isSettling {
            let end: Int = incident.isBoot ? now : endTime(at: now)
            (incident.end, incident.causeEnd, lastSeen) = (end, incident.causeEnd ?? end, nil)
        }
    }

    /// When a failure ended that is now seen to be over.
    private mutating func endTime(at now: Int) -> Int {
        guard let lastSeen, abs(now - lastSeen) > Self.gapSeconds else { return now }
        incident.endedUnseen = true
        return lastSeen
    }

    private enum CodingKeys: String, CodingKey {
        case incident, affected, services, moved, lastSeen, storedProgress = "progress"
    }
}
