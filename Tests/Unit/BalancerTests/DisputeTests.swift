import KubeWatch
import TestTier
import Testing
import Wire

@testable import Balancer

/// Another controller, such as k3s's ServiceLB, writes the status of Services for a while.
@Suite struct DisputeTests {
    private static let names = ["a", "b", "c"]
    private static let nodes = ["192.168.1.11", "192.168.1.12"]

    /// Lets `seconds` pass while another controller writes the nodes' addresses into each status within a second.
    /// Returns the number of its writes.
    private func overwriteStatuses(_ rig: inout Rig, seconds: Int) -> Int {
        var count = 0
        for _ in 0..<seconds {
            for name in Self.names where rig.services[.named(name)]?.ingress.count != Self.nodes.count {
                rig.change(name) { $0.ingress = Self.nodes.map { .ip($0) } }
                count += 1
            }
            rig.pass(.seconds(1))
        }
        return count
    }

    @Test(.slow) func eachServiceHasItsAddressAgainOnceTheOtherControllerIsGone() {
        var rig = Rig.leader(services: [.named("c"), .named("a"), .named("b")])
        let before = Self.names.map { rig.address(of: $0) }
        rig.clear()
        #expect(overwriteStatuses(&rig, seconds: 7_200) < 30, "that is no war")
        #expect(rig.events.filter { $0.reason == "ForeignStatus" }.count == 3, "each is told of once")
        #expect(rig.events.filter { $0.reason == "IPAllocated" }.count <= 3)
        #expect(rig.status?.contains("another controller writes the status of 3 services") == true)
        rig.put(.named("new"))
        rig.clear()
        rig.pass(.seconds(620))
        #expect(Self.names.map { rig.address(of: $0) } == before)
        #expect(rig.address(of: "new") == "192.168.1.243")
        #expect(rig.events.filter { $0.reason == "IPAllocated" }.count == 3)
        #expect(rig.status?.contains("another controller") == false)
    }

    /// ServiceLB stops with k3s, and so does the API server.
    @Test(.slow) func disputedStatusesAreRetriedSoonAfterAnAPIServerOutage() {
        var rig = Rig.leader(services: Self.names.map { .named($0) })
        _ = overwriteStatuses(&rig, seconds: 3_600)
        rig.send(.change(.interrupted(.service, reason: "gone")))
        rig.pass(.seconds(5))
        rig.send(.change(.synced(.service)))
        rig.pass(.seconds(20))
        #expect(Self.names.map { rig.address(of: $0) } == ["192.168.1.240", "192.168.1.241", "192.168.1.242"])
    }

    /// Some other program empties the status each time.
    @Test(.slow) func aStatusThatIsClearedRepeatedlyCausesNoWriteLoop() {
        var rig = Rig.leader(services: [.named("a")])
        rig.clear()
        var count = 0
        for _ in 0..<3_600 {
            if rig.address(of: "a") != nil {
                rig.change("a") { $0.ingress = [] }
                count += 1
            }
            rig.pass(.seconds(1))
        }
        #expect(count < 20)
        let text = "another controller clears the status of \"default/a\""
        #expect(rig.messages.filter { $0.hasPrefix(text) }.count == 1)
        #expect(rig.events.count < 5)
        rig.pass(.seconds(620))
        #expect(rig.address(of: "a") == "192.168.1.240")
    }

    @Test func aDisputedServiceThatChangesItsRequestIsServedAtOnce() {
        var rig = Rig.leader(services: Self.names.map { .named($0) })
        _ = overwriteStatuses(&rig, seconds: 5)
        rig.change("a") { $0.loadBalancerIP = "192.168.1.250" }
        #expect(rig.address(of: "a") == "192.168.1.250")
    }
}
