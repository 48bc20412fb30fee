import ARP
import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Layer2

/// When the clients of an address are spread over several nodes, and why not.
@Suite struct ShareTests {
    private static let macAddressWord = "+02:00:00:00:00:0c@192.168.1.12/24"
    private static let shareCapableWords = "kube-proxy,share,\(macAddressWord)"

    /// pi1 announces "web", and pi2 is a member with `words` in its node attributes.
    private func pair(_ words: String = shareCapableWords, value: String? = "clients") -> Rig {
        var rig = Rig.leader()
        rig.send(.kubeProxy(isHealthy: true))
        rig.put(.named("web", annotations: value.map { [Service.shareAnnotation: $0] } ?? [:]))
        rig.putEndpoints("web", on: ["pi1", "pi2"])
        rig.pass(.seconds(3))
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,\(words)"))
        rig.pass(.seconds(20))
        return rig
    }

    private func shareNodes(_ rig: Rig) -> [String]? {
        rig.node.overview(at: rig.now).services.first?.addresses.first?.carriers?.map(\.node)
    }

    private func problem(_ rig: Rig) -> String { rig.node.overview(at: rig.now).services.first?.problem ?? "" }

    @Test func onlyAnAnnotatedServiceIsShared() {
        var rig = pair(value: nil)
        #expect(
            shareNodes(rig) == nil && rig.node.ownAttributes.shareOffer == nil
                && !rig.networkDirectives.contains(.checkKernel))
        rig.change("web") { $0.annotations[Service.shareAnnotation] = "clients" }
        #expect(shareNodes(rig) == ["pi1", "pi2"] && problem(rig).isEmpty)
        rig.change("web") { $0.annotations[Service.shareAnnotation] = nil }
        rig.pass(.seconds(20))
        #expect(shareNodes(rig) == nil && rig.node.ownAttributes.shareOffer == nil && rig.announcedAddresses.count == 1)
    }

    // Swift 6.0.3 crashes on string interpolation inside @Test.
    static let refusals: [(String, String, String)] = [
        ("kube-proxy", "clients", "lbd on \"pi2\" has not offered"),
        ("kube-proxy,share/later,\(macAddressWord)", "clients", "lbd on \"pi2\" has not offered"),
        ("kube-proxy,share/placement,\(macAddressWord)", "clients", "`placement`"),
        ("kube-proxy,share/ipvs,\(macAddressWord)", "clients", "strictARP"),
        ("kube-proxy,share/wifi,\(macAddressWord)", "clients", "two wired nodes"),
        ("!kube-proxy,share,\(macAddressWord)", "clients", "two wired nodes"),
        ("share,\(macAddressWord)", "clients", "two wired nodes"),
        (shareCapableWords, "true", "must be \"clients\""),
    ]

    @Test(arguments: refusals)
    func aRefusalIsLoggedOnceAndTheServiceIsServed(words: String, value: String, reason: String) {
        let rig = pair(words, value: value)
        #expect(shareNodes(rig) == nil && rig.announcedAddresses.count == 1)
        #expect(problem(rig).contains(reason))
        #expect(rig.records.count { $0 == .shareRefused } == 1)
    }

    @Test func aShareIsRebalancedUnlessTheServiceHasSessionAffinity() {
        var rig = pair()
        #expect(rig.node.layer2.announcer.shares.current.values.map(\.isRebalanced) == [true])
        rig.change("web") { $0.proxying.hasAffinity = true }
        #expect(rig.node.layer2.announcer.shares.current.values.map(\.isRebalanced) == [false])
    }

    @Test func aMetalLBSpeakerEndsTheShare() {
        var rig = pair()
        rig.send(Group.member("pi3", isParticipating: nil))
        #expect(shareNodes(rig) == nil && problem(rig).contains("MetalLB speaker is running on \"pi3\""))
    }

    @Test func allServicesOfAnAddressMustRequestTheShare() {
        var shares = Shares()
        _ = shares.updateAnnotation("clients", of: .named("dns-udp"))
        #expect(throws: ShareRefusal.notRequested(by: .named("dns-tcp"))) {
            try shares.isRequested(by: [.named("dns-udp"), .named("dns-tcp")])
        }
    }

    @Test func foreignClaimsAreCorrectedOnceASecondUntilTheyPersist() throws {
        var rig = pair()
        let place = ScopedAddress(try #require(rig.announcedAddresses.first), on: 2)
        let claim = Balancer.Event.probed([.seen(place, by: MACAddress(rawValue: 0xB827_EB00_0001))])
        func corrections() -> Int { rig.networkDirectives.count { $0 == .defend(place) } }
        for _ in 0..<3 { rig.send(claim) }
        #expect(corrections() == 1)
        rig.pass(.seconds(10))
        #expect(corrections() == 2 && shareNodes(rig) != nil)
        for _ in 0..<5 { rig.send(claim) }
        #expect(
            shareNodes(rig) == nil && problem(rig).contains("b8:27:eb:00:00:01") && rig.announcedAddresses.count == 1)
        rig.pass(.seconds(601))
        #expect(shareNodes(rig) == ["pi1", "pi2"])
    }

    @Test func aShareOfferIsParsedAndFormattedUnchanged() throws {
        let text = "192.168.1.12/24,2001:db8::c/64,share/wifi,\(Self.macAddressWord),+02:00:00:00:00:0d@2001:db8::c/64"
        let presence = NodeAttributes(text)
        #expect(presence.text == text && presence.prefixes.count == 2 && presence.leftoverInterfaces.isEmpty)
        let address = try #require(IPAddress("2001:db8::1000"))
        #expect(presence.shareOffer?.macAddress(inSubnetOf: address) == MACAddress(rawValue: 0x0200_0000_000D))
    }
}
