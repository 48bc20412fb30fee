import KubeWatch
import NetLink
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Membership

/// What features see of the Balancer. The simulation checks that no change goes unreported.
@Suite struct ClusterViewTests {
    @Test func aDeathIsReportedWithTheEventThatStartsTheFailover() {
        var rig = Rig.leader()
        rig.renew("pi2")
        rig.send(Group.member("pi2"))
        #expect(rig.node.view.liveNodes == ["pi1", "pi2"])
        var (changes, rng) = (Set<ViewPart>(), PRNG(seed: 1))
        let silence = Event.heartbeat(.silent("pi2", for: .milliseconds(214)))
        _ = rig.node.handle(silence, at: rig.now, using: &rng, changes: &changes)
        #expect(changes == [.liveNodes, .hosts])
        #expect(rig.node.view.liveNodes == ["pi1"])
    }

    @Test func theViewShowsEachDaemonsState() {
        var rig = Rig.leader()
        func daemon() -> HostState.Daemon? { rig.node.view.hosts["pi2"]?.daemon }
        #expect(daemon() == .absent)
        rig.renew("pi2")
        rig.send(Group.member("pi2"))
        #expect(daemon() == .alive)
        rig.send(.heartbeat(.lost("pi2")))
        #expect(daemon() == .suspected)
        #expect(
            rig.node.view.liveNodes.contains("pi2"), "only the gossip decides about a node without addresses")
        rig.send(.heartbeat(.heard("pi2")))
        #expect(daemon() == .alive)
        rig.send(Group.member("pi2", .left))
        #expect(daemon() == .left)
        rig.send(Group.member("pi2", instance: 8, attributes: "192.168.1.12/24,wireless"))
        rig.send(.heartbeat(.lost("pi2")))
        #expect(daemon() == .suspected)
    }

    /// The new daemon's heartbeats may arrive before the gossip reports it.
    @Test func aNewDaemonIsNotMistakenForTheOldOne() {
        var rig = Rig.leader()
        rig.send(Group.member("pi2"))
        #expect(rig.node.view.hosts["pi2"]?.process == 7)
        for report in [.lost("pi2"), .replaced("pi2"), .heard("pi2")].map(Balancer.Event.heartbeat) { rig.send(report) }
        #expect(rig.node.view.hosts["pi2"] == HostState(.alive, .reachable, process: nil))
        rig.send(Group.member("pi2", instance: 8, incarnation: 2))
        #expect(rig.node.view.hosts["pi2"]?.process == 8)
    }

    @Test func aNodeWithoutAddressesSendsHeartbeatsInASmallGroup() {
        var gossip = MemberTable(nodeName: "pi1")
        var turn = Turn(at: .zero, using: PRNG(seed: 1))
        for number in 2...11 {
            if case .gossip(let report) = Group.member("pi\(number)") { gossip.handleGossipReport(report, in: &turn) }
            gossip.setIdleHeartbeats(enabled: true, in: &turn)
            #expect(gossip.sendsIdleHeartbeats == (number <= 10))
        }
    }

    @Test func aShutdownIsRememberedUntilTheNextDaemon() {
        var rig = Rig.leader()
        rig.send(Group.member("pi2", .left, isParticipating: false, attributes: "192.168.1.12/24,shutdown"))
        rig.send(.gossip(.forgotten("pi2")))
        #expect(rig.node.view.hosts["pi2"]?.daemon == .shuttingDown)
        rig.send(Group.member("pi2", instance: 8))
        #expect(rig.node.view.hosts["pi2"]?.daemon == .alive)
    }

    @Test func anIdleClusterReportsNoChange() {
        var rig = Rig.leader(services: [.named("web")])
        rig.pass(.seconds(10))
        rig.changes = []
        rig.pass(.seconds(300))
        #expect(rig.changes.isEmpty)
    }

    @Test func theViewListsTheServedServicesWithTheirAddresses() {
        var foreign = Service.named("foreign")
        foreign.loadBalancerClass = "example.com/other"
        foreign.ingress = [.ip("10.9.9.9")]
        let view = Rig.leader(services: [.named("web"), foreign]).node.view
        #expect(view.isLeader && view.phase == .current)
        #expect(view.services.map { "\($0.metadata.key.name) \($0.ingressAddresses)" } == ["web [192.168.1.240]"])
    }

    @Test func theViewListsTheNetworksAndGateways() throws {
        var rig = Rig.leader()
        rig.gateways = [Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)]
        rig.changes = []
        rig.pass(.seconds(61))
        let (view, gateway) = (rig.node.view, try #require(IPAddress("192.168.1.1")))
        #expect(rig.changes == [.networks] && view.gateways == [2: [gateway]])
        #expect(view.networks.map(\.description) == ["192.168.1.11/24"] && view.interface(near: gateway) == 2)
    }

    @Test func aRefusalDiffersFromAnUnreachableServer() {
        var rig = Rig.leader()
        rig.send(.change(.interrupted(.endpointSlice, reason: "Connection refused")))
        #expect(!rig.node.view.isUpToDate && !rig.node.view.isRefused)
        rig.changes = []
        let reason = "it does not accept the credentials in the kubeconfig (401 Unauthorized)"
        rig.send(.change(.interrupted(.endpointSlice, reason: reason)))
        #expect(rig.changes.contains(.phase) && rig.node.view.isRefused)
        rig.send(.change(.synced(.endpointSlice)))
        #expect(rig.node.view.isUpToDate && !rig.node.view.isRefused)
    }

    @Test func routesAreUnknownUntilTheServerAnswers() {
        var rig = Rig.leader()
        for kind in Kind.routes.dropFirst() { rig.send(.change(.synced(kind))) }
        #expect(rig.node.view.routes == nil)
        rig.changes = []
        rig.send(.change(.forbidden(.ingress, message: "no")))
        let view = rig.node.view
        #expect(rig.changes == [.routes] && view.routes == WebRoutes() && view.forbiddenRoutes == [.ingress])
        #expect(rig.node.problems.isEmpty, "lbd can do without them")
    }

    @Test func onlyTheLeasesOfFeaturesAreShownAndReported() {
        var rig = Rig.leader()
        let keys = ["lbd-new", "lbd-controller", "lbd-bindings", Lease.nodePrefix + "pi2", "kube-scheduler"].map {
            ObjectKey(namespace: "lbd-system", name: $0)
        }
        for key in keys + [ObjectKey(namespace: "default", name: "lbd-other")] {
            rig.send(.change(.upserted(.lease(Lease(metadata: ObjectMeta(key: key), durationSeconds: 1)))))
        }
        #expect(Array(rig.node.view.leases.keys) == ["lbd-new"])
        #expect(keys.filter { rig.changes.contains(.lease($0.name)) } == [keys[0]])
        rig.send(.change(.deleted(.lease, keys[0])))
        #expect(rig.node.view.leases.isEmpty)
    }
}
