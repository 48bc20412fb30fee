import KubeWatch
import Testing
import Wire

@testable import Balancer

@Suite struct OutageTests {
    /// The leader pi1 with the Service "web", which has endpoints on `nodes`. lbd runs on no other node.
    private func rig(on nodes: [String?], isLocal: Bool = false, pools: Pools = Rig.pool) -> Rig {
        var rig = Rig.leader(pools: pools)
        var service = Service.named("web")
        service.isTrafficLocal = isLocal
        service.selector = ["app": "web"]
        rig.put(service)
        rig.putEndpoints("web", on: nodes)
        return rig
    }

    private func outage(_ name: String = "web", in rig: Rig) -> Overview.Outage? {
        rig.node.overview(at: rig.now).services.first { $0.name == name }?.outage
    }

    private func warnings(_ rig: Rig) -> [String] {
        rig.events.filter { $0.reason == "NotAnnounced" && $0.level == .warning }.map(\.message)
    }

    /// Lets `seconds` pass while pi2 is alive and leads.
    private func runAsFollower(_ rig: inout Rig, seconds: Int = 0) {
        for second in 0...seconds {
            if second > 0 { rig.pass(.seconds(1)) }
            rig.renew("pi2")
            rig.putLease("lbd-controller") { $0.holderIdentity = "pi2_b" }
        }
    }

    @Test func aHealthyServiceHasNoOutageAndNoWarning() {
        var rig = rig(on: ["pi3"])
        rig.pass(.seconds(90))
        #expect(outage(in: rig) == nil && warnings(rig) == [])
    }

