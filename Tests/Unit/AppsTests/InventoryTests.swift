import TestStatus
import Testing
import Wire

@testable import Apps
@testable import KubeWatch
@testable import Model
@testable import Reporting

@Suite struct InventoryTests {
    private var home = Home()

    init() { home.add("app", on: "b") }

    /// The apps of one Ingress.
    private func apps(
        _ host: String?, _ paths: KeyValuePairs<String, String> = ["/": "app:80"],
        _ change: (inout WebRoute) -> Void = { _ in }
    ) -> [NodeStatus.App] {
        var home = home
        home.route("door", host: host, paths, change)
        return (home.look().apps ?? []).filter { !$0.isService }
    }

    @Test(arguments: [
        ("home-assistant", "", "HA Home Assistant"), ("plex-plex-svc", "", "Pl Plex"), ("web", "", "We Web"),
        ("kube-prometheus-stack-grafana", "grafana", "Gr Grafana"), ("camera-12", "frigate", "12 Camera 12"),
        ("sonarr-app-template", "app-template", "SA Sonarr App Template"),
        ("my-minio-console", "minio", "MC Minio Console"),
    ])
    func aNameBecomesATitle(name: String, label: String, expected: String) {
        let title = Title(Service(metadata: meta(name), labels: ["app.kubernetes.io/name": label]))
        #expect("\(title.mark) \(title.text)" == expected)
    }

    @Test(arguments: [(" 📷 Family\nphotos ", "📷 Family photos"), ("3D printer", "3P 3D printer"), (" ", nil)])
    func anAnnotationIsTheTitle(text: String, expected: String?) {
        #expect(Title(annotations: ["lbd.io/title": text]).map { "\($0.mark) \($0.text)" } == expected)
    }

    @Test(arguments: [
        ("admin", "http://a:81/"), (" HTTPS: 81\n", "https://a:81/"), ("8443", "https://a:8443/"),
        ("http:8443", "http://a:8443/"), ("53", nil), ("82", nil), ("ftp:81", nil), ("", nil),
    ])
    func anAnnotationChoosesThePort(text: String, expected: String?) {
        let ports: [Proxying.Port] = [
            .init(name: "admin", port: .init(.tcp, 81)), .init(name: "b", port: .init(.tcp, 8443)),
            .init(name: "dns", port: .init(.udp, 53)),
        ]
        #expect(WebPort(chosen: text, among: ports)?.url(at: "a") == expected)
    }

    @Test func anIngressHasATileForItsRootOrForEachBackend() {
        let both = apps("a.lan", ["/api": "api:80", "/(.*)": "app:80"])
        #expect(both.map { "\($0.name) \($0.state) \($0.url ?? "-")" } == ["A up http://a.lan/", "A (api) down -"])
        let paths = apps("a.lan", ["/tv/api": "tv:80", "/tv(/|$)(.*)": "tv:80", "/music/.*": "app:80"])
        #expect(paths.map { "\($0.name) \($0.url!)" } == ["Music http://a.lan/music/", "Tv http://a.lan/tv"])
        #expect(apps(nil).map { "\($0.name) \($0.url!)" } == ["Door http://10.0.0.1/"])
        #expect(apps("*.a.lan").map(\.url) == [nil] && apps("a.lan", ["/.well-known/x": "gone:80"]).isEmpty)
        #expect(apps("a.lan") { $0.annotations = ["lbd.io/tile": "False"] }.map(\.url) == [nil])
        #expect(apps("a.lan") { $0.annotations = ["lbd.io/web-port": "443"] }.map(\.url) == ["https://a.lan/"])
    }

    @Test mutating func aRouteChoosesItsPort() {
        home.situation.routing.services[meta("traefik").key]?.proxying.ports.append(
            .init(name: "lan", port: .init(.tcp, 81)))
        #expect(apps("a.lan") { $0.ports = ["lan"] }.map(\.url) == ["http://a.lan:81/"])
        #expect(apps("a.lan") { $0.ports = ["8000"] }.map(\.url) == ["http://a.lan/"])
        #expect(apps("a.lan") { $0.tlsHosts = ["*"] }.map(\.url) == ["https://a.lan/"])
    }

    @Test mutating func anIngressNeedsItsBackendAndItsController() {
        func state(_ apps: [NodeStatus.App]) -> String { apps.map { "\($0.state): \($0.reason ?? "")" }.joined() }
        #expect(state(apps("a.lan", ["/": "app:web"])) == "up: ")
        #expect(state(apps("a.lan", ["/": "app:81"])) == "down: misconfigured")
        #expect(state(apps("a.lan", ["/": "gone:80"])) == "down: not installed")
        #expect(state(apps("a.lan") { $0.rejection = "NoMatchingParent" }) == "down: misconfigured")
        #expect(state(apps("a.lan") { $0.hasStatus = false }) == "unknown: no address yet")
        home.add("sharing-its-address", at: "10.0.0.1")
        home.facts.services[0].outage = .init(.noEndpoints, cause: "", advice: "")
        #expect(state(apps("a.lan")) == "down: its ingress controller is down")
    }

    @Test mutating func whatTraefikRefusesByDefaultIsNotCalledFine() {
        home.add("other/app", on: "b")
        home.add("nas")
        home.situation.routing.services[meta("nas").key]?.clusterIP = ""
        let refused = [
            apps("a.lan") { $0.rules[0].hasOldSyntax = true }, apps("a.lan", ["/": "nas:80"]),
            apps("a.lan", ["/": "other/app:80"]) { $0.kind = .ingressRoute },
        ]
        #expect(refused.map(\.first?.reason) == Array(repeating: "may not work", count: 3))
    }

