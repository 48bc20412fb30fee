import KubeWatch
import NetLink
import Testing
import Wire

@testable import Balancer

@Suite struct AnnouncementTests {
    /// Parses `text` as a claim. Returns nil, which equals no claim, if it is not an address.
    private func claim(_ text: String, on index: UInt32 = 2) -> ScopedAddress? {
        IPAddress(text).map { ScopedAddress($0, on: index) }
    }

    /// A leader with the Service "a" at 192.168.1.240 and an endpoint on pi1.
    private func announcing() -> Rig {
        var rig = Rig.leader()
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        return rig
    }

    @Test func anAddressIsAnnouncedOnceItHasAnEndpoint() throws {
        var rig = Rig.leader()
        rig.put(.named("a"))
        #expect(rig.claims.isEmpty)
        rig.putEndpoints("a", on: ["pi3"], areServing: false)
        #expect(rig.claims.isEmpty)
        rig.putEndpoints("a", on: ["pi3"])
        #expect(rig.claims == [claim("192.168.1.240")])
        #expect(rig.messages.last == "announcing from node \"pi1\"")
        rig.clear()
        rig.putEndpoints("a", on: [])
        #expect(rig.releases == [claim("192.168.1.240")])
    }

    @Test func anEndpointWithoutANodeServesTheClusterButNotALocalService() {
        var rig = Rig.leader()
        rig.put(.named("a"))
        rig.putEndpoints("a", on: [nil])
        #expect(rig.claims.count == 1)
        rig.clear()
        rig.change("a") { $0.isTrafficLocal = true }
        #expect(rig.releases.count == 1)
        rig.putEndpoints("a", on: ["pi2"])
        #expect(rig.claims.isEmpty)
        rig.putEndpoints("a", on: ["pi2", "pi1"])
        #expect(rig.claims.count == 1)
    }

    @Test func anotherNodeThatIsElectedTakesOver() throws {
        var rig = announcing()
        rig.clear()
        rig.renew("pi2")
        #expect(rig.releases == [claim("192.168.1.240")])
        rig.clear()
        rig.send(.change(.deleted(.lease, ObjectKey(namespace: "lbd-system", name: "lbd-node-pi2"))))
        #expect(rig.claims == [claim("192.168.1.240")])
        #expect(rig.messages == ["announcing from node \"pi1\""])
    }

    @Test func aLinkDownReleasesAddressesAtOnceAndIsPublished() throws {
        var rig = announcing()
        rig.clear()
        rig.send(.links([Rig.link(isUp: false)]))
        #expect(rig.releases == [claim("192.168.1.240")])
        #expect(rig.lease("lbd-node-pi1")?.addresses == "edition:0.5")
        rig.clear()
        rig.send(.links([Rig.link()]))
        #expect(rig.claims == [claim("192.168.1.240")])
    }

    @Test func anAddressIsAnnouncedOnTheInterfaceInItsSubnetElseOnNamedOnes() throws {
        var rig = announcing()
        var named = Rig.link(4, "vlan7", "10.0.0.1/24")
        named.isNamed = true
        rig.clear()
        rig.send(.links([Rig.link(), named]))
        #expect(rig.claims.isEmpty && rig.releases.isEmpty)
        rig.send(.links([named]))
        #expect(rig.claims == [claim("192.168.1.240", on: 4)])
        #expect(rig.lease("lbd-node-pi1")?.addresses == "10.0.0.1/24,named,edition:0.6")
    }

