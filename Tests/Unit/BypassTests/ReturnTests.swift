import KubeWatch
import Liveness
import Model
import Reporting
import TestClock
import Testing
import Wire

@testable import Bypass

/// A node comes back: after a reboot with new pods, or after a flap of its link with the old ones.
@Suite struct ReturnTests {
    static let others = ["10.42.1.5", "10.42.3.5"]
    static let (old, new) = ("10.42.2.5", "10.42.2.6")

    /// pi2 has been off for ten seconds, and its new daemon is heard.
    private static func rebooted(_ change: (inout Rig) -> Void = { _ in }) -> Rig {
        var rig = Rig { rig in
            rig.daemons["pi2"]?.process = 1
            change(&rig)
        }
        rig.cutPower()
        rig.pass(.seconds(10))
        rig.isHostUp = true
        rig.pass(.seconds(2))
        rig.daemons["pi2"]?.process = 2
        rig.setDaemon(.alive)
        rig.pass(.seconds(1))
        return rig
    }

    @Test(arguments: [false, true]) func aDroppedEndpointIsAvoidedUntilKubeProxyHasCaughtUp(isBack: Bool) throws {
        var rig = isBack ? Self.rebooted() : Rig()
        if !isBack { rig.cutPower() }
        rig.pass(.seconds(100))
        rig.ports[0].endpoints.remove(at: 1)
        rig.pass(.seconds(59))
        #expect(rig.living() == Self.others)
        #expect(try rig.status().bypasses == nil)
        rig.pass(.seconds(2))
        #expect(rig.living() == nil && (rig.failure == nil) == isBack)
    }

    @Test func timeWithoutTheAPIServerDoesNotLetKubeProxyCatchUp() {
        var rig = Self.rebooted()
        rig.ports[0].endpoints.remove(at: 1)
        rig.pass(.seconds(1))
        rig.surroundings.isUpToDate = false
        rig.pass(.seconds(600))
        rig.surroundings.isUpToDate = true
        rig.pass(.seconds(129))
        #expect(rig.living() == Self.others)
        rig.pass(.seconds(2))
        #expect(rig.failure == nil)
    }

    @Test func anEntryWithoutAReplyIsDeletedForADroppedEndpoint() {
        var rig = Self.rebooted()
        rig.ports[0].endpoints.remove(at: 1)
        rig.pass(.seconds(1))
        let destination = Destination(transport: .tcp, address: socket("10.43.0.9:80"))
        #expect(rig.plan?.treatment(of: destination, server: ip(Self.old), isEstablished: false) == .delete)
    }

    /// The tunnel's MAC address changes at a boot. A policy's rejection is enough to show that the tunnel works.
    @Test func aNewPodIsUsedOnceThePodNetworkLeadsToItsNode() {
        var rig = Self.rebooted()
        rig.ports[0].endpoints[1].address = socket("\(Self.new):8080")
        rig.pass(.seconds(20))
        #expect(rig.living() == Self.others)
        rig.podResult = .refused
        rig.pass(.seconds(1))
        #expect(rig.living() == ["10.42.1.5", Self.new, "10.42.3.5"])
    }

    /// Also after an outage so long that the old pod was dropped minutes ago.
    @Test(arguments: [old, new]) func theOnlyPodIsUsedBeforeKubeProxyKnowsIt(address: String) {
        var rig = Rig { $0.ports[0].endpoints.removeAll { $0.node != "pi2" } }
        rig.cutPower()
        rig.ports[0].endpoints[0].condition = .notReady
        rig.pass(.seconds(200))
        rig.isHostUp = true
        rig.pass(.seconds(20))
        rig.ports[0].endpoints = [.init(address: socket("\(address):8080"), node: "pi2")]
        rig.pass(.milliseconds(10))
        #expect(rig.living() == [address])
        rig.podResult = .accepted
        rig.pass(.seconds(30))
        #expect(rig.living() == [address])
    }

    @Test(arguments: [Destination.Transport.tcp, .udp]) func aRejectionShowsNoOldPod(transport: Destination.Transport) {
        var rig = Self.rebooted { $0.ports[0].transport = transport }
        rig.podResult = .refused
        rig.pass(.seconds(100))
        #expect(rig.living("10.43.0.9:80", transport) == Self.others)
    }

    @Test func aUDPPortIsUsedAgainWhenItsPodAcceptsTCP() {
        var rig = Self.rebooted { rig in
            var dns = rig.ports[0]
            (dns.portName, dns.transport) = ("dns", .udp)
            dns.endpoints = dns.endpoints.map {
                .init(address: SocketAddress($0.address.address, port: 53), node: $0.node)
            }
            rig.ports.append(dns)
        }
        rig.send(.connected(Rig.pod, .accepted))
        rig.pass(.milliseconds(10))
        #expect(rig.failure == nil)
    }

    @Test func aReusedAddressLeadsToItsNewPodAndOnlyForThatPodsService() {
        var rig = Self.rebooted { $0.ports[0].isIngressBackend = true }
        #expect(rig.living("\(Self.old):8080") == Self.others)
        var other = rig.ports[0]
        (other.name, other.endpoints) = ("wiki", [rig.ports[0].endpoints[1]])
        other.frontends[0].address = socket("10.43.0.10:80")
        rig.ports.append(other)
        rig.podResult = .accepted
        rig.pass(.seconds(1))
        #expect(rig.living("\(Self.old):8080") == nil && rig.living("10.43.0.10:80") == nil)
        #expect(rig.living() == Self.others)
        #expect(rig.plan?.table.dead[Destination(transport: .tcp, address: Rig.pod)]?.isEmpty != false)
    }

