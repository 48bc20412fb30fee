import ARP
import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Layer2

/// When the clients of an address are spread over several nodes, and why not.
@Suite struct ShareTests {
    private static let station = "+02:00:00:00:00:0c@192.168.1.12/24"
    private static let able = "kube-proxy,share,\(station)"

    /// pi1 announces "web", and pi2 is a member with `words` in its node attributes.
    private func pair(_ words: String = able, value: String? = "clients") -> Rig {
        var rig = Rig.leader()
        rig.send(.kubeProxy(isHealthy: true))
        rig.put(.named("web", annotations: value.map { [Service.shareAnnotation: $0] } ?? [:]))
        rig.putEndpoints("web", on: ["pi1", "pi2"])
        rig.pass(.seconds(3))
        rig.send(Group.member("pi2", presence: "192.168.1.12/24,\(words)"))
        rig.pass(.seconds(20))
        return rig
    }

    private func carriers(_ rig: Rig) -> [String]? {
        rig.node.overview(at: rig.now).services.first?.addresses.first?.carriers?.map(\.node)
    }

    private func problem(_ rig: Rig) -> String { rig.node.overview(at: rig.now).services.first?.problem ?? "" }

    @Test func onlyAnAnnotatedServiceIsShared() {
        var rig = pair(value: nil)
        #expect(carriers(rig) == nil && rig.node.ownAttributes.offer == nil && !rig.networkDirectives.contains(.checkKernel))
        rig.change("web") { $0.annotations[Service.shareAnnotation] = "clients" }
        #expect(carriers(rig) == ["pi1", "pi2"] && problem(rig).isEmpty)
        rig.change("web") { $0.annotations[Service.shareAnnotation] = nil }
        rig.pass(.seconds(20))
        #expect(carriers(rig) == nil && rig.node.ownAttributes.offer == nil && rig.answered.count == 1)
    }

    // Swift 6.0.3 crashes on string interpolation inside @Test.
    static let refusals: [(String, String, String)] = [
        ("kube-proxy", "clients", "lbd on \"pi2\" is too old"),
        ("kube-proxy,share/later,\(station)", "clients", "lbd on \"pi2\" is too old"),
        ("kube-proxy,share/placement,\(station)", "clients", "`placement`"),
        ("kube-proxy,share/ipvs,\(station)", "clients", "strictARP"),
        ("kube-proxy,share/wifi,\(station)", "clients", "two wired nodes"),
        ("!kube-proxy,share,\(station)", "clients", "two wired nodes"),
        ("share,\(station)", "clients", "two wired nodes"),
        (able, "true", "must be \"clients\""),
    ]

    @Test(arguments: refusals)
    func aRefusalIsLoggedOnceAndTheServiceIsServed(words: String, value: String, reason: String) {
        let rig = pair(words, value: value)
        #expect(carriers(rig) == nil && rig.answered.count == 1)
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
        rig.send(Group.member("pi3", takesPart: nil))
        #expect(carriers(rig) == nil && problem(rig).contains("MetalLB speaker is running on \"pi3\""))
    }

    @Test func allServicesOfAnAddressMustRequestTheShare() {
        var shares = Shares()
        _ = shares.note("clients", of: .named("dns-udp"))
        #expect(throws: ShareRefusal.notAsked(by: .named("dns-tcp"))) {
            try shares.isWished(by: [.named("dns-udp"), .named("dns-tcp")])
        }
    }

    @Test func foreignClaimsAreCorrectedOnceASecondUntilTheyPersist() throws {
        var rig = pair()
        let place = ScopedAddress(try #require(rig.answered.first), on: 2)
        let claim = Balancer.Event.probed([.seen(place, by: MACAddress(rawValue: 0xB827_EB00_0001))])
        func corrections() -> Int { rig.networkDirectives.count { $0 == .defend(place) } }
        for _ in 0..<3 { rig.send(claim) }
        #expect(corrections() == 1)
        rig.pass(.seconds(10))
        #expect(corrections() == 2 && carriers(rig) != nil)
        for _ in 0..<5 { rig.send(claim) }
        #expect(carriers(rig) == nil && problem(rig).contains("b8:27:eb:00:00:01") && rig.answered.count == 1)
        rig.pass(.seconds(601))
        #expect(carriers(rig) == ["pi1", "pi2"])
    }

    @Test func aShareOfferIsParsedAndFormattedUnchanged() throws {
        let text = "192.168.1.12/24,2001:db8::c/64,share/wifi,\(Self.station),+02:00:00:00:00:0d@2001:db8::c/64"
        let presence = Presence(text)
        #expect(presence.text == text && presence.prefixes.count == 2 && presence.interfaces.isEmpty)
        let address = try #require(IPAddress("2001:db8::1000"))
        #expect(presence.offer?.station(for: address) == MACAddress(rawValue: 0x0200_0000_000D))
    }
}
