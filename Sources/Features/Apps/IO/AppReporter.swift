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
    /// Gets all incidents and the time in seconds since 1970 began, after each account.
    package var onIncidents: ([Incident], Int) -> Void = { _, _ in }

    private unowned let host: any FeatureHost
    private let hasCluster: Bool
    private let facts: () -> StatusBuilder
    private let worker: Worker
    private let startedAt: Instant
    private var chronicle: Chronicle
    private var timer: Timer?
    private var schedule: ReviewSchedule
    private var exchange = ReportExchange()
    private let bootID: String? = (try? File.read("/proc/sys/kernel/random/boot_id", limit: 64)).map {
        String(decoding: $0.prefix(36), as: UTF8.self)
    }

    /// A reporter on the cluster that `host` sees. `facts` makes the status of the daemon's other parts.
    package init(host: any FeatureHost, hasCluster: Bool, facts: @escaping () -> StatusBuilder) throws(Errno) {
        (self.host, self.hasCluster, self.facts) = (host, hasCluster, facts)
        let now: Instant = host.loop.now
        (startedAt, schedule) = (now, ReviewSchedule(at: now))
        worker = try Worker(loop: host.loop)
        chronicle = Chronicle(host.report.history?.readIncidents())
        timer = try host.loop.timer { [unowned self] in review() }
        if let due = schedule.dueAt { timer?.arm(at: due) }
    }

    /// Has the routes watched, and follows what the account depends on.
    package func update(_ changes: Set<ViewPart>) {
        if changes.contains(.phase), host.view.phase == .current { host.watchRoutes() }
        if !changes.isDisjoint(with: ReviewSchedule.parts) { scheduleUpdate() }
    }

    /// Takes another node's report of its incidents.
    package func receive(_ bytes: [UInt8]) -> Bool {
        guard let report = try? IncidentReport(bytes) else { return false }
        if exchange.receive(report, hosts: host.view.hosts, at: host.loop.now) { scheduleUpdate() }
        return true
    }

    /// Has an account made soon.
    package func scheduleUpdate() {
        let before: Instant? = schedule.dueAt
        schedule.markOutdated(at: host.loop.now)
        if let due = schedule.dueAt, due != before { timer?.arm(at: due) }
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
            return chronicle.history
        }
    }

    /// Records until when this node has watched.
    package func stop(isRestart: Bool) {
        host.report.history?.keep(incidents: chronicle.bytes(seenAt: WallClock.now, hasStopped: true))
    }

    private var situation: Situation {
        var situation = Situation(host.view, hasCluster: hasCluster, at: host.loop.now)
        exchange.describe(&situation, at: host.loop.now)
        return situation
    }

    private var moment: Chronicle.Moment {
        Chronicle.Moment(
            seconds: WallClock.now, steadySeconds: Int(startedAt.duration(to: host.loop.now).components.seconds),
            isSynchronized: WallClock.isSynchronized == true, bootID: bootID)
    }

    private func review() {
        guard host.view.phase != .leaving else { return }
        let moment: Chronicle.Moment = moment
        let isSaveDue: Bool = schedule.begin(at: host.loop.now)
        let situation: Situation = situation
        exchange.markRead()
        worker.run { [chronicle, facts = facts()] in
            Review(after: chronicle, of: facts, in: situation, at: moment, isSaveDue: isSaveDue)
        } completion: { [weak self] review in
            self?.finish(review, at: moment)
        }
    }

    private func finish(_ review: Review, at moment: Chronicle.Moment) {
        chronicle = review.chronicle
        if let bytes = review.bytes { host.report.history?.keep(incidents: bytes) }
        for incident in review.begun { host.report.notifyAndKeep(incident.title, .incidentBegun) }
        for incident in review.ended { host.report.notifyAndKeep(incident.text, .incidentEnded) }
        host.report.outage = review.line
        let report: [UInt8] = review.report.bytes
        for node in exchange.recipients(of: review.report, among: host.view.hosts, at: host.loop.now) {
            host.sendDatagram(report, to: node)
        }
        onIncidents(chronicle.incidents, moment.seconds)
        schedule.finish(review, at: host.loop.now)
        if let due = schedule.dueAt { timer?.arm(at: due) }
    }
}
