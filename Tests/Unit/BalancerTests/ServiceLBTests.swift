import KubeWatch
import TestTier
import Testing
import Wire

@testable import Balancer

/// lbd beside k3s's ServiceLB.
@Suite struct ServiceLBTests {
    private static let node = "192.168.1.11"

    private static func classed(_ name: String, _ chosen: String = "lbd.io/lbd") -> Service {
        var service = Service.named(name)
        service.loadBalancerClass = chosen
        return service
    }

    private func start(_ role: Node.K3sRole, on name: String = "pi1", isUnreachable: Bool = false, in rig: inout Rig) {
        var node = Node(metadata: rig.meta("", name), isUnreachable: isUnreachable)
        node.k3sRole = role
        rig.send(.change(.upserted(.node(node))))
        rig.pass(.seconds(1))
    }

    private func trial(_ settings: Settings = Settings(nodeName: "pi1", installationID: "a")) -> Rig {
        var rig = Rig.leader(settings)
        start(.serverWithServiceLB, in: &rig)
        rig.put(.named("traefik", ingress: [Self.node]))
        rig.put(.named("new"))
        rig.put(Self.classed("web"))
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(40))
        return rig
    }

    @Test func onlyItsOwnClassIsServedUntilServiceLBIsDisabled() {
        var rig = trial()
        #expect(["traefik", "new", "web"].map { rig.address(of: $0) } == [Self.node, nil, "192.168.1.240"])
        #expect(rig.events.map(\.reason).filter { $0 != "nodeAssigned" } == ["IPAllocated"])
        #expect(rig.status?.hasPrefix("announcing 1 of 1 service") == true)
        start(.serverWithoutServiceLB, in: &rig)
        #expect(
            ["web", "traefik", "new"].map { rig.address(of: $0) } == [
                "192.168.1.240", "192.168.1.241", "192.168.1.242",
            ])
        rig.put(Self.classed("later"))
        #expect(rig.address(of: "later") == "192.168.1.243")
    }

    @Test func aConfiguredClassIsTheOnlyOne() {
        var rig = trial(Settings(nodeName: "pi1", installationID: "a", loadBalancerClass: "example.org/lbd"))
        rig.put(Self.classed("chosen", "example.org/lbd"))
        start(.serverWithoutServiceLB, in: &rig)
        #expect(["new", "web", "chosen"].map { rig.address(of: $0) } == [nil, nil, "192.168.1.240"])
    }

    @Test func anAddressStaysUntilServiceLBReallyReplacesIt() {
        var rig = Rig.leader(services: [.named("a")])
        rig.putEndpoints("a", on: ["pi1"])
        rig.pass(.seconds(5))
        #expect(!rig.claims.isEmpty)
        start(.serverWithServiceLB, in: &rig)
        rig.pass(.seconds(60))
        #expect(rig.address(of: "a") == "192.168.1.240" && rig.releases.isEmpty)
        // Its pods are not ready yet.
        rig.change("a") { $0.ingress = [] }
        #expect(rig.address(of: "a") == "192.168.1.240" && rig.releases.isEmpty)
        rig.change("a") { $0.ingress = [.ip(Self.node)] }
        rig.pass(.seconds(60))
        #expect(rig.address(of: "a") == Self.node)
        // lbd's annotation is still there.
        rig.change("a") { $0.ingress = [] }
        rig.pass(.seconds(60))
        #expect(rig.address(of: "a") == nil && !rig.events.contains { $0.reason == "ForeignStatus" })
    }

    @Test func aDeadServerWithOldOptionsDoesNotCount() {
        var rig = trial()
        start(.serverWithServiceLB, on: "pi2", in: &rig)
        start(.serverWithoutServiceLB, in: &rig)
        #expect(rig.address(of: "new") == nil)
        start(.serverWithServiceLB, on: "pi2", isUnreachable: true, in: &rig)
        #expect(rig.address(of: "new") != nil)
    }

    @Test func aClearedStatusIsRestoredWhileTheAddressStaysAnnounced() {
        var rig = trial()
        #expect(!rig.claims.isEmpty)
        rig.clear()
        for _ in 0..<20 {
            rig.change("web") { $0.ingress = [] }
            #expect(rig.address(of: "web") == "192.168.1.240")
            rig.pass(.milliseconds(300))
        }
        #expect(rig.releases.isEmpty && rig.events.isEmpty)
        #expect(rig.writes { if case .serviceStatus = $0 { true } else { false } }.count == 20)
    }

    @Test(arguments: ["192.168.1.241", "typo"]) func aServiceThatWaitsForAnotherAddressKeepsItsOwn(wanted: String) {
        var rig = trial()
        rig.put(Self.classed("other"))
        rig.change("web") { $0.loadBalancerIP = wanted }
        rig.change("web") { $0.ingress = [] }
        rig.pass(.seconds(10))
        #expect(rig.address(of: "web") == "192.168.1.240" && rig.releases.isEmpty)
    }

    @Test(.slow) func aStatusThatIsClearedAfterEachWriteCausesNoWriteLoop() {
        var rig = trial()
        var count = 0
        for _ in 0..<6_000 {
            if rig.address(of: "web") != nil {
                rig.change("web") { $0.ingress = [] }
                count += 1
            }
            rig.pass(.milliseconds(100))
        }
        #expect(count < 600)
        #expect(rig.events.contains { $0.reason == "ForeignStatus" })
    }

    @Test func twoServicesOfItsClassSwapAddresses() {
        var rig = trial()
        rig.put(Self.classed("other"))
        rig.change("web") { $0.loadBalancerIP = "192.168.1.241" }
        rig.change("other") { $0.loadBalancerIP = "192.168.1.240" }
        rig.pass(.seconds(10))
        #expect(["web", "other"].map { rig.address(of: $0) } == ["192.168.1.241", "192.168.1.240"])
    }
}
