import KubeWatch
import Testing
import Wire

@testable import Balancer

/// People who come from kube-vip or Cilium edit none of their Services.
@Suite struct OtherBalancersTests {
    private static func service(_ name: String, class other: String) -> Service {
        var service = Service.named(name)
        service.loadBalancerClass = other
        return service
    }

    /// A Service keeps its class for good.
    @Test(arguments: ["kube-vip.io/kube-vip-class", "io.cilium/l2-announcer", "io.cilium/bgp-control-plane"])
    func aServiceThatNobodyServesAnyMoreIsTakenOver(other: String) {
        var rig = Rig.leader(services: [Self.service("web", class: other)])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(28))
        #expect(rig.address(of: "web") == nil && rig.status?.contains("no services yet") == true)
        rig.pass(.seconds(4))
        #expect(rig.address(of: "web") == "192.168.1.240")
        #expect(rig.status?.contains("1 of 1 service on") == true)
        rig.delete("web")
        #expect(rig.status?.contains("no services yet") == true)
    }

    @Test func aServiceThatIsServedIsLeftAlone() {
        var rig = Rig.leader(services: [Self.service("web", class: "kube-vip.io/kube-vip-class")])
        rig.pass(.seconds(10))
        rig.change("web") { $0.ingress = [.ip("192.168.1.77")] }
        rig.pass(.seconds(60))
        #expect(rig.address(of: "web") == "192.168.1.77" && rig.unanswered.isEmpty)
    }

    /// The Service keeps its address if that is in one of lbd's pools and no host replies to a probe for it.
    @Test func aServiceThatWasServedIsTakenOverWithItsAddress() {
        var service = Self.service("web", class: "kube-vip.io/kube-vip-class")
        service.ingress = [.ip("192.168.1.245")]
        var rig = Rig.leader(services: [service])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(28))
        #expect(rig.status?.contains("no services yet") == true)
        rig.pass(.seconds(4))
        #expect(
            rig.address(of: "web") == "192.168.1.245" && rig.announcedAddresses.contains { "\($0)" == "192.168.1.245" })
    }

    /// Probes are off, or the pool is announced by BGP.
    @Test(arguments: [true, false]) func anAddressThatCannotBeProbedIsTakenOverToo(isRouted: Bool) {
        var service = Self.service("web", class: "io.cilium/bgp-control-plane")
        service.ingress = [.ip(isRouted ? "10.0.0.5" : "192.168.1.245")]
        var routed = Rig.pools("10.0.0.0/24")
        routed.pools[0].announcementProtocol = .bgp
        var rig = Rig.leader(
            Settings(nodeName: "pi1", installationID: "a", probes: isRouted), pools: isRouted ? routed : Rig.pool,
            services: [service])
        rig.pass(.seconds(28))
        #expect(rig.node.overview(at: rig.now).services.isEmpty)
        rig.pass(.seconds(4))
        #expect(rig.node.overview(at: rig.now).services.map(\.name) == ["web"])
        #expect(rig.services[.named("web")]?.ingress == service.ingress)
    }

    /// Operators, Terraform and `kubectl replace` remove what they have not written.
    @Test func aServiceThatWasTakenOverIsServedWithoutItsAnnotationToo() throws {
        var rig = Rig.leader(services: [Self.service("web", class: "kube-vip.io/kube-vip-class")])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(32))
        let address = try #require(IPAddress("192.168.1.240"))
        for _ in 0..<3 {
            rig.clear()
            rig.change("web") { $0.annotations = [:] }
            #expect(rig.announcedAddresses.contains(address))
            rig.pass(.seconds(5))
            #expect(rig.services[.named("web")]?.annotations[Service.poolAnnotation] == "home", "it is noted again")
            #expect(rig.announcedAddresses.contains(address))
        }
    }

    @Test func aServiceOfAnUnknownClassIsIgnored() {
        var rig = Rig.leader(services: [Self.service("web", class: "example.com/other")])
        rig.pass(.seconds(60))
        #expect(rig.address(of: "web") == nil)
    }

    /// A key applies within one namespace, unless both Services allow sharing across namespaces.
    @Test(arguments: [("default", false, true), ("dns", false, false), ("dns", true, true)])
    func ciliumSharingKeysAreHonored(namespace: String, isOpen: Bool, isShared: Bool) {
        var annotations = ["lbipam.cilium.io/sharing-key": "dns"]
        if isOpen { annotations["lbipam.cilium.io/sharing-cross-namespace"] = "*" }
        var second = Service.named("udp", port: 54, annotations: annotations)
        second.metadata.key = ObjectKey(namespace: namespace, name: "udp")
        var rig = Rig.leader(services: [.named("tcp", port: 53, annotations: annotations)])
        rig.put(second)
        rig.pass(.seconds(10))
        let ingress = rig.services[second.metadata.key]?.ingress
        #expect(ingress == [.ip(isShared ? "192.168.1.240" : "192.168.1.241")])
    }
}
