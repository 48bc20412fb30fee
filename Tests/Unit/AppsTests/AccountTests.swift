import Testing

@testable import Apps
@testable import KubeWatch
@testable import Model
@testable import Reporting

@Suite struct AccountTests {
    private var home = Home()

    /// Three apps, each with its only pod on b.
    init() {
        home.add("jellyfin", on: "b")
        home.add("immich", on: "b")
        home.add("pihole", on: "b", at: "10.0.0.2")
        home.route("jellyfin", host: "jellyfin.lan", ["/": "jellyfin:80"])
        home.route("immich", host: "photos.lan", ["/": "immich:80"])
        home.look(after: 0)
    }

    private func pod(_ service: String, _ state: NodeStatus.Rescheduling.State, hasData: Bool = false)
        -> NodeStatus.Rescheduling
    {
        var entry = NodeStatus.Rescheduling(node: "b", state: state, pod: "home/\(service)-x")
        (entry.services, entry.hasLocalData) = (["home/\(service)"], hasData)
        return entry
    }

    @Test mutating func aMoveIsRememberedWhileTheNewPodIsInDoubt() {
        home.unplug("b")
        _ = home.look(after: 10)
        home.place("pihole", on: ["c"])
        home.facts.unansweredServices = ["home/pihole"]
        #expect(home.incidents().first?.contains("moved") == false)
        home.facts.unansweredServices = []
        #expect(home.incidents().first?.contains("Pihole has moved to c.") == true)
    }

