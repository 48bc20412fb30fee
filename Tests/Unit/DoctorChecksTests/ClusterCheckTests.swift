import Foundation
import TestStatus
import Testing

@testable import ClusterSetup
@testable import Config
@testable import DoctorChecks
@testable import Reporting

/// From what was seen to what is said: the cluster, the group, radios and clocks.
@Suite struct ClusterCheckTests {
    @Test func everyWayToTheServerSaysWhatToDo() {
        let bad: [(ClusterCheck.Way, Finding.Level)] = [
            (.noKubeconfig(path: "/k"), .warning), (.unusable(problem: "/k: error: no"), .warning),
            (.unreachable(server: "https://a", reason: "refused"), .warning),
            (.unauthorized(server: "https://a", problem: "Unauthorized"), .error),
            (.refused(server: "https://a", problem: "HTTP status 418"), .warning),
        ]
        for (way, level) in bad {
            #expect(ClusterCheck.findings(way, certificateSecondsLeft: nil).map(\.level) == [level])
        }
        #expect(
            ClusterCheck.findings(.reached(server: "https://a"), certificateSecondsLeft: nil).map(\.level) == [.fine])
    }

    /// The words are libcurl's and OpenSSL's.
    @Test(arguments: [
        ("SSL certificate problem: unable to get local issuer certificate", "run lbd enroll again"),
        ("SSL certificate problem: self-signed certificate in certificate chain", "run lbd enroll again"),
        ("SSL certificate problem: certificate is not yet valid", "clock is behind"),
        ("Could not resolve host: raspberrypi.local", "in the kubeconfig to the server's IP address"),
        (
            "Failed to connect to 127.0.0.1 port 6443: Couldn't connect to server",
            "is listening on this host"
        ),
        ("Failed to connect to 127.0.0.1 port 6444 after 0 ms: Couldn't connect to server", "k3s waits for its server"),
        ("Failed to connect to 192.168.2.11 port 6443: Couldn't connect to server", "Check that it is running"),
    ]) func whatHelpsAgainstAFailureIsSaid(reason: String, advice: String) {
        let way = ClusterCheck.Way.unreachable(server: "https://a", reason: reason)
        let findings = ClusterCheck.findings(way, certificateSecondsLeft: nil)
        #expect(findings.first?.advice?.contains(advice) == true)
    }

    @Test func certificatesAreToldOfBeforeTheyEnd() {
        func last(_ seconds: Int) -> Finding? {
            ClusterCheck.findings(.reached(server: "https://a"), certificateSecondsLeft: seconds).last
        }
        #expect(last(31 * 86_400)?.level == .fine)
        #expect(last(5 * 86_400)?.what == "the client certificate in the kubeconfig expires in 5 d")
        #expect(last(-7_300)?.what == "the client certificate in the kubeconfig expired 2 h ago")
        #expect(last(-7_300)?.level == .error)
    }

    private func permission(_ verb: String, _ resource: String = "leases") -> Permission {
        Permission(verb: verb, group: "", resource: resource, subresource: nil, namespace: "lbd-system", name: nil)
    }

    @Test func aMissingVerbIsNamed() {
        let findings = PermissionCheck.findings(
            [
                .init(permission: permission("list"), isAllowed: true),
                .init(permission: permission("patch"), isAllowed: false),
            ], reason: nil)
        #expect(findings.map(\.level) == [.fine, .error])
        #expect(findings[1].what == "lbd may not patch leases in the namespace lbd-system")
        #expect(findings[1].advice?.contains("kubectl apply") == true)
    }

    @Test func whatWasNotAskedIsSaid() {
        #expect(PermissionCheck.findings([], reason: "no answer").map(\.level) == [.unknown])
        let all = PermissionCheck.findings([.init(permission: permission("list"), isAllowed: true)], reason: nil)
        #expect(all == [.fine(.permissions, "lbd has all 1 of the permissions that it needs")])
    }

    /// The list comes from the manifest that the program carries.
    @Test func thePermissionsAreThoseOfTheManifest() throws {
        var configuration = Configuration(hostname: "pi")
        let all = try Manifest.permissions(for: configuration).map(\.description)
        #expect(
            all == [
                "list services", "watch services", "list nodes", "watch nodes", "list endpointslices",
                "watch endpointslices", "patch services/status", "create events",
                "list leases in the namespace lbd-system", "watch leases in the namespace lbd-system",
                "create leases in the namespace lbd-system", "patch leases in the namespace lbd-system",
                "delete leases in the namespace lbd-system",
                "list configmaps \"config\" in the namespace metallb-system",
                "watch configmaps \"config\" in the namespace metallb-system",
                "list secrets \"memberlist\" in the namespace metallb-system",
                "watch secrets \"memberlist\" in the namespace metallb-system",
                "create secrets in the namespace metallb-system", "list pods in the namespace metallb-system",
                "watch pods in the namespace metallb-system",
            ])
        let more = try Manifest.permissions(for: configuration, hasMetalLBResources: true).map(\.description)
        #expect(
            more.contains("list ipaddresspools in the namespace metallb-system") && more.contains("list namespaces"))
        configuration.allocate = .always
        configuration.gossip.isEncrypted = false
        configuration.kubernetes.namespace = "lb"
        configuration.kubernetes.configMap = "pools"
        configuration.kubernetes.leaseNamespace = "leases"
        let few = try Manifest.permissions(for: configuration)
        #expect(!few.contains { ["pods", "secrets"].contains($0.resource) })
        #expect(few.map(\.description).contains("watch configmaps \"pools\" in the namespace lb"))
        #expect(few.map(\.description).contains("patch leases in the namespace leases"))
    }

    @Test func aReviewAsksForOneVerb() throws {
        let permission = Permission(
            verb: "patch", group: "", resource: "services", subresource: "status", namespace: nil, name: nil)
        let text = String(decoding: permission.review.body?.bytes ?? [], as: UTF8.self)
        for part in [
            #""kind":"SelfSubjectAccessReview""#, #""verb":"patch""#, #""group":"""#, #""subresource":"status""#,
        ] { #expect(text.contains(part)) }
        #expect(!text.contains("namespace") && !text.contains("\"name\""))
        #expect(Permission.isAllowed(Array(#"{"status":{"allowed":true,"reason":"x"}}"#.utf8)) == true)
        #expect(Permission.isAllowed(Array(#"{"status":{"allowed":false}}"#.utf8)) == false)
        #expect(Permission.isAllowed(Array("hello".utf8)) == nil)
    }

    @Test func serviceLBIsFoundByItsSettingsAndByWhatItWrites() {
        func findings(_ role: K3s.Role, _ services: [String]?) -> [Finding.Level] {
            ServiceLBCheck.findings(.init(role: role, nodeServices: services)).map(\.level)
        }
        #expect(findings(.none, nil) == [.fine])
        #expect(findings(.server(.disabled(in: "config.yaml")), []) == [.fine])
        #expect(findings(.server(.enabled(configuration: "config.yaml")), []) == [.hint])
        #expect(findings(.agent, []) == [.fine])
        #expect(findings(.agent, nil) == [.unknown])
        #expect(findings(.none, ["default/web"]) == [.error])
        #expect(findings(.server(.disabled(in: "config.yaml")), ["default/web"]) == [.error])
    }

    // MARK: The group

    private func peer(_ gossip: String?, _ isAlive: Bool?, _ outcome: GossipCheck.Outcome) -> [Finding] {
        GossipCheck.findings(
            [
                .init(
                    name: "blackberry", address: "192.168.2.12:7946", isAlive: isAlive, gossip: gossip, outcome: outcome
                )
            ],
            port: 7946, from: .gossiping, hasCluster: true)
    }

    @Test func whoIsHeardAndReachedIsFine() {
        #expect(peer("alive", true, .connected).map(\.level) == [.fine])
        // A speaker of MetalLB's.
        #expect(peer("alive", nil, .connected).map(\.level) == [.fine, .hint])
    }

    @Test func whoIsNotIsTold() {
        let blocked = peer("alive", true, .silent(reason: "no answer"))
        #expect(blocked.map(\.level) == [.warning] && blocked[0].advice?.contains("port 7946") == true)
        #expect(peer("alive", true, .refused).map(\.level) == [.warning])
        #expect(peer("dead", true, .connected).map(\.level) == [.error])
        #expect(peer(nil, true, .silent(reason: "no answer")).map(\.level) == [.error])
        #expect(peer("dead", false, .refused).map(\.level) == [.hint])
    }

    @Test func withoutADaemonOnlyTheNamedAreTried() {
        let named = GossipCheck.Peer(
            name: "10.0.0.2:7946", address: "10.0.0.2:7946", isAlive: nil, gossip: nil, outcome: .refused)
        #expect(
            GossipCheck.findings([named], port: 7946, from: .absent, hasCluster: true).map(\.level) == [
                .warning, .unknown,
            ])
        #expect(GossipCheck.findings([], port: 7946, from: .absent, hasCluster: true).map(\.level) == [.unknown])
        #expect(GossipCheck.findings([], port: 7946, from: .gossiping, hasCluster: true).map(\.level) == [.fine])
        #expect(GossipCheck.findings([], port: 7946, from: .gossiping, hasCluster: false).map(\.level) == [.unknown])
    }

    /// Beside a speaker of MetalLB, which has the port, no firewall is blamed.
    @Test func aNodeThatDoesNotGossipHasOneCause() {
        let peer = GossipCheck.Peer(
            name: "blackberry", address: "192.168.2.12:7946", isAlive: true, gossip: nil, outcome: .connected)
        for hasSpeaker in [false, true] {
            let findings = GossipCheck.findings(
                [peer], port: 7946, from: .silent(hasSpeaker: hasSpeaker), hasCluster: true)
            #expect(findings.map(\.level) == [.hint])
            #expect(findings[0].advice?.contains("MetalLB speaker") == hasSpeaker)
        }
    }

    @Test func anotherClustersGossipIsNoMistake() {
        let findings = GossipCheck.findings(
            [], port: 7946, from: .gossiping, hasCluster: true, strangers: ["192.168.2.50"])
        #expect(findings.map(\.level) == [.fine, .fine] && findings[0].what.hasPrefix("192.168.2.50 gossips"))
    }

    @Test func whoDoesNotHearMulticastIsNamed() {
        let findings = GossipCheck.findings(
            [], port: 7946, from: .gossiping, hasCluster: true, unreached: ["blackberry", "raspberry"])
        #expect(findings.map(\.level) == [.hint, .fine])
        #expect(findings[0].what.hasPrefix("this node's multicast does not reach blackberry, raspberry: "))
    }

    /// A session that is up shows nothing of what the router does with the routes.
    @Test(
        arguments: [
            ("Established", 2, [Finding.Level.unknown]), ("Established", 0, [.fine]), ("Active", 0, []),
        ] as [(String, Int, [Finding.Level])])
    func aRouterDoesNotSayWhatItUses(state: String, announced: Int, levels: [Finding.Level]) {
        let peer = NodeStatus.Peer(
            address: "192.168.2.1", port: 179, asn: 64_513, state: state, seconds: 9, announced: announced, wanted: 2,
            received: 0, capabilities: [])
        #expect(BGPCheck.findings([peer]).map(\.level) == levels)
    }

    // MARK: The node

    @Test func clocksAreCompared() {
        func levels(_ isSynchronized: Bool?, _ difference: Int?) -> [Finding.Level] {
            ClockCheck.findings(isSynchronized: isSynchronized, differenceSeconds: difference).map(\.level)
        }
        #expect(levels(true, 60) == [.fine, .fine])
        #expect(levels(false, -60) == [.hint, .fine])
        #expect(levels(nil, nil) == [.unknown, .unknown])
        #expect(levels(true, -61) == [.fine, .warning])
        let ahead = ClockCheck.findings(isSynchronized: true, differenceSeconds: 7_300)
        #expect(ahead[1].what.hasPrefix("the clock is 2 h ahead of the API server's"))
    }

    @Test func radiosAreExplained() {
        func levels(_ savesPower: Bool?) -> [Finding.Level] {
            WirelessCheck.findings([.init(name: "wlan0", addressCount: 2, savesPower: savesPower)]).map(\.level)
        }
        #expect(
            levels(true) == [.fine, .hint] && levels(false) == [.fine, .fine] && levels(nil) == [.fine, .unknown])
        #expect(WirelessCheck.findings([]).isEmpty)
    }

    @Test func theDaemonSaysWhatIsWrong() throws {
        let json = #"""
            {"node":"pi","version":"0","leader":"pi","problems":["no pools"],"services":[],"pools":[],"members":[],
            "gossip":[],"peers":[]}
            """#
        var status = try NodeStatus(json: json)
        let findings = DaemonCheck.findings(.status(status))
        #expect(findings.map(\.level) == [.fine, .hint, .warning] && findings[2].what == "no pools")
        var warned = status
        warned.trafficWarnings = ["no reply"]
        let last = DaemonCheck.findings(.status(warned)).last
        #expect(last?.topic == .services && last?.level == .warning && last?.what == "no reply")
        status.leader = nil
        #expect(DaemonCheck.findings(.status(status)).map(\.level) == [.fine, .hint, .hint, .warning])
        #expect(DaemonCheck.findings(.absent(socket: "x")).map(\.level) == [.warning])
        #expect(DaemonCheck.findings(.silent(reason: "x")).map(\.level) == [.unknown])
    }
}
