import KubeWatch
import Testing
import Wire

@testable import Balancer

@Suite struct RestartHandoverTests {
    private static let address = "192.168.1.240"
    private static let left = Instant.zero.advanced(by: .seconds(100))

    private static var claim: ScopedAddress { ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_01F0)), on: 2) }

    /// A daemon that has just started, whose predecessor announced the address until `pause` ago.
    private func successor(
        after pause: Duration = .seconds(1), saved: Saved? = nil, pools: Pools? = Rig.pool,
        links: [Link]? = [Rig.link()]
    ) -> Rig {
        var rig = Rig(
            saved: saved, handover: RestartHandover(claims: [Self.claim], leftAt: Self.left),
            at: Self.left.advanced(by: pause), links: links)
        if let pools { rig.send(.pools(pools, from: .file)) }
        return rig
    }

    /// Delivers the API server's lists: the Service, whose endpoints are on `nodes`, and this node's Lease.
    private func deliverLists(_ rig: inout Rig, endpointsOn nodes: [String] = ["pi1"]) {
        rig.put(.named("a", ingress: [Self.address]))
        rig.putEndpoints("a", on: nodes)
        rig.renew("pi1", addresses: "192.168.1.11/24")
        rig.sync()
    }

    @Test func aRestartHandsOverTheAnnouncedAddresses() {
        var rig = Rig.leader()
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        rig.clear()
        rig.send(.restart)
        let left = RestartHandover(claims: [Self.claim], epochs: [Self.claim.address: 1], leftAt: rig.now)
        #expect(rig.directives.suffix(2) == [.bequeath(left), .exit])
        #expect(rig.releases.isEmpty)
    }

    @Test func theNextDaemonAnnouncesBeforeItReachesTheAPIServer() {
        let rig = successor()
        #expect(rig.claims == [Self.claim])
        #expect(rig.status?.contains("waiting for the API server") == true)
    }

    @Test func nothingIsAnnouncedOrReportedAgainIfNothingChanged() {
        var rig = successor(saved: Saved(announced: ["uid-a": [Self.address]]))
        rig.clear()
        deliverLists(&rig)
        #expect(rig.claims.isEmpty && rig.releases.isEmpty && rig.events.isEmpty)
        #expect(rig.status?.contains("announcing 1 of 1 service on eth0") == true)
    }

    @Test func anAddressThatTheListsDoNotConfirmIsReleased() {
        var rig = successor()
        rig.clear()
        deliverLists(&rig, endpointsOn: [])
        #expect(rig.releases == [Self.claim])
        rig = successor()
        rig.clear()
        rig.sync()
        #expect(rig.releases == [Self.claim], "the Service is gone")
        rig = successor(pools: nil)
        rig.clear()
        deliverLists(&rig)
        #expect(rig.releases == [Self.claim], "there are no pools any more")
    }

    @Test func theKernelsListOfInterfacesMayComeAfterThePools() {
        var rig = successor(links: nil)
        rig.send(.links([Rig.link()]))
        #expect(rig.claims == [Self.claim])
        #expect(rig.releases.isEmpty)
    }

    @Test func aLinkThatGoesDownReleasesTheAddressBeforeTheListsArrive() {
        var rig = successor()
        rig.clear()
        rig.send(.links([Rig.link(isUp: false)]))
        #expect(rig.releases == [Self.claim])
        rig = successor(links: nil)
        rig.send(.links([]))
        #expect(rig.releases == [Self.claim], "also where the first list has none")
    }

    @Test func aSecondRestartPassesTheHandoverOn() {
        var rig = successor()
        rig.send(.restart)
        #expect(rig.directives.contains(.bequeath(RestartHandover(claims: [Self.claim], leftAt: rig.now))))
    }

    @Test(arguments: [Duration.seconds(11), .seconds(-1)])
    func aHandoverThatIsTooOldOrFromAnotherBootIsIgnored(pause: Duration) {
        let rig = successor(after: pause)
        #expect(rig.claims.isEmpty)
    }
}
