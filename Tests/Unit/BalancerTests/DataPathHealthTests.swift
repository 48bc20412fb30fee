import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer
@testable import Membership

/// A node that cannot forward traffic stops announcing, provided that another node can forward it.
@Suite struct DataPathHealthTests {
    private static let names = (0..<8).map { "s\($0)" }
    private static let healthy = "192.168.1.12/24,kube-proxy"

    /// pi1 leads, announces eight Services and has a healthy kube-proxy. pi2 is a member with the given attributes.
    private func pair(_ presence: String = healthy) -> Rig {
        var rig = Rig.leader()
        rig.send(.kubeProxy(isHealthy: true))
        addServices(&rig)
        rig.send(Group.member("pi2", attributes: presence))
        return rig
    }

    private func addServices(_ rig: inout Rig) {
        for name in Self.names {
            rig.put(.named(name))
            rig.putEndpoints(name, on: ["pi1", "pi2"])
        }
        rig.pass(.seconds(3))
    }

    /// The node attributes that this node last published to the group.
    private func publishedText(_ rig: Rig) -> String? {
        rig.node.nodes.memberTable.publishedMetadata?.attributes.text
    }

    // MARK: The owner

    @Test func anOwnerWithoutKubeProxyAnnouncesUntilAnotherNodeHasTakenOver() throws {
        var rig = pair()
        let all = rig.announcedAddresses
        #expect(all.count == 8 && publishedText(rig) == "192.168.1.11/24,kube-proxy,current" + Rig.attributesSuffix)
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.milliseconds(3_900))
        #expect(
            publishedText(rig) == "192.168.1.11/24,kube-proxy,current" + Rig.attributesSuffix, "a restart is let pass")
        rig.clear()
        rig.pass(.milliseconds(200))
        #expect(
            publishedText(rig) == "192.168.1.11/24,!kube-proxy,current,local" + Rig.attributesSuffix
                && rig.records == [.proxySilent])
        #expect(rig.announcedAddresses == all)
        rig.send(Group.claims(Array(all), by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.kubeProxy(isHealthy: true))
        rig.pass(.seconds(60))
        #expect(
            rig.announcedAddresses.isEmpty
                && publishedText(rig) == "192.168.1.11/24,kube-proxy,current" + Rig.attributesSuffix,
            "nothing comes back")
    }

    @Test func aShortRestartOfKubeProxyMovesNothing() {
        var rig = pair()
        let all = rig.announcedAddresses
        rig.clear()
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.seconds(3))
        rig.send(.kubeProxy(isHealthy: true))
        rig.pass(.seconds(30))
        #expect(rig.announcedAddresses == all && rig.releases.isEmpty && !rig.records.contains(.proxySilent))
    }

    /// `systemctl restart` of the daemon and kube-proxy at the same time.
    @Test func aRestartedDaemonAlsoToleratesAKubeProxyRestart() {
        let address: IPAddress = .v4(IPv4Address(rawValue: 0xC0A8_01F0))
        let handover = RestartHandover(claims: [ScopedAddress(address, on: 2)], leftAt: .zero)
        var rig = Rig(handover: handover)
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.seconds(3))
        #expect(rig.node.nodes.dataPath.nextDeadline != nil)
        rig.send(.kubeProxy(isHealthy: true))
        rig.pass(.zero)
        #expect(rig.node.nodes.dataPath.kubeProxy == .healthy)
    }

    // MARK: Another node's addresses, and new ones

    @Test func aNodeThatBootsWithoutKubeProxyLeavesAddressesToHealthyNodes() {
        var rig = Rig.leader()
        rig.send(Group.member("pi2", attributes: Self.healthy))
        rig.send(.kubeProxy(isHealthy: false))
        addServices(&rig)
        #expect(rig.announcedAddresses.isEmpty)
        #expect(rig.status?.hasPrefix("kube-proxy is unhealthy or not responding on this node, so lbd") == true)
        // A third node dies, and pi2 could take its addresses.
        rig.send(Group.member("pi3", attributes: "192.168.1.13/24,kube-proxy"))
        rig.send(Group.claims(rig.occupied.sorted(), by: "pi3"))
        rig.send(.heartbeat(.silent("pi3", for: .milliseconds(214))))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses.count == 8, "it is a rank, no veto")
    }

    @Test func kubeProxyCountsOnceItHasHadTimeForItsRules() {
        var rig = Rig.leader()
        rig.send(Group.member("pi2", attributes: Self.healthy))
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.seconds(1))
        rig.send(.kubeProxy(isHealthy: true))
        rig.pass(.milliseconds(1_900))
        #expect(publishedText(rig) == "192.168.1.11/24,!kube-proxy,current" + Rig.attributesSuffix)
        rig.pass(.milliseconds(200))
        #expect(publishedText(rig) == "192.168.1.11/24,kube-proxy,current" + Rig.attributesSuffix)
    }

    /// Cilium, for instance.
    @Test func aMissingKubeProxyIsIgnoredIfNoNodeHasOne() {
        var rig = Rig.leader()
        rig.send(.kubeProxy(isHealthy: false))
        rig.send(Group.member("pi2"))
        addServices(&rig)
        #expect(
            !rig.announcedAddresses.isEmpty && publishedText(rig) == "192.168.1.11/24,current" + Rig.attributesSuffix)
        #expect(!rig.records.contains(.proxySilent) && rig.status?.hasPrefix("announcing") == true)
    }

    @Test func aNodeThatCannotForwardAdvertisesNoBGPRoutes() throws {
        let range = try #require(AddressRange(text: "192.168.1.240-192.168.1.250"))
        let peer = try #require(IPAddress("192.168.1.1"))
        let pool = Pool(name: "home", announcementProtocol: .bgp, ranges: [range], advertisements: [Advertisement()])
        let router = Peer(localASN: 64_512, peerASN: 64_513, address: peer)
        var rig = Rig.leader(pools: Pools(pools: [pool], peers: [router]))
        rig.send(.kubeProxy(isHealthy: true))
        rig.send(Group.member("pi2", attributes: Self.healthy))
        addServices(&rig)
        #expect(rig.node.bgp.table.routesByAddress.count == 8)
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.seconds(5))
        #expect(rig.node.bgp.table.routesByAddress.isEmpty)
        #expect(rig.node.overview(at: rig.now).services.first?.addresses.first?.advertisers == ["pi2"])
        rig.send(Group.leaving("pi2"))
        #expect(rig.node.bgp.table.routesByAddress.count == 8)
    }

    // MARK: Reporting

    @Test func theOverviewShowsEachNodesKubeProxyState() {
        var rig = pair()
        rig.renew("pi2")
        rig.change("s0") { $0.isTrafficLocal = true }
        rig.putEndpoints("s0", on: ["pi1"])
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.seconds(5))
        let overview = rig.node.overview(at: rig.now)
        #expect(overview.members.map(\.kubeProxy) == ["silent", "healthy"])
        #expect(
            overview.services.first?.problem
                == "kube-proxy is unhealthy on \"pi1\", which keeps the address, since no eligible node is better off: "
                + "check that k3s or kube-proxy runs there")
    }

    /// The second text is what 0.7 gossips.
    @Test(arguments: ["192.168.1.11/24,fd00::11/64,named,!kube-proxy", "!192.168.1.11/24,!fd00::11/64,!named"])
    func aNodeWithoutKubeProxyIsTheLastResort(text: String) {
        let presence = NodeAttributes(text)
        #expect(presence.text == "192.168.1.11/24,fd00::11/64,named,!kube-proxy")
        let election = Election(
            nodes: nil, NodeTable(live: ["pi1": presence, "pi2": NodeAttributes("192.168.1.12/24")]))
        let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01F0))
        #expect(election.candidates(for: address, servedBy: .everywhere).nodes.map(\.name) == ["pi2"])
        #expect(election.candidates(for: address, servedBy: .only(["pi1"])).nodes.map(\.name) == ["pi1"])
    }
}