    @Test mutating func brokenRoutesComeFirstWithTheirCause() {
        home.add("idle")
        for name in ["app", "gone", "idle"] { home.route(name, host: "\(name).lan", ["/": "\(name):80"]) }
        home.route("typo", host: "typo.lan", ["/": "app:81"])
        #expect(
            home.look().routes?.map(\.outage?.cause) == [
                "its Service gone does not exist", "its Service idle has no ready pods",
                "its Service app has no port 81",
                nil,
            ])
    }

    @Test mutating func aMisspeltAnnotationOfARouteIsNoted() {
        home.route("door", host: "a.lan", ["/": "app:80"]) { $0.annotations = ["lbd.io/titel": "A"] }
        #expect(home.look().notes?.map { $0.contains("lbd.io/title") } == [true])
    }

    @Test mutating func equalNamesGetTheirNamespacesOrAreOneApp() {
        home.add("test/traefik", on: "a", at: "fd00::1")
        for name in ["camera-10", "camera-2", "pihole-tcp", "pihole-web"] { home.add(name, on: "a", at: "10.0.1.1") }
        let status = home.look()
        #expect(
            status.distinctApps.map(\.name) == ["Camera 2", "Camera 10", "Pihole", "Traefik (home)", "Traefik (test)"])
        #expect(status.apps?.last?.url == "http://[fd00::1]/")
    }

    @Test mutating func ofManyServicesThoseThatAreDownAreListedAndAllAreCounted() {
        for number in 0..<1_200 { home.add("a\(number)", on: "a", at: "10.1.0.1") }
        for number in 0..<1_100 { home.add("b\(number)", on: "b", at: "10.1.0.2") }
        home.unplug("b")
        let status = home.look()
        #expect(status.apps?.count == 1_000 && status.appsDown == "1100 apps are down" && status.incidents?.count == 1)
    }

    /// A review leaves out Services that look well, and a status does not.
    @Test(arguments: ["nothing", "an app", "a node"]) mutating func aReviewOfManyServicesMissesNothing(failure: String)
    {
        for number in 0..<1_100 { home.add("a\(number)", on: "a", at: "10.1.0.1") }
        home.add("last", on: "b", at: "10.1.0.2")
        if failure == "an app" { home.setReady("last", false) } else if failure == "a node" { home.unplug("b") }
        let review = Review(
            after: home.chronicle, of: home.statusBuilder, in: home.situation, at: home.moment, isSaveDue: true)
        home.look(after: 0)
        #expect(review.bytes == home.chronicle.bytes(seenAt: home.moment.seconds) && review.objectCount == 1_102)
        #expect(review.chronicle.tracker.open.values.flatMap(\.affected) == (failure == "nothing" ? [] : ["Last"]))
    }

    @Test(arguments: [("Established", NodeStatus.Health.up), ("Active", .unknown)])
    mutating func aBGPServiceIsUpOnlyWithASession(session: String, state: NodeStatus.Health) throws {
        home.facts.services[0].addresses = [.init(address: "10.0.0.1", advertisers: ["a", "b"], interfaces: [])]
        home.facts.peers = try NodeStatus(json: NodeStatus.busyJSON).peers.filter { $0.state == session }
        #expect(home.look().apps?.map(\.state) == [state])
    }

    @Test mutating func eachNodeListsWhatRunsOnlyThereByItsName() {
        home.situation.nodes["c"]?.labels = ["node-role.kubernetes.io/control-plane": "true"]
        home.add("kube-system/kube-dns", on: "c")
        home.add("postgres", on: "c")
        for name in ["d", "e", "f", "g", "pihole"] { home.add(name, on: "b", "b", at: "10.0.0.2") }
        home.add("immich", on: "b", "c")
        home.route("immich", host: "photos.lan", ["/": "immich:80"])
        let (status, risks) = (home.look(), Risks.all(in: home.situation, failed: []))
        #expect(
            risks.map(status.losses) == [
                "the ingress controller Traefik, and with it Photos", "D, E, F, G and Pihole; whatever needs home/app",
                "cluster DNS, and every app that looks up a name; whatever needs home/postgres; the only control plane, "
                    + "so that no pod is replaced",
            ])
        #expect(Risks.all(in: home.situation, failed: ["c"]).last?.apps.contains("home/immich") == true)
    }

    @Test mutating func aDatabaseIsNeverToldToRunTwice() {
        home.add("postgres", on: "c")
        let advice = Risks.all(in: home.situation, failed: []).map(\.advice)
        #expect(advice[1] == "An app that keeps its data on this node returns only with it." && advice[2] == advice[1])
    }

    @Test(arguments: [["10.0.0.11"], ["10.0.0.11", "10.0.0.99"]])
    mutating func withoutRolesTheAPIServersEndpointsShowTheControlPlane(servers: [String]) {
        home.situation.nodes["b"]?.internalAddresses = [IPAddress("10.0.0.11")!]
        let endpoints = servers.map { EndpointSlice.Endpoint(nodeName: nil, address: $0) }
        home.situation.routing.slices.update(
            .init(metadata: meta("default/api"), serviceName: "kubernetes", endpoints: endpoints))
        #expect(
            Risks.all(in: home.situation, failed: []).map(\.onlyControlPlane) == [false, servers.count == 1, false])
    }
}
