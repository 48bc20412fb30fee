import TestStatus
import Testing

@testable import Model
@testable import Reporting
@testable import Web

/// The headline and the cards of the apps.
@Suite struct AppCardTests {
    private func app(
        _ name: String, _ url: String? = nil, _ state: NodeStatus.Health = .up,
        _ suppression: NodeStatus.Suppression? = nil, in namespace: String = "home"
    ) -> NodeStatus.App {
        var app = NodeStatus.App(name: name, object: "Service \(namespace)/\(name)")
        (app.url, app.state, app.suppression) = (url, state, suppression)
        return app
    }

    private func status(_ apps: [NodeStatus.App]) throws -> NodeStatus {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        status.services.removeAll { $0.problem != nil }
        status.services[0].names = ["a.local"]
        (status.apps, status.problems) = (apps, [])
        return status
    }

    private func body(_ status: NodeStatus) -> String {
        String(Page(status: status, history: [], port: 7472, now: 1_000_000).html.split(separator: "</style>")[1])
    }

    /// The state and name of each card.
    private func cards(_ html: String) -> [String] {
        html.split(separator: "data-state=\"").dropFirst().map { card in
            "\(card.prefix { $0 != "\"" }) \(card.split(separator: "<b>")[1].prefix { $0 != "<" })"
        }
    }

    @Test func aNameThatMayNotResolveIsNoted() throws {
        let status = try status([
            app("A", "http://a.local:81/"), app("B", "http://b.local/"), app("C", "http://c.lan/"),
        ])
        let caveats = AppCard.all(in: status, usesNames: true).map { $0.links[0].caveat }
        #expect(caveats == [nil, "Its name may not resolve", nil])
        #expect(AppCard.all(in: status, usesNames: false)[0].links[0].caveat == "Only in the home network")
    }

    @Test func anAppHasOneCardWithAllLinksButARedirect() throws {
        let html = body(try status(["http://a.lan/", "https://a.lan/", "", "http://b.lan/"].map { app("A", $0) }))
        #expect(cards(html) == ["up A"] && html.ranges(of: "<b>A</b>").count == 1)
        #expect(html.contains("href=\"https://a.lan/\"") && html.contains("href=\"http://b.lan/\""))
        #expect(!html.contains("http://a.lan/") && html.contains("The last 7 days: no outage seen"))
    }

    @Test func theCauseAndWhatIsDownComeFirstAndAppsWithoutATileLast() throws {
        var status = try status([
            app("A"), app("B", "http://b.lan/"), app("C", "http://c.lan/", .unknown), app("D", nil, .down),
        ])
        status.incidents = [Incident(id: "node/pi", kind: "", title: "pi is unreachable", start: 0)]
        let parts = body(status).split(separator: "pi is unreachable")
        #expect(cards(String(parts[1])) == ["down D", "unknown C", "up B", "up A"])
        #expect(cards(String(parts[1].split(separator: "Other apps")[1])) == ["up A"])
    }

    @Test func aLargeNamespaceComesLast() throws {
        let html = body(try status((0..<42).map { app("\($0)", "http://\($0).lan/", in: $0 < 40 ? "lab" : "home") }))
        #expect(html.split(separator: "<details")[0].contains("http://41.lan/") && html.contains("12 more"))
    }

    @Test(arguments: [
        (NodeStatus.Suppression.starting, "A is starting"), (.maintenance, "A is in maintenance"),
        (.unmonitored, "All monitored apps are up"),
    ])
    func whatIsOnPurposeIsCalm(suppression: NodeStatus.Suppression, headline: String) throws {
        var status = try status([app("A", "", .down, suppression), app("B")])
        status.services.append(.init(namespace: "home", name: "A", addresses: [], readyEndpoints: 0, problem: "waits"))
        status.nodes = [.init(name: "pi", state: .down, reason: "unreachable")]
        status.nodes?[0].suppression = .maintenance
        let html = body(status)
        #expect(html.contains("\(headline)</h1>") && html.contains("<em>\(suppression.words)</em>"))
        #expect(cards(html) == ["down A", "up B"] && html.contains("<p>pi is in maintenance.</p>"))
        for loud in ["alarm", "warning", "class=\"down\"", "for the admin"] { #expect(!html.contains(loud)) }
    }

    @Test func theHeadlineClaimsNoMoreThanIsKnown() throws {
        var status = try status([app("A")])
        #expect(body(status).contains("✓</span> All apps are up</h1>"))
        status.problems = ["a problem"]
        #expect(body(status).contains("!</span> All apps are up, but the cluster needs attention</h1>"))
        (status.problems, status.apps) = ([], [app("A", nil, .unknown)])
        #expect(body(status).contains("!</span> A is not known to be up</h1>"))
        (status.apps, status.servicesCurrent) = ([], false)
        #expect(body(status).contains("!</span> The state of the apps is not known</h1>"))
    }

    @Test func aPastIncidentDoesNotSpeakOfThePresent() {
        var incident = Incident(id: "node/pi", kind: "", title: "pi was unreachable", start: 0)
        (incident.causeEnd, incident.end, incident.apps, incident.effects) = (90, 90, ["A"], "A is up again.")
        #expect(incident.markup.html.split(separator: "<details")[0].hasSuffix("</b> A was down."))
    }
}
