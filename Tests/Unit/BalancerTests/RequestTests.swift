import KubeWatch
import Testing
import Wire

@testable import Balancer

/// How Services ask for addresses.
@Suite struct RequestTests {
    /// What people paste, and what YAML's block forms make of it.
    @Test(arguments: [
        " 192.168.1.249 ", "192.168.1.249\n", "\t192.168.1.249\r\n", "192.168.1.249,", "192.168.1.249, fd00::9",
        "192.168.1.249,\n  fd00::9\n", "fd00::9 192.168.1.249", "192.168.1.249,192.168.1.249",
    ])
    func whitespaceAroundAddressesIsIgnored(text: String) {
        var rig = Rig.leader()
        rig.put(.named("field", address: text))
        #expect(rig.address(of: "field") == "192.168.1.249")
        rig.delete("field")
        rig.put(.named("annotation", annotations: ["metallb.universe.tf/loadBalancerIPs": text]))
        #expect(rig.address(of: "annotation") == "192.168.1.249")
    }

    @Test func whitespaceAroundSharingKeysAndPoolNamesIsIgnored() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.240-192.168.1.250", autoAssign: false))
        let pool = "metallb.universe.tf/address-pool"
        rig.put(.named("a", port: 80, annotations: ["metallb.io/allow-shared-ip": "web", pool: "home\n"]))
        rig.put(.named("b", port: 443, annotations: ["metallb.io/allow-shared-ip": " web\n", pool: " home"]))
        #expect(rig.address(of: "a") == "192.168.1.240" && rig.address(of: "b") == "192.168.1.240")
    }

    /// A blank annotation also does not hide the one with the older prefix.
    @Test func blankValuesCountAsUnset() {
        var rig = Rig.leader()
        let annotations = ["metallb.io/loadBalancerIPs": " ", "metallb.universe.tf/loadBalancerIPs": "192.168.1.249"]
        rig.put(.named("a", address: "", annotations: annotations))
        #expect(rig.address(of: "a") == "192.168.1.249")
    }

    @Test func fieldAndAnnotationMayAskForTheSame() {
        var rig = Rig.leader()
        rig.put(.named("a", address: "192.168.1.248", annotations: ["metallb.io/loadBalancerIPs": "192.168.1.248 "]))
        #expect(rig.address(of: "a") == "192.168.1.248")
        rig.put(.named("b", address: "192.168.1.249", annotations: ["metallb.io/loadBalancerIPs": "192.168.1.250"]))
        #expect(rig.address(of: "b") == nil)
        #expect(
            rig.messages.last?.hasSuffix(
                "for 192.168.1.249 and the annotation loadBalancerIPs for 192.168.1.250: use one of them") == true)
    }

    // MARK: Annotations of other load balancers

    @Test(arguments: [
        "kube-vip.io/loadbalancerIPs", "lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips", "purelb.io/addresses",
    ])
    func addressAnnotationsOfOtherLoadBalancersAreHonored(annotation: String) {
        var rig = Rig.leader()
        rig.put(.named("a", annotations: [annotation: "192.168.1.250"]))
        #expect(rig.address(of: "a") == "192.168.1.250")
        rig.put(.named("b", address: "192.168.1.249", annotations: [annotation: "192.168.1.248"]))
        #expect(rig.address(of: "b") == "192.168.1.249", "lbd's own come first")
        rig.change("a") { $0.annotations[annotation] = "192.168.1.247" }
        #expect(rig.address(of: "a") == "192.168.1.247")
        rig.clear()
        rig.put(.named("c", annotations: [annotation: "10.9.9.9"]))
        #expect(rig.address(of: "c") == "192.168.1.240")
        let text =
            "the annotation \(annotation) asks for 10.9.9.9, which is in no pool: the Service gets another address "
            + "until you add this one to a pool"
        #expect(rig.messages == ["Assigned IP \"192.168.1.240\"", text])
        rig.putEndpoints("c", on: ["pi1"])
        #expect(rig.node.overview(at: rig.now).services.first { $0.name == "c" }?.problem == text)
    }

    /// For kube-vip, 0.0.0.0 requests an address from a DHCP server.
    @Test func aRequestForTheUnspecifiedAddressGetsOneFromAPool() {
        var rig = Rig.leader()
        rig.put(.named("a", address: "0.0.0.0"))
        #expect(rig.address(of: "a") == "192.168.1.240")
        #expect(rig.messages.last == "0.0.0.0 is not a specific address: the Service gets one from a pool")
    }

    @Test func aMisspelledAnnotationIsReported() {
        var rig = Rig.leader()
        rig.put(.named("a", annotations: ["metallb.io/loadBalancerIP": "192.168.1.250", "metallb.io/note": "x"]))
        #expect(
            rig.messages.last
                == "the annotation metallb.io/loadBalancerIP is not known: did you mean metallb.io/loadBalancerIPs?")
        rig.put(.named("b", annotations: ["metallb.universe.io/address-pool": "home"]))
        #expect(rig.messages.last?.hasSuffix("is not known: did you mean metallb.io/address-pool?") == true)
    }

    @Test(arguments: [
        ("lbd.io/forwards", "did you mean lbd.io/forward?"), ("lbd.io/titel", "did you mean lbd.io/title?"),
        ("lbd.io/webPort", "did you mean lbd.io/web-port?"), ("lbd/share", "did you mean lbd.io/share?"),
        ("lbd.io/icon", "known names are forward, monitor, names, reschedule, share, tile, title, web-port"),
    ])
    func anUnknownLbdAnnotationIsReportedOnce(key: String, hint: String) {
        let message = "the annotation \(key) is not known: \(hint)"
        var rig = Rig.leader()
        rig.put(.named("a", annotations: [key: "x"]))
        rig.put(.named("b", annotations: ["lbd.io/reschedule": "false", "lbdx.example/note": "x"]))
        rig.putEndpoints("b", on: ["pi1"])
        rig.change("b") { $0.annotations[key] = "x" }
        rig.change("b") { $0.annotations["lbd.io/title"] = "B" }
        #expect(rig.events.filter { $0.reason == "NotHeeded" }.map(\.message) == [message, message])
        #expect(rig.node.overview(at: rig.now).services.last?.problem == message)
    }
}
