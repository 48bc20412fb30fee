import Testing

@testable import Apps
@testable import KubeWatch
@testable import Model
@testable import Reporting

/// An incident that lasts hides nothing that happens meanwhile, and still ends.
@Suite struct LongIncidentTests {
    private var home = Home()

    init() {
        home.situation.nodes["c"]?.labels = ["node-role.kubernetes.io/control-plane": "true"]
        for name in ["pihole", "wiki"] { home.add(name, on: "b", at: "10.0.0.2") }
        for seconds in [0, 60] { home.look(after: seconds) }
    }

    /// b fails for a minute, and Pihole does not come back with it.
    private mutating func leavePiholeDown() {
        home.unplug("b")
        for seconds in [1, 60] { home.look(after: seconds) }
        home.plug("b")
        home.setReady("pihole", false)
        for seconds in [1, 600] { home.look(after: seconds) }
    }

    @Test mutating func anAppThatIsNeverKnownToBeUpLetsItEnd() {
        home.route("old", host: "old.lan", ["/": "wiki:80"]) { $0.rules[0].hasOldSyntax = true }
        home.look()
        home.unplug("b")
        #expect(home.look().incidents?.first?.apps.contains("Old") == true)
        home.plug("b")
        #expect(home.incidents() == [] && home.past.first?.contains("Old has no known fault now.") == true)
    }

    /// Only the first thousand apps are listed, and those with a fault come first.
    @Test(arguments: [false, true]) mutating func anAppThatLeavesTheListByRecoveringLetsItEnd(isRoute: Bool) {
        for name in (0..<1_000).map({ "app\($0)" }) + ["zulu"] {
            home.add(name, on: "b", at: isRoute ? nil : "10.0.0.3")
            if isRoute { home.route(name, host: "\(name).lan", ["/": "\(name):80"]) }
        }
        home.setReady("zulu", false)
        home.look()
        #expect(home.chronicle.tracker.memberships.keys.sorted() == ["Zulu"])
        home.setReady("zulu", true)
        #expect(home.look().apps?.contains { $0.name == "Zulu" } == false)
        home.look(after: 60)
        #expect(home.chronicle.tracker.open.isEmpty)
    }

    @Test(arguments: [false, true]) mutating func anAppThatOtherFailuresPushOffTheListKeepsItOpen(isServed: Bool) {
        let outage = Overview.Outage(.noAddress, cause: "the pool is full", advice: "")
        func addFailing(_ name: String) {
            var other = Overview.Other(namespace: "home", name: name, addresses: [], reason: "")
            var service = Overview.Service(namespace: "home", name: name, addresses: [], readyEndpoints: 0)
            (other.outage, service.outage) = (outage, outage)
            if isServed {
                home.facts.services.insert(service, at: 0)
            } else {
                home.facts.others = [other] + (home.facts.others ?? [])
            }
        }
        addFailing("zulu")
        home.look()
        for number in 0..<1_000 { addFailing("app\(number)") }
        #expect(home.look().apps?.contains { $0.name == "Zulu" } == false)
        #expect(home.chronicle.tracker.memberships["Zulu"] != nil)
    }

    @Test mutating func aBootThatStaysOpenTakesNoLaterFailure() {
        home.boot(after: 60)
        home.setReady("pihole", false)
        for seconds in [1, 700] { home.look(after: seconds) }
        home.setReady("wiki", false)
        home.unplug("c")
        #expect(home.look().incidents?.map(\.id) == ["node/c", "boot", "pods/home/wiki"])
    }

    @Test mutating func aBriefFailureDoesNotEraseTheNewsOfAnother() {
        var open = OpenIncident(id: "node/b", at: 0)
        (open.incident.notable, open.incident.apps) = (true, ["Pihole"])
        open.recordFurtherFailure(about: "Pihole", at: 1_000)
        open.recordFurtherFailure(about: "Wiki", at: 1_015)
        #expect(open.incident.worsenedAt == 1_015)
    }

    @Test mutating func aServerThatIsBackWithoutKubernetesHasThatAsItsTitle() {
        home.unplug("c")
        home.situation.isCurrent = false
        home.look()
        home.plug("c")
        home.look(after: 39)
        #expect(home.incidents(after: 120).first?.hasPrefix("The control plane on c is unavailable since 100.") == true)
    }

    /// Kubernetes may list the pod as ready for a while.
    @Test(arguments: [0, 10]) mutating func anAppThatIsFoundDeadWhenTheServerReturnsIsNews(afterSeconds: Int) {
        home.situation.isCurrent = false
        for seconds in [1, 300] { home.look(after: seconds) }
        home.situation.isCurrent = true
        for _ in 0..<afterSeconds { home.look() }
        home.setReady("pihole", false)
        home.look()
        #expect(home.alarms.map(\.worsenedAt) == [home.moment.seconds + OpenIncident.controlPlaneSeconds])
    }

    @Test mutating func anAppThatWasInDoubtWithItsNodeJoinsThatIncident() {
        (home.situation.nodes["b"]!.isUnreachable, home.situation.staleNodes) = (true, ["b"])
        home.place("pihole", on: ["b"], areServing: false)
        for seconds in [1, 60] { home.look(after: seconds) }
        (home.situation.nodes["b"]!.isUnreachable, home.situation.staleNodes) = (false, [])
        home.setReady("pihole", false)
        #expect(home.look().incidents?.map(\.id) == ["node/b"])
        #expect(home.look().incidents?.first?.apps == ["Pihole"])
    }

    @Test mutating func aRebootToRepairItsNodeIsNoNewsForTenMinutes() {
        leavePiholeDown()
        home.situation.hosts["b"] = HostState(.shuttingDown, .reachable)
        home.look()
        home.unplug("b")
        home.look()
        #expect(home.alarms.map(\.worsenedAt) == [home.moment.seconds + OpenIncident.graceSeconds - 1])
    }

    @Test mutating func anAppThatOptsOutIsNotCalledUp() {
        leavePiholeDown()
        home.situation.routing.services[meta("pihole").key]?.annotations = ["lbd.io/monitor": "false"]
        #expect(home.incidents() == [] && home.alarms.map(\.alarm.areAppsUp) == [false])
    }

    @Test mutating func aServerThatIsNoNodeHasNotLeft() {
        home.situation.nodes["c"]?.labels = [:]
        let endpoints = [EndpointSlice.Endpoint(nodeName: nil, address: "10.0.0.99")]
        home.situation.routing.slices.update(
            .init(metadata: meta("default/api"), serviceName: "kubernetes", endpoints: endpoints))
        for (isCurrent, seconds) in [(true, 1), (false, 1), (false, 200), (true, 1)] {
            home.situation.isCurrent = isCurrent
            home.look(after: seconds)
        }
        #expect(home.past == ["The control plane on 10.0.0.99 was unavailable from 62 to 263. No app was seen down."])
    }
}