    @Test mutating func aDeadNodeIsOneIncidentUntilItsAppsAreBack() {
        home.unplug("b")
        let status = home.look(after: 10)
        #expect(status.routes?.map(\.outage?.kind) == ["node-down", "node-down"])
        #expect(
            status.services.map(\.outage?.state) == [nil, "down"] && status.nodes?.map(\.state) == [.up, .down, .up])
        #expect(
            home.incidents() == [
                "b is unreachable since 10. Jellyfin, Photos and Pihole are down, because they run only there. "
                    + "Kubernetes replaces a Deployment's pod after about six minutes, unless its volume is on b."
            ])
        home.facts.rescheduling = [
            pod("jellyfin", .stays, hasData: true), pod("pihole", .stays, hasData: true), pod("immich", .evicted),
        ]
        home.place("immich", on: [])
        #expect(
            home.incidents().first?.hasSuffix("Photos is down until Kubernetes has started it on another node.") == true
        )
        home.place("immich", on: ["c"])
        #expect(
            home.incidents() == [
                "b is unreachable since 10. Jellyfin and Pihole are down until b returns, because their data is "
                    + "there. Photos has moved to c."
            ])
        home.place("jellyfin", on: ["b"], areServing: false)
        home.plug("b")
        home.facts.rescheduling = nil
        #expect(
            home.incidents(after: 87) == [
                "b was unreachable from 10 to 100. Jellyfin is down until its pods are ready. Pihole is up again. "
                    + "Photos has moved to c."
            ])
        home.place("jellyfin", on: ["b"])
        #expect(home.incidents(after: 20) == [])
        #expect(
            home.past == [
                "b was unreachable from 10 to 100. Apps were down until 120. Jellyfin and Pihole are up again. "
                    + "Photos has moved to c."
            ])
        #expect(home.track("app/Photos") == ["0 up", "10 down", "13 up"])
        #expect(home.track("node/b") == ["0 up", "10 down", "100 up"] && home.track("app/Traefik") == ["0 up"])
    }

    /// A claim may be of NFS, and then Kubernetes starts the pod elsewhere.
    @Test mutating func anAppWithAClaimIsNotSaidToWaitForItsNode() {
        home.unplug("b")
        home.facts.rescheduling = ["jellyfin", "immich", "pihole"].map { pod($0, .stays) }
        #expect(
            home.incidents(after: 10) == [
                "b is unreachable since 10. Jellyfin, Photos and Pihole are down, and lbd cannot move them safely. "
                    + "Kubernetes replaces a Deployment's pod after about six minutes, unless its volume is on b."
            ])
    }

    @Test(arguments: [("b", NodeStatus.Health.unknown), ("a", .down)])
    mutating func aNodeThatHasLostTheAPIServerMayStillServeItsOwnPods(controllerNode: String, state: NodeStatus.Health)
    {
        home.situation.nodes["b"]?.isUnreachable = true
        home.situation.staleNodes = ["b"]
        for name in ["jellyfin", "immich", "pihole"] { home.place(name, on: ["b"], areServing: false) }
        home.place("traefik", on: [controllerNode], areServing: controllerNode == "a")
        let apps = home.look().apps ?? []
        #expect(apps.first { $0.name == "Pihole" }?.state == .unknown)
        #expect(apps.first { $0.name == "Jellyfin" }?.state == state)
    }

    @Test(arguments: [(true, NodeStatus.Health.unknown), (false, .up)])
    mutating func aStaleOwnerPutsAllServicesOfALocalAddressInDoubt(isLocal: Bool, state: NodeStatus.Health) {
        home.add("dns-tcp", on: "c", at: "10.0.0.9")
        home.add("dns-udp", on: "c", at: "10.0.0.9")
        home.situation.routing.services[meta("dns-udp").key]?.isTrafficLocal = isLocal
        for index in home.facts.services.indices.suffix(2) { home.facts.services[index].addresses[0].owner = "c" }
        home.situation.staleNodes = ["c"]
        #expect(home.look().apps?.filter { $0.name.hasPrefix("D") }.map(\.state) == [state, state])
    }

    @Test mutating func aControllerThatLosesSomeRequestsDoesNotHideADeadBackend() {
        home.place("traefik", on: ["a", "b"])
        home.unplug("b")
        #expect(home.look().apps?.first { $0.name == "Jellyfin" }?.state == .down)
    }

    @Test mutating func theTimeAtWhichAKubeletHasStoppedIsNotKnown() {
        home.situation.nodes["c"]?.isUnreachable = true
        #expect(home.incidents().first?.hasPrefix("Kubernetes on c is not responding since 1 or earlier.") == true)
    }

    @Test mutating func anAppThatDoesNotReturnWithItsNodeKeepsTheIncidentOpen() {
        home.unplug("b")
        home.look()
        home.place("immich", on: ["b"], areServing: false)
        home.plug("b")
        home.look(after: 58)
        #expect(home.look(after: 3_000).incidents?.map { "\($0.id) \($0.apps)" } == [#"node/b ["Photos"]"#])
        #expect(home.past == [])
    }

    @Test mutating func anIncidentThatStaysOpenHidesNoLaterFailure() {
        home.unplug("b")
        home.look()
        home.place("immich", on: ["b"], areServing: false)
        home.look(after: 60)
        home.plug("b")
        home.look()
        home.setReady("pihole", false)
        #expect(home.look(after: 600).incidents?.map(\.id) == ["node/b", "pods/home/pihole"])
        home.unplug("b")
        #expect(home.incidents(after: 38).first?.hasPrefix("b is unreachable since 700.") == true)
        #expect(home.alarms.first?.worsenedAt == 1_000_700)
        home.plug("b")
        home.look()
        #expect(home.alarms.first?.worsenedAt == nil)
    }

    @Test mutating func theAppsBehindAControllerAreInItsIncident() {
        home.place("traefik", on: [])
        home.facts.services[0].outage = .init(.noEndpoints, cause: "it has no ready endpoint", advice: "")
        #expect(
            home.incidents() == [
                "Traefik is down since 1. Service home/traefik: it has no ready endpoint. Jellyfin and Photos are "
                    + "down, because they need Traefik."
            ])
        home.facts.services[0].outage = nil
        home.place("traefik", on: ["c"])
        home.unplug("c")
        #expect(home.incidents().map { $0.contains("because they need Traefik.") && $0.hasPrefix("c is") } == [true])
    }

    @Test mutating func servicesWithOneCauseShareAnIncident() {
        for index in 0...1 {
            home.facts.services[index].outage = .init(.noAddress, cause: "the pool is full", advice: "")
        }
        #expect(home.look().incidents?.map(\.title) == ["Pihole and Traefik are down"])
    }

    @Test mutating func theOnlyControlPlaneExplainsTheAPIServer() {
        home.situation.nodes["c"]?.labels = ["node-role.kubernetes.io/control-plane": "true"]
        home.add("postgres", on: "c")
        home.add("default/kubernetes", on: "c")
        home.look(after: 0)
        home.unplug("c")
        (home.situation.isCurrent, home.facts.problems) = (false, ["no API server", "another"])
        home.situation.connectionProblems = ["no API server"]
        #expect(home.look().otherProblems == ["another"])
        #expect(
            home.incidents() == [
                "c is unreachable since 1. Apps that need home/postgres may fail too. lbd cannot tell which apps are "
                    + "up. c is the only control plane, so no pod is replaced."
            ])
    }

    @Test(arguments: [
        (HostState(.stalled, .reachable), false, nil), (HostState(.left, .reachable), false, nil),
        (HostState(.blocked, .reachable), false, nil),
        (HostState(.absent, .reachable), false, "lbd on c is not responding"),
        (HostState(.silent, .unreachable, isCertain: false), false, nil),
        (HostState(.alive, .unreachable, isCertain: false), false, "c is unreachable"),
        (HostState(.silent, .reachable), false, "lbd on c is not responding"),
        (HostState(.alive, .reachable), true, "Kubernetes on c is not responding"),
        (HostState(.left, .unreachable), false, "c is unreachable"),
        (HostState(.absent, .unknown), true, "c is unreachable"),
    ])
    mutating func eachVerdictHasItsCause(host: HostState, isKubeletSilent: Bool, title: String?) {
        home.situation.hosts["c"] = host
        home.situation.nodes["c"]?.isUnreachable = isKubeletSilent
        #expect(home.look().incidents?.first?.title == title)
    }

    @Test mutating func aSilentDaemonWithoutALeaseWasStopped() {
        home.situation.hosts["c"] = HostState(.silent, .reachable)
        #expect(home.incidents().count == 1)
        home.facts.members.removeLast()
        #expect(home.incidents() == [] && home.look().nodes?.last?.reason == "lbd stopped")
    }

    @Test mutating func aNodeThatFailsFurtherKeepsItsIncident() {
        home.situation.hosts["c"] = HostState(.silent, .reachable)
        home.look()
        home.unplug("c")
        #expect(home.incidents(after: 99) == ["c is unreachable since 100. No app is down because of it."])
        #expect(home.look().incidents?.map(\.start) == [1_000_001] && home.past == [])
    }

    @Test mutating func theCrashOfTheLastReplicaIsNotTheDeadNodesFault() {
        home.place("immich", on: ["b", "c"])
        home.unplug("c")
        home.look()
        home.place("immich", on: ["b", "c"], areServing: false)
        #expect(home.look().incidents?.map(\.title) == ["c is unreachable", "Photos is down"])
    }

    @Test mutating func aNodeThatIsCutOffBlamesNobodyElse() {
        home.unplug("b")
        home.unplug("c")
        (home.situation.connectivity, home.facts.problems) = (.cutOff, ["isolated: why"])
        home.situation.connectionProblems = home.facts.problems
        let status = home.look()
        #expect(status.otherProblems == [])
        #expect(status.incidents?.map(\.title) == ["a is cut off from the network"] && status.appsDown == nil)
        #expect(status.nodes?.map(\.state) == [.down, .unknown, .unknown])
        // The router is off, or the uplink of a and c.
        home.plug("c")
        home.situation.connectivity = .doubtful
        #expect(home.incidents() == ["b is unreachable since 1. lbd cannot tell which apps are up."])
        #expect(home.look().apps?.allSatisfy { $0.state == .unknown } == true)
        #expect(home.look().nodes?.map(\.state) == [.up, .down, .up])
    }

    @Test mutating func aRestartKeepsAnIncidentAndLeavesNoGap() {
        home.unplug("b")
        home.look(after: 10)
        home.restart(after: 1)
        let known = home.situation
        (home.situation.isListed, home.situation.nodes, home.situation.hosts) = (false, [:], [:])
        home.look()
        home.situation = known
        home.situation.hosts["b"] = HostState(.absent, .unknown)
        home.look()
        home.unplug("b")
        #expect(home.look().incidents?.map(\.start) == [1_000_010] && home.past == [])
        #expect(home.track("app/Photos") == ["0 up", "10 down"])
    }

    @Test mutating func theTimeWithoutADaemonIsNotKnown() {
        home.unplug("b")
        home.look(after: 10)
        home.look(after: 40)
        home.restart(after: 3_600)
        home.plug("b")
        home.look()
        #expect(home.track("app/Photos") == ["0 up", "10 down", "50 unknown", "3651 up"])
        #expect(home.past.first?.hasPrefix("b was unreachable from 10 until at least 50.") == true)
    }

    /// A Pi boots with the time of its last save, or with none.
    @Test(arguments: [0, -600, -999_000]) mutating func theTimeWithAWrongClockIsNotKnown(behind: Int) {
        home.look(after: 100)
        home.restart(after: behind)
        home.look()
        home.unplug("b")
        home.look(after: 20)
        (home.moment.seconds, home.moment.isSynchronized) = (1_090_000, true)
        #expect(home.look(after: 5).incidents?.map(\.start) == [1_090_000])
        #expect(home.track("app/Traefik") == ["0 up", "100 unknown", "90005 up"])
    }

    @Test mutating func aClockThatWasAheadDoesNotBlockTheRecord() {
        home.look(after: 900_000_000)
        home.restart(after: -899_999_000)
        home.moment.isSynchronized = true
        home.look()
        #expect(home.track("app/Traefik").last?.hasSuffix(" up") == true)
    }

    @Test mutating func theRecordIsBounded() {
        home.unplug("c")
        home.look()
        home.look(after: 60)
        home.plug("c")
        home.look()
        for _ in 0..<150 {
            home.unplug("b")
            home.look()
            home.plug("b")
            home.look()
            home.look(after: OpenIncident.settleSeconds)
        }
        #expect(home.track("node/b").count == 100 && home.past.count == 100 && home.past[0].hasPrefix("c was"))
        home.look(after: Availability.periodSeconds + 1)
        #expect(home.track("node/b").count == 1 && home.past == [])
    }

    @Test(arguments: ["", "{}", "[", #"{"seen":9223372036854775807,"open":[],"availability":{"past":[],"tracks":{}}}"#])
    mutating func aDamagedFileIsIgnored(text: String) {
        home.chronicle = Chronicle(Array(text.utf8))
        home.look()
        #expect(home.track("node/a") == ["1 up"])
    }
}
