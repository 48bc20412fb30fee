import Reporting
import Wire

@testable import Apps
@testable import Balancer
@testable import Bypass
@testable import Notifications

/// What a daemon's `AppReporter` and `Notifier` hold.
final class ReporterShell {
    var chronicle: Chronicle
    var schedule: ReviewSchedule
    var exchange = ReportExchange()
    var scheduler: NotificationScheduler
    var events = Mailbox<NotificationScheduler.Event>()
    var schedulerWakesAt: Instant?
    let startedAt: Instant
    /// The file of the incidents while it waits to be written, and when it was last written.
    var unsaved: [UInt8]?
    var writtenAt: Instant?

    init(_ daemon: Daemon, at now: Instant) {
        chronicle = Chronicle(daemon.host.incidentsFile)
        (schedule, startedAt) = (ReviewSchedule(at: now), now)
        scheduler = NotificationScheduler(nodeName: daemon.name, table: daemon.host.ledger)
    }
}

/// The clock and the files of a node, which outlive its daemon.
final class ReportingHost {
    var incidentsFile: [UInt8]?
    var ledger: [String: [String]] = [:]
    var bootCount = 0
    /// How wrong the clock is, until a time server sets it.
    var clockErrorSeconds = 0
    var clockIsSetAt: Instant? = .zero

    func isClockSet(at now: Instant) -> Bool { clockIsSetAt.map { $0 <= now } ?? false }
}

enum ReportStep {
    case tick
    case datagram(Int, [UInt8])
}

/// `Apps` and `Notifications` of each daemon, wired as the Shell wires them. They draw no random numbers, so each seed
/// is the same run without them.
extension World {
    private static let tick = Duration.milliseconds(250)

    mutating func startReports() {
        if scenario.hasOracle { schedule.add(.reports(.tick), at: now) }
    }

    func startReporter(of daemon: Daemon) {
        if scenario.hasOracle { daemon.reporter = ReporterShell(daemon, at: now) }
    }

    /// The process ends by its own will.
    func stopReporter(of daemon: Daemon) {
        guard let shell = daemon.reporter else { return }
        daemon.host.incidentsFile = shell.chronicle.bytes(seenAt: moment(of: daemon, shell).seconds, hasStopped: true)
    }

    /// A Pi has no clock of its own, and goes on from the time of its power cut.
    func bootClock(of index: Int, offSince: Instant) {
        let host = daemons[index].host
        let before = host.isClockSet(at: offSince) ? 0 : host.clockErrorSeconds
        host.bootCount += 1
        host.clockErrorSeconds = before - (now.seconds - offSince.seconds)
        host.clockIsSetAt = host.clockIsSetAt.map { _ in now.advanced(by: .seconds(10 + 7 * index)) }
    }

    mutating func perform(_ step: ReportStep) {
        switch step {
        case .tick:
            schedule.add(.reports(.tick), at: now.advanced(by: Self.tick))
            for daemon in daemons where daemon.isAwake { fireDueTimers(of: daemon) }
            consultOracle()
        case .datagram(let index, let bytes):
            guard daemons[index].isAwake else { return }
            if let message = try? Notifications.Message(bytes) { notify(.received(message), by: daemons[index]) }
            guard let report = try? IncidentReport(bytes), let shell = daemons[index].reporter,
                let hosts = daemons[index].balancer?.view.hosts
            else { return }
            if shell.exchange.receive(report, hosts: hosts, at: now) { shell.schedule.markOutdated(at: now) }
        }
    }

    /// What `lbd status` would show now.
    func status(of daemon: Daemon) -> NodeStatus? {
        guard let shell = daemon.reporter, let (facts, situation) = facts(of: daemon) else { return nil }
        var (status, chronicle) = (facts, shell.chronicle)
        chronicle.update(&status, in: situation, at: moment(of: daemon, shell))
        return status
    }

    private func facts(of daemon: Daemon) -> (NodeStatus, Situation)? {
        guard let balancer = daemon.balancer else { return nil }
        var status = NodeStatus(
            node: daemon.name, hasCluster: scenario.hasCluster, overview: balancer.overview(at: now),
            shellProblems: [], lastError: nil, placement: nil, gossipTraffic: nil, peers: [])
        daemon.bypass?.instance.report.describe(&status, at: now)
        var situation = Situation(balancer.view, hasCluster: scenario.hasCluster, at: now)
        // The simulation has no routes to list.
        situation.isListed = balancer.view.phase == .current
        daemon.reporter?.exchange.describe(&situation, at: now)
        plantBugs(in: &situation)
        return (status, situation)
    }

    private func plantBugs(in situation: inout Situation) {
        if scenario.mutations.hidesFailedPods {
            (situation.defects, situation.hosts) = (
                [:], situation.hosts.mapValues { .init($0.daemon, $0.reachability) }
            )
        }
        guard scenario.mutations.hidesMaintenance else { return }
        for (name, host) in situation.hosts where host.daemon == .shuttingDown { situation.hosts[name]?.daemon = .left }
    }

