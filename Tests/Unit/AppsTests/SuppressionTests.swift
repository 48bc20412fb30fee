import Testing

@testable import Apps
@testable import KubeWatch
@testable import Model
@testable import Reporting

/// What is on purpose raises no alarm, and "up" needs current evidence.
@Suite struct SuppressionTests {
    private var home = Home()

    init() {
        home.situation.nodes["c"]?.labels = ["node-role.kubernetes.io/control-plane": "true"]
        home.add("pihole", on: "b", at: "10.0.0.2")
        home.look(after: 0)
    }

    private mutating func headline(after seconds: Int = 1) -> String? { home.look(after: seconds).headline?.text }

    @Test mutating func aNewAppHasTenMinutes() {
        home.add("wiki", at: "10.0.0.3")
        home.setReady("wiki", false)
        #expect(headline() == "Wiki is starting" && headline(after: 599) == "Wiki is starting")
        #expect(home.track("app/Wiki") == [] && home.alarms == [])
        #expect(headline() == "Wiki is down" && home.alarms.map(\.start) == [1_000_001])
    }

    @Test mutating func aSlowFirstStartLeavesNoTrace() {
        home.add("wiki", at: "10.0.0.3")
        home.setReady("wiki", false)
        home.look()
        home.setReady("wiki", true)
        #expect(headline(after: 50) == "All apps are up" && home.incidents(after: 60) == [])
        #expect(home.track("app/Wiki") == ["51 up"] && home.past == [])
    }

    @Test mutating func anAppThatAnotherLoadBalancerHasServedIsNotStarting() {
        home.facts.others = [.init(namespace: "home", name: "wiki", addresses: ["10.0.0.3"], reason: "")]
        home.look()
        home.facts.others = []
        home.add("wiki", at: "10.0.0.3")
        home.setReady("wiki", false)
        #expect(headline() == "Wiki is down" && headline(after: 30) == "Wiki is down")
        #expect(home.alarms.map(\.start) == [1_000_002])
    }

    @Test mutating func anAppThatRanBeforeARestartIsNotStarting() {
        home.restart(after: 1)
        home.setReady("pihole", false)
        #expect(
            home.incidents() == ["Pihole is down since 2 or earlier. Service home/pihole: it has no ready endpoint."])
    }

    @Test(arguments: [true, false]) mutating func maintenanceHasTenMinutes(isCordoned: Bool) {
        home.situation.nodes["b"]?.isUnschedulable = isCordoned
        if !isCordoned { home.situation.hosts["b"] = HostState(.shuttingDown, .reachable) }
        #expect(home.look().nodes?.map(\.suppression) == [nil, .maintenance, nil])
        home.unplug("b")
        #expect(headline() == "Pihole is in maintenance")
        home.restart(after: 0)
        #expect(headline() == "Pihole is in maintenance" && headline(after: 590) == "Pihole is in maintenance")
        #expect(home.alarms == [] && headline(after: 10) == "Pihole is down")
        #expect(home.alarms.map(\.title) == ["b is unreachable"])
    }

    @Test mutating func aNodeThatStaysCordonedIsMonitoredAgain() {
        home.situation.nodes["b"]?.isUnschedulable = true
        for seconds in [1, 600, 30] { #expect(home.incidents(after: seconds) == []) }
        home.restart(after: 1)
        home.look()
        home.unplug("b")
        #expect(headline() == "Pihole is down")
    }

    @Test mutating func maintenanceDoesNotHideAnotherNodesFailure() {
        home.situation.nodes["a"]?.isUnschedulable = true
        home.look()
        home.unplug("b")
        #expect(headline() == "Pihole is down")
    }

    @Test(arguments: [" False", "no"]) mutating func anAppCanOptOut(value: String) {
        home.situation.routing.services[meta("pihole").key]?.annotations = ["lbd.io/monitor": value]
        home.route("admin", host: "admin.lan", ["/": "pihole:80"])
        home.look()
        home.setReady("pihole", false)
        let status = home.look()
        #expect(status.headline?.text == (value == "no" ? "Admin and Pihole are down" : "All monitored apps are up"))
        #expect(status.apps?.map(\.state) == [.down, .down, .up] && (status.notes != nil) == (value == "no"))
    }

    @Test mutating func withoutTheAPIServerNoAppIsUpAndTwoMinutesAreAnIncident() {
        (home.situation.isCurrent, home.situation.serverError) = (false, "certificate has expired")
        #expect(headline() == "Pihole and Traefik are not known to be up" && home.incidents(after: 119) == [])
        #expect(
            home.incidents() == [
                "The control plane on c is unavailable since 1. The error is: certificate has expired. lbd cannot "
                    + "tell which apps are up."
            ])
    }

    @Test mutating func theWaitForTheAPIServerAfterARestartDoesNotDateALaterFailure() {
        home.restart(after: 1)
        for isCurrent in [false, true, false] {
            home.situation.isCurrent = isCurrent
            home.look()
        }
        home.unplug("c")
        #expect(home.incidents().first?.hasPrefix("c is unreachable since 4. ") == true)
    }

    @Test mutating func aNodeThatAloneHasLostTheAPIServerBlamesNoServer() {
        (home.situation.isCurrent, home.situation.isOutdated) = (false, true)
        home.look()
        #expect(home.incidents(after: 600) == [] && headline() == "Pihole and Traefik are not known to be up")
    }

    @Test mutating func aServerThatStaysOffAfterABootIsNamed() {
        home.boot(after: 600)
        home.situation = Situation(nodeName: "a", isListed: false, isCurrent: false)
        home.facts.members = []
        home.look()
        let status = home.look(after: 120)
        #expect(home.alarms.map(\.title) == ["The control plane on c is unavailable"])
        #expect(StatusTable.head(status)[0].hasSuffix("1 of 2 nodes alive"))
    }

    @Test(arguments: [(true, false, 1), (false, false, 0), (true, true, 0)])
    mutating func aPowerCutOfAllNodesIsOneAlarm(haveAllBooted: Bool, hasStopped: Bool, count: Int) {
        home.boot(after: 600, hasStopped: hasStopped)
        let boot = IncidentReport.Entry(id: Incident.bootID, kind: Incident.powerCut, rank: .starting)
        home.situation.newReports = [
            .init(from: "b", entries: [boot]), .init(from: "c", entries: haveAllBooted ? [boot] : []),
        ]
        for seconds in [1, 30] { home.look(after: seconds) }
        #expect(home.alarms.count == count)
        #expect(
            home.past == ["The whole cluster was off until 601. It lost power at some time after 0."].prefix(count) + []
        )
    }

    @Test mutating func unansweredClientsAndHungPodsCount() {
        let endpoint = EndpointSlice.Endpoint(nodeName: "a", address: "10.42.0.9")
        home.situation.routing.slices.update(
            .init(metadata: meta("pihole"), serviceName: "pihole", endpoints: [endpoint]))
        home.facts.unansweredServices = ["home/pihole"]
        #expect(headline() == "Pihole is not known to be up")
        home.facts.hungPods = ["10.42.0.9"]
        #expect(headline() == "Pihole is down")
    }

    @Test mutating func aReplicaOnADeadNodeCountsUntilItIsBypassed() {
        home.place("pihole", on: ["a", "b"])
        home.unplug("b")
        #expect(home.look().apps?.first?.reason == "some requests may fail")
        home.facts.bypasses = [
            .init(service: "home/pihole", node: "b", cause: .unreachable, state: .bypassed, reason: nil, seconds: 0)
        ]
        #expect(headline() == "All apps are up")
    }
}
