import TestStatus
import Testing

@testable import DoctorChecks
@testable import Model
@testable import Reporting

/// One cause is one error.
@Suite struct CausesTests {
    private typealias Diagnosis = DoctorChecks.Diagnosis

    /// `count` Services and a route are down with the node pi3.
    private func status(count: Int = 3, suppression: NodeStatus.Suppression? = nil) throws -> NodeStatus {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        var outage = Overview.Outage(.nodeDown, cause: "its node is down", advice: "Check it.")
        outage.nodes = ["pi3"]
        (status.problems, status.others, status.risks, status.servicesCurrent) = ([], nil, nil, true)
        status.services = (0..<count).map { number in
            var service = Overview.Service(namespace: "a", name: "s\(number)", addresses: [], readyEndpoints: 0)
            service.outage = outage
            return service
        }
        status.routes = [.init(kind: "Ingress", name: "a/r", backends: [], outage: outage)]
        status.apps = ((0..<count).map { "Service a/s\($0)" } + ["Ingress a/r"]).enumerated().map { number, object in
            var app = NodeStatus.App(name: "App\(number)", object: object)
            (app.state, app.suppression, app.incident) = (.down, suppression, suppression == nil ? "node/pi3" : nil)
            return app
        }
        var node = NodeStatus.NodeHealth(name: "pi3", state: .down, reason: "unreachable")
        node.suppression = suppression == .maintenance ? .maintenance : nil
        var incident = Incident(id: "node/pi3", kind: "unreachable", title: "pi3 is unreachable", start: 0)
        (incident.node, incident.apps) = ("pi3", status.distinctApps.map(\.name))
        (status.nodes, status.incidents) = ([node], suppression == nil ? [incident] : nil)
        return status
    }

    private func diagnose(_ status: NodeStatus) -> Diagnosis {
        let findings: [[Finding]] = [
            AppsCheck.incidents(status), ServicesCheck.findings(status, .init()),
            AppsCheck.findings(status, mayReschedule: false),
        ]
        return Diagnosis(node: "pi1", findings: findings.flatMap { $0 })
    }

    private func gossip(_ status: NodeStatus) -> [Finding] {
        let peer = GossipCheck.Peer(
            name: "pi3", address: "10.0.0.3:7946", isAlive: true, gossip: "dead", outcome: .silent(reason: "timeout"))
        return GossipCheck.findings([peer], port: 7946, from: .gossiping, hasCluster: true, causes: Causes(status))
    }

    @Test(arguments: [3, 30]) func aDeadNodeIsOneError(count: Int) throws {
        let status = try status(count: count)
        let diagnosis = Diagnosis(node: "pi1", findings: diagnose(status).findings + gossip(status))
        #expect(diagnosis.text.contains("on pi1: 1 error\n") && diagnosis.text.ranges(of: "!!").count == 1)
        #expect(diagnosis.text.contains("\n     - App0 (a/s0) is unreachable"))
        let services = diagnosis.findings.filter { $0.topic == .services }
        #expect(services.count == min(count, 21) && services.allSatisfy { $0.level == .error && $0.advice != nil })
        #expect(Console.json(services[0]).contains("node/pi3"))
    }

    @Test func anotherCauseIsAnotherErrorAndIsNotBuried() throws {
        var status = try status(count: 30)
        status.services[29].outage = Overview.Outage(.noAddress, cause: "the pool is full", advice: "Enlarge it.")
        status.apps?[29].incident = nil
        let text = diagnose(status).text
        #expect(text.contains("on pi1: 2 errors\n") && text.contains("!!   App29 (a/s29) is unreachable: the pool"))
    }

    @Test(arguments: [NodeStatus.Suppression.unmonitored, .maintenance])
    func whatIsOnPurposeIsAHint(suppression: NodeStatus.Suppression) throws {
        let status = try status(suppression: suppression)
        #expect(diagnose(status).findings.map(\.level) == [.hint, .hint, .hint, .hint])
        #expect(gossip(status).map(\.level) == [suppression == .maintenance ? .hint : .error])
    }

    @Test func aStartingAppKeepsItsCauseAndCure() throws {
        let status = try status(count: 1, suppression: .starting)
        let (finding, outage) = (diagnose(status).findings[0], try #require(status.services[0].outage))
        #expect(finding.level == .error && finding.what.hasSuffix(outage.cause) && !finding.isConsequence)
        #expect(finding.adviceLines.first == outage.advice)
    }

    @Test func anIncidentWithoutANodeAppearsWithTheProblemsThatItExplains() throws {
        var status = try status()
        var incident = Incident(id: "control-plane", kind: "", title: "The control plane is lost", start: 0)
        incident.details = ["no reply"]
        (status.incidents, status.problems) = ([incident], ["no reply", "another problem"])
        let found = AppsCheck.incidents(status) + DaemonCheck.findings(.status(status)).filter(\.level.isWrong)
        let text = Diagnosis(node: "pi1", findings: found).text
        #expect(text.contains("on pi1: 2 warnings\n") && text.contains("!    The control plane is lost since"))
        #expect(text.contains("     - no reply") && text.contains("!    another problem"))
    }
}