    private func moment(of daemon: Daemon, _ shell: ReporterShell) -> Chronicle.Moment {
        let isSet = daemon.host.isClockSet(at: now)
        return Chronicle.Moment(
            seconds: Oracle.epoch + now.seconds + (isSet ? 0 : daemon.host.clockErrorSeconds),
            steadySeconds: now.seconds - shell.startedAt.seconds, isSynchronized: isSet,
            bootID: "\(daemon.host.bootCount)")
    }

    private mutating func fireDueTimers(of daemon: Daemon) {
        guard let shell = daemon.reporter, !daemon.isLeaving else { return }
        if let due = shell.schedule.dueAt, due <= now { review(shell, of: daemon) }
        if let due = shell.schedulerWakesAt, due <= now {
            shell.schedulerWakesAt = nil
            notify(.timer, by: daemon)
        }
        // The history is written at most once a minute.
        if shell.unsaved != nil, shell.writtenAt.map({ $0.duration(to: now) >= .seconds(60) }) ?? true {
            (daemon.host.incidentsFile, shell.writtenAt) = (shell.unsaved.take(), now)
        }
    }

    private mutating func review(_ shell: ReporterShell, of daemon: Daemon) {
        guard let (status, situation) = self.facts(of: daemon) else { return }
        let moment = moment(of: daemon, shell)
        let facts: StatusBuilder = { isIncluded in
            var facts = status
            facts.services = status.services.filter(isIncluded)
            return facts
        }
        let review = Review(
            after: shell.chronicle, of: facts, in: situation, at: moment, isSaveDue: shell.schedule.begin(at: now))
        (shell.chronicle, shell.unsaved) = (review.chronicle, review.bytes ?? shell.unsaved)
        shell.schedule.finish(review, at: now)
        shell.exchange.markRead()
        for node in shell.exchange.recipients(of: review.report, among: situation.hosts, at: now) {
            sendReport(review.report.bytes, from: daemon, to: node)
        }
        if review.hasNews {
            Log.line("\(daemon.name) reports \(review.chronicle.tracker.open.values.map(Self.text).sorted())", at: now)
        }
        var incidents = review.chronicle.incidents
        for index in incidents.indices where scenario.mutations.endsWithItsCause {
            incidents[index].end = incidents[index].causeEnd
        }
        notify(.incidents(incidents, nowSeconds: moment.seconds), by: daemon)
    }

    private static func text(of open: OpenIncident) -> String {
        "\(open.incident.id) (\(open.progress.suppression?.rawValue ?? "\(open.incident.isNotable)")): "
            + open.incident.text { "\($0 - Oracle.epoch)" }
    }

    mutating func updateConnectivity(of daemon: Daemon) {
        notify(.connected(daemon.balancer?.view.connectivity == .connected), by: daemon)
    }

    private mutating func notify(_ event: NotificationScheduler.Event, by daemon: Daemon) {
        guard let shell = daemon.reporter else { return }
        shell.events.append(event)
        while let event = shell.events.begin() {
            for directive in shell.scheduler.handle(event, at: now) { carryOut(directive, in: shell, of: daemon) }
            shell.events.end()
        }
    }

    private mutating func carryOut(
        _ directive: NotificationScheduler.Directive, in shell: ReporterShell, of daemon: Daemon
    ) {
        switch directive {
        case .send(let notices):
            let isSent = reachesInternet(daemon.index)
            if isSent { receiveOnPhone(notices, from: daemon) }
            shell.events.append(.finished(isSent: isSent))
        case .probe: shell.events.append(.finished(isSent: reachesInternet(daemon.index)))
        case .post(let message, to: let node): sendReport(message.bytes, from: daemon, to: node)
        case .save(let table): daemon.host.ledger = table
        case .wake(at: let instant): shell.schedulerWakesAt = instant
        case .lookUp: break
        }
    }

    /// The router is the first client.
    func reachesInternet(_ index: Int) -> Bool {
        daemons[index].isLinkUp && lan.openSince(between: index, and: daemons.count) <= now && !oracle.isRouterOff
    }

    /// Sends a datagram to `node`, or with nil to all that are alive.
    private mutating func sendReport(_ bytes: [UInt8], from daemon: Daemon, to node: String?) {
        let hosts = daemon.balancer?.view.hosts ?? [:]
        for other in daemons where node.map({ $0 == other.name }) ?? (hosts[other.name]?.daemon == .alive) {
            guard gossipPlane.carries(from: daemon.index, to: other.index, at: now), hasGossipCable(daemon.index),
                hasGossipCable(other.index), losses.carries(.datagrams, from: daemon.index, to: other.index)
            else { continue }
            schedule.add(.reports(.datagram(other.index, bytes)), at: now.advanced(by: .milliseconds(1)))
        }
    }
}

extension Instant {
    var seconds: Int { Int(nanoseconds / 1_000_000_000) }
}
