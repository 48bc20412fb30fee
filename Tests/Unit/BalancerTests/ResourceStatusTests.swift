import BGP
import KubeWatch
import Testing
import Wire

@testable import Balancer

/// What the leader writes about MetalLB's custom resources.
@Suite struct ResourceStatusTests {
    private static let key = ObjectKey(namespace: "metallb-system", name: "home")
    private static let source = PoolsSource.resources(
        text: "home", about: [ResourceReference(kind: .ipAddressPool, metadata: ObjectMeta(key: key))])

    /// A leader with an IPAddressPool, of ten addresses, and the Service `web` on each of `nodes`.
    private static func rig(_ pools: Pools = Rig.pool) -> Rig {
        var rig = Rig.leader(pools: nil)
        rig.send(.pools(pools, from: source))
        rig.put(.named("web"))
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(3))
        return rig
    }

    private func shown(_ rig: Rig) -> [String] {
        rig.announcements.values.map { "\($0.kind.rawValue) \($0.service.name) \($0.node) \($0.places)" }.sorted()
    }

    @Test func statusesShowTheAnnouncingNodeAndThePoolUsage() {
        var rig = Self.rig()
        #expect(shown(rig) == ["ServiceL2Status web pi1 []"])
        #expect(rig.services[.named("web")]?.annotations == ["metallb.io/ip-allocated-from-pool": "home"])
        let status = PoolStatus(assignedIPv4: 1, assignedIPv6: 0, availableIPv4: 10, availableIPv6: 0)
        #expect(rig.poolStatuses == ["home": status])

        // Nothing is written without need.
        rig.clear()
        rig.pass(.seconds(60))
        let writes = rig.writes { if case .updateLease = $0 { false } else { true } }
        #expect(writes.isEmpty)

        rig.delete("web")
        rig.pass(.seconds(3))
        #expect(shown(rig).isEmpty && rig.poolStatuses["home"]?.assignedIPv4 == 0)
    }

    /// A former leader wrote statuses for a node that is gone, and for a Service that is gone.
    @Test func outdatedStatusesAreDeleted() {
        var rig = Rig.leader(pools: nil)
        let web = ObjectKey.named("web")
        for old in [
            ServiceAnnouncement(.serviceL2Status, in: "metallb-system", of: web, by: "pi9", places: []),
            ServiceAnnouncement(.serviceBGPStatus, in: "metallb-system", of: .named("gone"), by: "pi1", places: []),
        ] { rig.announcements[old.metadata.key.name] = old }
        rig.put(.named("web"))
        rig.putEndpoints("web", on: ["pi1"])
        rig.send(.pools(Rig.pool, from: Self.source))
        rig.pass(.seconds(5))
        #expect(shown(rig) == ["ServiceL2Status web pi1 []"])
    }

    @Test func interfacesAndRoutersAreNamed() {
        var pools = Rig.pool
        var router = Peer(localASN: 1, peerASN: 2, address: .v4(IPv4Address(rawValue: 0xC0A8_0101)))
        router.resourceName = "router"
        pools.peers = [router]
        pools.pools[0].l2Advertisements = [L2Advertisement(interfaces: ["eth0", "eth1"])]
        pools.pools[0].advertisements = [Advertisement()]
        #expect(
            shown(Self.rig(pools)) == ["ServiceBGPStatus web pi1 [\"router\"]", "ServiceL2Status web pi1 [\"eth0\"]"])
    }

    /// A ConfigMap has no such objects, and MetalLB's controller writes the status of its pools itself.
    @Test func nothingIsWrittenWithoutResources() {
        var rig = Rig.leader()
        rig.put(.named("web"))
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(5))
        #expect(rig.announcements.isEmpty && rig.poolStatuses.isEmpty)
    }

    /// Objects are applied one after another, in any order.
    @Test(arguments: [
        ["pool", "advertisement", "service"], ["pool", "service", "advertisement"], ["service", "both"],
    ])
    func anyApplyOrderGivesTheSameResult(steps: [String]) {
        var silent = Rig.pool
        silent.pools[0].l2Advertisements = []
        var rig = Rig.leader(pools: nil)
        for step in steps {
            switch step {
            case "service":
                rig.put(.named("web"))
                rig.putEndpoints("web", on: ["pi1"])
            default: rig.send(.pools(step == "pool" ? silent : Rig.pool, from: Self.source))
            }
            rig.pass(.seconds(2))
        }
        #expect(rig.address(of: "web") == "192.168.1.240" && rig.claims.count == 1)
        #expect(shown(rig) == ["ServiceL2Status web pi1 []"])
    }

    // MARK: Events

    /// The commonest mistake of MetalLB's users.
    @Test func aPoolWithoutAnAdvertisementIsReportedAfterAWhile() {
        var silent = Rig.pool
        silent.pools[0].l2Advertisements = []
        var rig = Rig.leader(pools: nil)
        rig.send(.pools(silent, from: Self.source))
        let problem = "no L2Advertisement selects the pool \"home\", so its addresses are not announced"
        rig.pass(.seconds(9))
        #expect(rig.events.isEmpty && !rig.node.problems.contains(problem))
        rig.pass(.seconds(2))
        #expect(rig.events.map(\.kind) == [.ipAddressPool] && rig.events.map(\.reason) == ["NotAdvertised"])
        #expect(rig.node.problems.contains(problem))
        rig.send(.pools(Rig.pool, from: Self.source))
        rig.pass(.seconds(20))
        #expect(rig.events.count == 1 && !rig.node.problems.contains(problem))
    }

    /// The rest of the configuration is active.
    @Test func anErrorInAnIgnoredResourceIsReportedOnThatResource() {
        var rig = Self.rig()
        let router = ResourceReference(
            kind: .bgpPeer, metadata: ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "router")))
        var pools = Rig.pool
        pools.pools.append(Pool(name: "new", announcementProtocol: .layer2, ranges: []))
        rig.clear()
        for _ in 0..<2 {
            rig.send(.pools(pools, from: Self.source, mistakes: [PoolsProblem("BGPPeer … is ignored", in: router)]))
            rig.pass(.seconds(60))
        }
        #expect(rig.pools == pools)
        #expect(rig.events.filter { $0.reason == "PoolsRefused" }.map(\.object.key.name) == ["router"])
        #expect(rig.messages.filter { $0 == "BGPPeer … is ignored" }.count == 1)
        #expect(rig.node.problems.contains("BGPPeer … is ignored") && rig.node.hasRefusedPools)
        rig.send(.pools(pools, from: Self.source))
        #expect(!rig.node.hasRefusedPools)
    }

    @Test func aRefusedConfigurationIsReportedOnTheInvalidResource() {
        var rig = Self.rig()
        let mistaken = ResourceReference(
            kind: .l2Advertisement, metadata: ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "all")))
        rig.clear()
        rig.send(.poolsRefused(problem: "L2Advertisement …", from: .resources(text: "", about: [mistaken])))
        rig.pass(.seconds(60))
        #expect(rig.events.map(\.object.key.name) == ["all"] && rig.events.map(\.reason) == ["PoolsRefused"])
        #expect(rig.pools == Rig.pool)
    }
}