    /// If both announced, clients would see two hosts and alternate between them.
    @Test func inOneSubnetTheWiredInterfaceAnnouncesAndWiFiIsTheFallback() throws {
        var rig = announcing()
        rig.send(Group.member("pi2"))
        var radio = Rig.link(1, "wlan0", "192.168.1.61/24")
        radio.isWireless = true
        rig.clear()
        rig.send(.links([radio, Rig.link(), Rig.link(3, "eth1", "192.168.1.71/24")]))
        #expect(rig.claims.isEmpty && rig.releases.isEmpty)
        rig.send(.links([radio]))
        #expect(rig.claims == [claim("192.168.1.240", on: 1)])
        #expect(rig.releases == [claim("192.168.1.240")])
        rig.clear()
        // The wired interface gets its address a little later.
        rig.send(.links([radio, Rig.link(2, "eth0", "fe80::1/64")]))
        rig.send(.links([radio, Rig.link()]))
        let (cable, wifi) = (try #require(claim("192.168.1.240")), try #require(claim("192.168.1.240", on: 1)))
        let move: [NetworkDirective] = [.take(cable), .answerWaiting, .release(wifi)]
        #expect(rig.networkDirectives.filter(move.contains) == move)
        #expect(rig.claims.count == 1 && rig.releases.count == 1)
        #expect(!rig.networkDirectives.contains(.answer(false)), "it was there all the time")
    }

    /// A named VLAN interface without an address is meant for the addresses of that VLAN.
    @Test func anAddressOutsideAllSubnetsIsAnnouncedOnNamedUnnumberedInterfaces() throws {
        let address = try #require(IPAddress("192.168.30.240"))
        var (lan, vlan) = (Rig.link(), Rig.link(3, "eth0.30", "fe80::1/64"))
        lan.isNamed = true
        #expect(LocalNetworks([lan, vlan]).announcingInterfaces(for: address) == [2])
        vlan.isNamed = true
        #expect(LocalNetworks([lan, vlan]).announcingInterfaces(for: address) == [3])
        #expect(LocalNetworks([lan, vlan]).nodeAttributes.text == "192.168.1.11/24,named,unnumbered")
        #expect(LocalNetworks([lan, vlan]).announcingInterfaces(for: try #require(IPAddress("192.168.1.240"))) == [2])
    }

    /// The interfaces of Calico, Cilium, kube-router and Docker.
    @Test(arguments: [
        ("vxlan.calico", "10.42.1.0/32"), ("cilium_host", "10.0.1.5/32"), ("cilium_vxlan", "fe80::2/64"),
        ("kube-bridge", "10.244.1.1/24"), ("br-0123456789ab", "172.18.0.1/16"),
    ])
    func containerInterfacesDoNotCountAsWired(name: String, addresses: String) {
        var radio = Rig.link(3, "wlan0")
        radio.isWireless = true
        let ranges = Rig.pool.pools.flatMap(\.ranges)
        #expect(LocalNetworks([radio, Rig.link(5, name, addresses)]).isWirelessOnly(for: ranges))
        #expect(!LocalNetworks([radio, Rig.link(2, "eth0", "192.168.1.12/24")]).isWirelessOnly(for: ranges))
        #expect(!LocalNetworks([Rig.link()]).isWirelessOnly(for: ranges))
    }

    /// A reason why an interface cannot announce addresses.
    enum UnusableReason: CaseIterable {
        case excluded, loopback, noARP, noBroadcast, port, noMACAddress, down

        func apply(to link: inout Link) {
            switch self {
            case .excluded: link.isExcluded = true
            case .loopback: link.interface.isLoopback = true
            case .noARP: link.interface.isNoARP = true
            case .noBroadcast: link.interface.canBroadcast = false
            case .port: link.interface.masterIndex = 9
            case .noMACAddress: link.interface.macAddress = nil
            case .down: link.interface.isUp = false
            }
        }
    }

    @Test(arguments: UnusableReason.allCases)
    func interfacesThatCannotAnnounceAreSkipped(obstacle: UnusableReason) throws {
        let address = try #require(IPAddress("192.168.1.240"))
        var link = Rig.link()
        #expect(LocalNetworks([link]).announcingInterfaces(for: address) == [2])
        obstacle.apply(to: &link)
        #expect(LocalNetworks([link]).announcingInterfaces(for: address) == [])
    }

    @Test func aBGPPoolIsAllocatedFromButNotAnnouncedOnLayer2() throws {
        let range = try #require(AddressRange(text: "192.168.1.240-192.168.1.250"))
        var rig = Rig.leader(pools: Pools(pools: [Pool(name: "far", announcementProtocol: .bgp, ranges: [range])]))
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.address(of: "a") == "192.168.1.240")
        #expect(rig.claims.isEmpty)
    }

