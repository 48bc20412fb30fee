import EventLoop
import FeatureAPI
import KubeWatch
import Model
import Reporting
import System
import Wire

/// The feature that keeps the `Account`. It makes one for each status, and one after each change, for the history, the
/// status line and the notifications.
package final class AppReporter: Feature {
    /// How long a change waits for the others of the same event, so that no account delays a failover.
    private static let delay: Duration = .milliseconds(500)
    /// The rest after an account, for each Service and route in it: about a hundred times what a PC needs for one. So
    /// the accounts slow down no burst of changes, and no failover, in a large cluster.
    private static let restPerObject: Duration = .milliseconds(3)
    private static let longestRest: Duration = .seconds(30)
    /// The pause for some minutes after a change. Some states end without an event, such as the wait for an address.
    private static let settlingPause: Duration = .seconds(2)
    /// How often the file says that this node is still running. After a power cut, the time since is not known.
    private static let savePeriod: Duration = .seconds(1_800)
    private static let parts: Set<ViewPart> = [.phase, .services, .endpoints, .routes, .nodes, .hosts, .announced]

    /// Gets all incidents and the time in seconds since 1970 began, after each account.
    package var onIncidents: ([Incident], Int) -> Void = { _, _ in }

    private unowned let host: any FeatureHost
    private let hasCluster: Bool
    private let facts: () -> @Sendable () -> NodeStatus
    private let worker: Worker
    private let startedAt: Instant
    private var chronicle: Chronicle
    private var timer: Timer?
    private var dueAt: Instant?
    private var isBusy: Bool = false
    private var isOutdated: Bool = false
    /// No account begins before this.
    private var restsUntil: Instant
    private var changedAt: Instant
    private var savedAt: Instant

    /// A reporter on the cluster that `host` sees. `facts` makes the status of the daemon's other parts.
    package init(host: any FeatureHost, hasCluster: Bool, facts: @escaping () -> @Sendable () -> NodeStatus)
        throws(Errno)
    {
        (self.host, self.hasCluster, self.facts) = (host, hasCluster, facts)
        let now: Instant = host.loop.now
        (startedAt, restsUntil, changedAt, savedAt) = (now, now, now, now)
        worker = try Worker(loop: host.loop)
        chronicle = Chronicle(host.report.history?.readIncidents())
        timer = try host.loop.timer { [unowned self] in review() }
        scheduleUpdate()
    }

    /// Has the routes watched, and follows what the account depends on.
    package func update(_ changes: Set<ViewPart>) {
        if changes.contains(.phase), host.view.phase == .current { host.watchRoutes() }
        if !changes.isDisjoint(with: Self.parts) { scheduleUpdate() }
    }

    /// Has an account made soon.
    package func scheduleUpdate() {
        (isOutdated, changedAt) = (true, host.loop.now)
        if !isBusy { schedule(after: Self.delay) }
    }

    /// Adds the present account to a status, and returns the past. It is called on another thread.
    package var account: @Sendable (inout NodeStatus) -> Availability {
        { [chronicle, situation, moment, forbidden = host.view.forbiddenRoutes] status in
            var chronicle = chronicle
            chronicle.update(&status, in: situation, at: moment)
            status.forbiddenRoutes = forbidden.isEmpty ? nil : forbidden.map(\.rawValue)
            if situation.hasCluster, !status.isStale {
                let failed: [String] = (status.nodes ?? []).filter { $0.state == .down }.map(\.name)
                status.risks = Risks.all(in: situation, failed: Set(failed))
            }
            return chronicle.availability
        }
    }

    /// Records until when this node has watched.
    package func stop(isRestart: Bool) { host.report.history?.keep(incidents: chronicle.bytes(seenAt: WallClock.now)) }

    private var situation: Situation {
        var situation = Situation(host.view, hasCluster: hasCluster)
        // The loop's clock counts from the boot.
        situation.hasJustBooted =
            host.loop.now < Instant(nanoseconds: 0).advanced(by: .seconds(Account.recoverySeconds))
        for entry in host.report.history?.entries.suffix(200) ?? [] where entry.to != nil {
            if let node = entry.from { situation.failovers[node] = entry.time }
        }
        return situation
    }

    private var moment: Chronicle.Moment {
        Chronicle.Moment(
            seconds: WallClock.now, steadySeconds: Int(startedAt.duration(to: host.loop.now).components.seconds),
            isSynchronized: WallClock.isSynchronized == true)
    }

    private func schedule(after pause: Duration) {
        let due: Instant = max(host.loop.now.advanced(by: pause), restsUntil)
        guard dueAt.map({ due < $0 }) ?? true else { return }
        dueAt = due
        timer?.arm(at: due)
    }

    private func review() {
        dueAt = nil
        guard host.view.phase != .leaving else { return }
        (isBusy, isOutdated) = (true, false)
        let moment: Chronicle.Moment = moment
        let isSaveDue: Bool = savedAt.duration(to: host.loop.now) >= Self.savePeriod
        worker.run { [chronicle, situation, facts = facts()] in
            Review(after: chronicle, of: facts(), in: situation, at: moment, isSaveDue: isSaveDue)
        } completion: { [weak self] review in
            self?.finish(review, at: moment)
        }
    }

    private func finish(_ review: Review, at moment: Chronicle.Moment) {
        let now: Instant = host.loop.now
        (chronicle, isBusy) = (review.chronicle, false)
        restsUntil = now.advanced(by: min(Self.restPerObject.scaled(Int64(review.objectCount)), Self.longestRest))
        if review.hasNews { changedAt = now }
        if let bytes = review.bytes {
            host.report.history?.keep(incidents: bytes)
            savedAt = now
        }
        for incident in review.begun { host.report.notifyAndKeep(incident.title, .incidentBegun) }
        for incident in review.ended { host.report.notifyAndKeep(incident.text, .incidentEnded) }
        host.report.outage = review.line
        onIncidents(chronicle.incidents, moment.seconds)
        let isSettling: Bool = !review.isCalm && changedAt.duration(to: now) < .seconds(Account.recoverySeconds + 10)
        schedule(after: isOutdated ? Self.delay : isSettling ? Self.settlingPause : Self.savePeriod)
    }
}