    @Test func aServiceWithoutEndpointsGetsOneWarningPerOutage() {
        var rig = rig(on: [])
        #expect(outage(in: rig)?.kind == "no-endpoints" && outage(in: rig)?.state == "down")
        rig.pass(.seconds(29))
        #expect(warnings(rig) == [])
        rig.pass(.seconds(300))
        #expect(
            warnings(rig) == [
                "192.168.1.240 is unreachable: it has no ready endpoint. Check that its pods exist and are ready: "
                    + "kubectl -n default get pods -l app=web"
            ])
        rig.putEndpoints("web", on: ["pi1"])
        rig.putEndpoints("web", on: [])
        rig.pass(.seconds(31))
        #expect(warnings(rig).count == 2)
    }

    @Test func podsThatStartInTimeCauseNoWarning() {
        var rig = rig(on: [])
        rig.pass(.seconds(25))
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(60))
        #expect(warnings(rig) == [])
    }

    @Test func onlyTheLeaderWarnsAndItsSuccessorDoesNotRepeatIt() {
        var rig = rig(on: [])
        runAsFollower(&rig, seconds: 35)
        #expect(!rig.isLeader && outage(in: rig)?.kind == "no-endpoints")
        rig.pass(.seconds(120))
        #expect(rig.isLeader && warnings(rig) == [])
    }

    @Test func manyWarningsAreSpreadOverTime() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.250"))
        for number in 1...120 { rig.put(.named("s\(number)")) }
        rig.pass(.milliseconds(30_500))
        #expect(warnings(rig).count <= 50)
        rig.pass(.seconds(30))
        #expect(warnings(rig).count == 120)
    }

    @Test func aLocalServiceOnANodeWithoutLbdNamesTheNode() {
        let outage = outage(in: rig(on: ["pi3"], isLocal: true))
        #expect(outage?.cause.hasSuffix("lbd is not running where its endpoints are: node \"pi3\"") == true)
        #expect(outage?.command?.contains(#""externalTrafficPolicy":"Cluster""#) == true)
    }

    @Test func anOwnerThatCannotForwardIsASuspectedOutage() {
        var rig = rig(on: ["pi1"])
        rig.send(.feature(.diagnosis(Diagnosis(.noRules, "the rules are gone"))))
        #expect(outage(in: rig)?.state == "suspected" && outage(in: rig)?.cause.hasSuffix("rules are missing") == true)
        rig.send(.feature(.diagnosis(Diagnosis(.noRoute, "its own pods work"))))
        #expect(outage(in: rig) == nil)
    }

    @Test func theExclusionLabelComesWithTheCommandThatRemovesIt() {
        var rig = rig(on: ["pi1"], isLocal: true)
        rig.renew("pi2")
        rig.send(.change(.upserted(.node(Node(metadata: rig.meta("", "pi1"), isExcluded: true)))))
        let command = "kubectl label node pi1 node.kubernetes.io/exclude-from-external-load-balancers-"
        #expect(outage(in: rig)?.command == command)
        rig.pass(.seconds(31))
        #expect(warnings(rig).map { $0.hasSuffix(command) } == [true])
    }

    @Test func aPoolWithoutAdvertisementIsNamed() {
        var pools = Rig.pool
        pools.pools[0].l2Advertisements = []
        #expect(outage(in: rig(on: ["pi1"], pools: pools))?.cause.hasSuffix("selects its pool \"home\"") == true)
    }

    @Test func aServiceWithoutEndpointsIsDownAlthoughItsSharedAddressIsAnnounced() {
        var rig = Rig.leader()
        let sharing = ["metallb.io/allow-shared-ip": "k"]
        rig.put(.named("a", port: 80, annotations: sharing))
        rig.put(.named("b", port: 81, annotations: sharing))
        rig.putEndpoints("a", on: ["pi1"])
        rig.pass(.seconds(31))
        #expect(rig.address(of: "a") == rig.address(of: "b"))
        #expect(outage("a", in: rig) == nil && outage("b", in: rig)?.kind == "no-endpoints")
        #expect(warnings(rig).count == 1)
    }

    @Test func aServiceThatKeepsItsOldAddressIsReachable() {
        var rig = rig(on: ["pi1"])
        rig.change("web") { $0.loadBalancerIP = "10.0.0.1" }
        #expect(outage(in: rig) == nil)
        rig.put(.named("new", address: "10.0.0.1"))
        #expect(outage("new", in: rig)?.kind == "no-address" && outage("new", in: rig)?.state == "down")
    }

    @Test(arguments: [true, false]) func aFollowerGivesANewServiceTime(isLeased: Bool) {
        var rig = Rig.leader(pools: isLeased ? Pools(pools: [Pool(name: "lan", ranges: [], isLeased: true)]) : Rig.pool)
        runAsFollower(&rig)
        rig.put(.named("web"))
        #expect(outage(in: rig)?.state == "pending")
        runAsFollower(&rig, seconds: 21)
        #expect(outage(in: rig)?.state == "down" && outage(in: rig)?.kind == (isLeased ? "no-lease" : "no-address"))
    }

    @Test(arguments: [true, false]) func aFollowerNamesServiceLB(isLeased: Bool) {
        var rig = Rig.leader(pools: isLeased ? Pools(pools: [Pool(name: "lan", ranges: [], isLeased: true)]) : Rig.pool)
        runAsFollower(&rig)
        rig.put(.named("web", ingress: ["192.168.1.11", "192.168.1.12"]))
        runAsFollower(&rig, seconds: 21)
        #expect(outage(in: rig)?.kind == "foreign-status" && outage(in: rig)?.cause.contains("ServiceLB") == true)
        #expect(rig.node.overview(at: rig.now).services.first?.problem?.contains("DHCP") == false)
    }

    @Test func anotherClassIsAnOutageOnlyWithoutAnAddress() {
        var rig = Rig.leader()
        var service = Service.named("other")
        service.loadBalancerClass = "example.com/lb"
        rig.put(service)
        #expect(rig.node.overview(at: rig.now).others.map(\.outage?.kind) == ["other-class"])
        rig.change("other") { $0.ingress = [.hostname("lb.example.com")] }
        #expect(rig.node.overview(at: rig.now).others.map(\.outage) == [nil])
    }

    @Test func withoutTheAPIServerTheViewIsNotCurrentAndNoWarningIsQueued() {
        var rig = rig(on: [])
        #expect(rig.node.overview(at: rig.now).isCurrent)
        rig.send(.change(.interrupted(.endpointSlice, reason: "refused")))
        rig.pass(.seconds(40))
        #expect(!rig.node.overview(at: rig.now).isCurrent && warnings(rig) == [])
        rig.send(.change(.synced(.endpointSlice)))
        rig.pass(.seconds(31))
        #expect(warnings(rig).count == 1)
    }

    @Test func aNodeThatAnnouncesNothingIsOnStandby() {
        var rig = rig(on: ["pi2"], isLocal: true)
        #expect(rig.status?.hasPrefix("announcing 0 of 1 service; ") == true)
        rig.renew("pi2")
        #expect(rig.status?.hasPrefix("standby for 1 service announced by another node; ") == true)
        rig.put(.named("idle"))
        #expect(rig.status?.hasPrefix("standby for 1 of 2 services announced by another node; ") == true)
    }
}
