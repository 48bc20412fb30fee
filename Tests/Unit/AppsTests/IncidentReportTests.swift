import Testing
import Wire

@testable import Apps
@testable import Model
@testable import Reporting

@Suite struct IncidentReportTests {
    private var home = Home()
    private let pihole = IncidentReport.key(app: "Pihole")

    init() {
        home.add("pihole", on: "a", at: "10.0.0.2")
        home.look(after: 0)
    }

    @Test func aReportHasTheseBytes() throws {
        let entry = IncidentReport.Entry(
            id: "x", kind: "k", rank: .maintenance, graceSeconds: 258, isStartUnknown: true, startAgeSeconds: 9,
            apps: [0x0102_0304], recoveredApps: [5])
        let report = IncidentReport(from: "a", awaitsOwnPods: true, entries: [entry])
        let bytes: [UInt8] = [
            14, 2, 1, 0x61, 1, 1, 0x78, 1, 0x6b, 2, 1, 2, 1, 0, 0, 0, 9, 255, 255, 255, 255, 1, 1, 2, 3, 4, 1, 0, 0,
            0, 5,
        ]
        #expect(report.bytes == bytes)
        #expect(try IncidentReport(bytes) == report)
        #expect(throws: WireError.self) { try IncidentReport(Array(bytes.dropLast())) }
        #expect(throws: WireError.self) { try IncidentReport([14, 1, 1, 1, 0x61]) }
    }

    @Test func aReportFitsOnePacket() throws {
        let entry = IncidentReport.Entry(id: "node/a", kind: "", rank: .young, apps: Array(0..<500))
        let bytes = IncidentReport(from: "a", entries: Array(repeating: entry, count: 30)).bytes
        #expect(try bytes.count <= 1_200 && IncidentReport(bytes).entries.count == 2)
    }

    @Test mutating func aNodeThatWasOffTakesTheIdAndTheTimesOfTheOthers() {
        home.boot(after: 500)
        home.setReady("pihole", false, on: "a")
        home.look()
        let entry = IncidentReport.Entry(
            id: "node/a", kind: "unreachable", rank: .notable, startAgeSeconds: 400, causeEndAgeSeconds: 2,
            apps: [pihole])
        home.situation.newReports = [IncidentReport(from: "b", entries: [entry])]
        #expect(home.incidents() == ["a was unreachable from 102 to 500. Pihole is down until its pods are ready."])
        #expect(home.alarms.map(\.id) == ["node/a"])
    }

    @Test mutating func aServerThatWasOffLearnsWhichAppsWereDown() {
        home.situation.nodes["a"]?.labels["node-role.kubernetes.io/control-plane"] = "true"
        home.look()
        var witness = home
        (witness.situation.nodeName, witness.facts.node) = ("b", "b")
        witness.situation.hosts["b"] = nil
        witness.unplug("a")
        for _ in 0..<5 { witness.look(after: 10) }
        witness.plug("a")
        func report() -> [IncidentReport] {
            let entries = witness.chronicle.tracker.reportEntries(down: [], at: witness.moment.seconds)
            return [IncidentReport(from: "b", entries: entries)]
        }
        witness.look()

        home.boot(after: 50)
        home.situation.isCurrent = false
        home.look()
        home.situation.newReports = report()
        home.look()
        home.situation.isCurrent = true
        for _ in 0..<6 {
            home.look(after: 5)
            home.situation.newReports = report()
        }
        home.look(after: 30)
        #expect(home.alarms.map(\.effects) == ["Pihole and Traefik are up again."])
    }

    @Test mutating func nodesThatKnowDifferentCausesAgreeOnOneIncident() {
        home.facts.services[1].outage = .init(.notAnnounced, cause: "no node may announce it", advice: "")
        home.look()
        home.situation.newReports = [
            IncidentReport(
                from: "b", entries: [.init(id: "no-address/1", kind: "no-address", rank: .young, apps: [pihole])])
        ]
        #expect(home.look().incidents?.map(\.id) == ["no-address/1"])
        home.setReady("pihole", false, on: "a")
        #expect(home.look(after: 60).incidents?.map { "\($0.id) \($0.start)" } == ["no-address/1 1000001"])
    }

    @Test func anAppThatAnotherNodeFindsDownIsNotUpUntilThatEnds() {
        var (exchange, home) = (ReportExchange(), home)
        let report = IncidentReport(from: "b", entries: [.init(id: "x", kind: "", rank: .young, apps: [pihole])])
        let isDue = exchange.receive(report, hosts: home.situation.hosts, at: .zero)
        // The sender learns that this node has no incident.
        let recipients = exchange.recipients(of: IncidentReport(from: "a"), among: home.situation.hosts, at: .zero)
        #expect(isDue && recipients == ["b"])
        var later = home.situation
        exchange.describe(&later, at: Instant.zero.advanced(by: .seconds(100)))
        exchange.describe(&home.situation, at: .zero)
        #expect(home.look().headline?.text == "Pihole is not known to be up" && later.downElsewhere == [])
    }

    @Test func aHealthyClusterSendsNothing() {
        var exchange = ReportExchange()
        let recipients = exchange.recipients(of: IncidentReport(from: "a"), among: home.situation.hosts, at: .zero)
        #expect(recipients == [])
    }
}