    @Test func anIngressControllerThatLagsIsRedirectedUntilSomePodHasTheAddress() {
        var rig = Self.rebooted { $0.ports[0].isIngressBackend = true }
        rig.ports[0].endpoints.remove(at: 1)
        rig.pass(.seconds(20))
        #expect(rig.living("\(Self.old):8080") == Self.others)
        rig.podResult = .accepted
        rig.pass(.seconds(1))
        #expect(rig.living("\(Self.old):8080") == nil && rig.living() == Self.others)
    }

    @Test func aFlapEndsWhenTheSameDaemonIsHeardWhateverTheProbesSay() {
        var rig = Rig { $0.daemons["pi2"]?.process = 1 }
        rig.cutPower()
        rig.pass(.seconds(8))
        rig.isHostUp = true
        rig.setDaemon(.alive)
        rig.pass(.seconds(2))
        #expect(rig.failure == nil && rig.living() == nil)
    }

    /// The daemon is heard by IPv4, while a kernel may still be giving up on its IPv6 neighbour.
    @Test func justAfterAFlapAPodIsUsedOnlyOnceItAccepts() {
        var rig = Rig { $0.daemons["pi2"]?.process = 1 }
        rig.cutPower()
        rig.pass(.seconds(8))
        rig.isHostUp = true
        rig.setDaemon(.alive)
        rig.pass(.milliseconds(400))
        #expect(rig.failure?.cause == .recovering && rig.living() == Self.others)
        rig.podResult = .accepted
        rig.pass(.milliseconds(900))
        #expect(rig.failure == nil && rig.living() == nil)
    }

    @Test func aFlapAfterARebootDoesNotHideIt() {
        var rig = Self.rebooted()
        rig.cutPower()
        rig.isHostUp = true
        rig.setDaemon(.alive)
        rig.pass(.seconds(2))
        #expect(rig.living() == Self.others)
    }

    @Test func aFlapSoonAfterARebootKeepsTheNewPodAndStillAvoidsTheOldOne() {
        var rig = Self.rebooted()
        rig.ports[0].endpoints[1].address = socket("\(Self.new):8080")
        rig.podResult = .refused
        rig.pass(.seconds(2))
        rig.cutPower()
        rig.isHostUp = true
        rig.setDaemon(.alive)
        rig.pass(.seconds(2))
        #expect(rig.living() == ["10.42.1.5", Self.new, "10.42.3.5"])
    }

    @Test func aTerminatingPodDoesNotComeBeforeAReadyOneThatIgnoresProbes() {
        var rig = Self.rebooted { $0.ports[0].endpoints.removeLast() }
        rig.ports[0].endpoints[0].condition = .draining
        rig.pass(.seconds(1))
        #expect(rig.living() == nil)
    }

    @Test func aNodeThatHasBootedAvoidsItsOwnDeadPodsAndComesLast() {
        var rig = Rig(mayHaveBooted: true) { ($0.ownPodResult, $0.surroundings.hasKubeProxyRules) = (.failed, false) }
        rig.pass(.seconds(1))
        #expect(rig.directives.contains(.justBooted(true)) && rig.living() == nil && rig.lines.isEmpty)
        rig.surroundings.hasKubeProxyRules = true
        rig.pass(.milliseconds(10))
        #expect(rig.living() == ["10.42.2.5", "10.42.3.5"])
        rig.ports[0].endpoints[0].address = socket("10.42.1.6:8080")
        rig.pass(.seconds(59))
        #expect(
            rig.living() == ["10.42.1.6", "10.42.2.5", "10.42.3.5"] && !rig.directives.contains(.justBooted(false)))
        rig.pass(.seconds(2))
        #expect(rig.living() == nil && rig.directives.contains(.justBooted(false)))
    }

    /// A port on which a living pod does not listen is no sign of a boot.
    @Test(arguments: [ConnectOutcome.accepted, .refused], [ServicePort.Endpoint.Condition.ready, .notReady])
    func aDaemonThatStartsBesideLivingPodsChangesNothing(
        result: ConnectOutcome, condition: ServicePort.Endpoint.Condition
    ) {
        var rig = Rig(mayHaveBooted: true) {
            ($0.ownPodResult, $0.ports[0].endpoints[0].condition) = (result, condition)
        }
        rig.pass(.seconds(1))
        #expect(rig.instance.failures.isEmpty && rig.lines.isEmpty && !rig.directives.contains(.justBooted(true)))
    }

    @Test func theOnlyAPIServerHasItsOwnReason() throws {
        var rig = Rig { rig in
            rig.ports[0].endpoints.removeAll { $0.node != "pi2" }
            rig.ports.insert(rig.ports[0], at: 0)
            rig.ports[0].name = "kubernetes"
        }
        rig.cutPower()
        #expect(
            try rig.status().bypasses?.map(\.reason) == [
                "the only API server is there, and returns with that node",
                "its only pods are there",
            ])
    }
}