    @Test func aPoolWithoutAnAdvertisementIsAllocatedFromButNotAnnounced() {
        var pools = Rig.pool
        pools.pools[0].l2Advertisements = []
        var rig = Rig.leader(pools: pools)
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.address(of: "a") == "192.168.1.240" && rig.claims.isEmpty)
        rig.pass(.seconds(11))
        let problem = "no L2Advertisement selects the pool \"home\", so its addresses are not announced; announcing"
        #expect(rig.status?.hasPrefix(problem) == true)
        rig.send(.pools(Rig.pool, from: .file))
        #expect(rig.claims.count == 1)
    }

    @Test func aRestartAnnouncesAgainWithoutAnEvent() throws {
        var rig = announcing()
        rig.clear()
        rig.send(.restart)
        #expect(rig.releases.isEmpty)
        let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01F0))
        let saved = Saved(announced: ["uid-a": ["192.168.1.240"]], remembered: [address: [.named("a")]])
        #expect(rig.directives.contains(.save(saved)))

        var next = Rig(saved: saved)
        next.send(.pools(Rig.pool, from: .file))
        next.renew("pi1", addresses: "192.168.1.11/24")
        next.put(.named("a", ingress: ["192.168.1.240"]))
        next.putEndpoints("a", on: ["pi1"])
        next.sync()
        next.pass(.seconds(30))
        #expect(next.claims == [claim("192.168.1.240")])
        #expect(next.events.isEmpty)
    }

    @Test func aNodeWithoutANodeObjectReportsItAndIsNoCandidate() {
        var rig = Rig()
        rig.send(.pools(Rig.pool, from: .file))
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi2"])
        rig.sync(nodes: ["pi2", "pi3"])
        rig.pass(.seconds(5))
        #expect(rig.records.count { $0 == .nodeUnknown } == 1)
        #expect(rig.claims.isEmpty)
        #expect(rig.status?.contains("no Node is named \"pi1\"") == true)
    }

    @Test func theStatusLineCountsServicesAddressesAndNodes() {
        var rig = announcing()
        rig.put(.named("b"))
        rig.putEndpoints("b", on: ["pi1"])
        rig.put(.named("c"))
        rig.renew("pi3", addresses: "10.0.0.9/24")
        rig.renew("pi2", addresses: "10.0.0.9/24")
        let rest = "pool home 3/11 used; 3 nodes alive"
        #expect(rig.status == "announcing 2 of 3 services on eth0; " + rest)
        rig.putEndpoints("c", on: ["pi1"])
        #expect(rig.status == "announcing 3 of 3 services on eth0; " + rest)
    }

    @Test func theStatusLineMarksAWiFiInterface() {
        var rig = announcing()
        var link = Rig.link()
        link.isWireless = true
        rig.send(.links([link]))
        #expect(rig.status == "announcing 1 of 1 service on eth0 (Wi-Fi); pool home 1/11 used; 1 node alive")
    }

    @Test func theStatusLineNamesThreePoolsAndLeavesOutBuggyAddresses() throws {
        let range = try #require(AddressRange(text: "10.0.0.0/23"))
        #expect(Pool(name: "a", ranges: [range], avoidsBuggyIPs: true).capacity == 508)
        #expect(Pool(name: "a", ranges: [range]).capacity == 512)
        var line = StatusLine()
        line.pools = ["a", "b", "c"].map { StatusLine.PoolUse(name: $0, used: 0, total: 8) }
        line.otherPoolCount = 1
        #expect(
            line.text
                == "announcing no services yet; pool a 0/8 used, pool b 0/8 used, pool c 0/8 used and 1 more pool; "
                + "0 nodes alive"
        )
    }
}
