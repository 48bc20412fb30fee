import ARP
import KubeWatch
import NetLink
import TestTier
import Testing
import Wire

@testable import Balancer
@testable import Layer2

/// Hosts that start using an address later: the leader sees their claims, and the address's owner defends it.
extension ConflictDetectionTests {
    private func watchedInterfaces(_ rig: Rig) -> [UInt32]? {
        rig.networkDirectives.compactMap { if case .watch(on: let interfaces) = $0 { interfaces } else { nil } }.last
    }

    private func defended(_ rig: Rig) -> Int {
        rig.networkDirectives.count { $0 == .defend(ScopedAddress(address(240), on: 2)) }
    }

    /// A host that takes a free address is noticed at once, though the next probe is half an hour away.
    @Test func theLeaderNoticesAHostThatTakesAFreeAddress() {
        var rig = leader()
        #expect(watchedInterfaces(rig) == [2])
        for last in 240...250 { rig.send(.probed([.free(probe(last))])) }
        rig.send(.probed([.seen(probe(240), by: Self.foreignHost)]))
        #expect(warnings(rig).count == 1)
        rig.put(.named("web"))
        #expect(rig.address(of: "web") == "192.168.1.241")
    }

    /// A node that announces .240 for the Service web.
    private func owner() -> Rig {
        var rig = Rig.leader(services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(1))
        rig.clear()
        return rig
    }

    /// The other nodes announce their addresses once a minute each.
    @Test func aClaimToAnotherNodesAddressIsFilteredOut() {
        var rig = owner()
        rig.put(.named("remote"))
        rig.pass(.seconds(1))
        #expect(
            rig.address(of: "remote") == "192.168.1.241" && rig.node.layer2.announcer.current[probe(241).address] == nil
        )
        #expect(!rig.node.isRelevant(.probed([.seen(probe(241), by: Self.foreignHost)])))
        for last in [240, 242] {
            let claims = [241, last].map { Prober.Report.seen(probe($0), by: Self.foreignHost) }
            #expect(rig.node.isRelevant(.probed(claims)), "this node answers for .240, and .242 is free")
        }
        #expect(rig.node.isRelevant(.probed([.free(probe(241))])))
    }

    @Test func anOwnerDefendsItsAddressAndReportsTheConflict() {
        var rig = owner()
        rig.send(.probed([.seen(probe(240), by: Self.foreignHost)]))
        #expect(defended(rig) == 1)
        let text =
            "192.168.1.240 of \"default/web\" is also used by another host, b8:27:eb:12:34:56: give one of them another address"
        #expect(rig.events.map(\.reason) == ["AddressConflict"] && rig.messages == [text])
        #expect(rig.records.contains(.contested))
        #expect(rig.node.overview(at: rig.now).problems.contains { $0.contains("b8:27:eb:12:34:56") })
        // At most one defence in ten seconds (RFC 5227 section 2.4), and no second event.
        rig.pass(.milliseconds(9_900))
        rig.send(.probed([.seen(probe(240), by: Self.foreignHost)]))
        #expect(defended(rig) == 1)
        rig.pass(.milliseconds(200))
        rig.send(.probed([.seen(probe(240), by: Self.foreignHost)]))
        #expect(defended(rig) == 2 && rig.events.count == 1)
        #expect(rig.releases.isEmpty && rig.address(of: "web") == "192.168.1.240")
    }

    /// A router with proxy ARP.
    @Test(.slow) func aHostThatRepliesForEveryAddressIsReportedOnce() throws {
        var rig = Rig.leader()
        for last in 240...250 { rig.otherHosts[try #require(IPAddress("192.168.1.\(last)"))] = Self.foreignHost }
        rig.pass(.seconds(3_700))
        rig.clear()
        rig.put(.named("web"))
        rig.pass(.seconds(10))
        let problem = rig.node.overview(at: rig.now).services.first?.problem
        #expect(problem?.contains("answers ARP for every free address") == true, "\(problem ?? "")")
        #expect(problem?.contains("addresses: {probe: false}") == true)
        #expect(rig.events.count <= 2)
    }

    /// If the settings say so, no node announces an address after a failed defence, until the other host is gone.
    @Test func anAddressIsWithdrawnIfDefendingItFails() {
        let settings = Settings(nodeName: "pi1", installationID: "a", withdraws: true)
        var rig = Rig.leader(settings, services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(1))
        rig.answersProbes = false
        rig.clear()
        rig.send(.probed([.seen(probe(240), by: Self.foreignHost)]))
        #expect(defended(rig) == 1 && rig.releases.isEmpty)
        rig.pass(.seconds(1))
        rig.send(.probed([.seen(probe(240), by: Self.foreignHost)]))
        #expect(rig.releases.count == 1 && rig.events.map(\.reason) == ["AddressConflict", "AddressConflict"])
        #expect(rig.address(of: "web") == "192.168.1.240", "the Service keeps it")
        let shown = rig.node.overview(at: rig.now).services.first
        #expect(shown?.problem?.contains("another host also uses the address") == true)
        rig.clear()
        rig.pass(.seconds(299))
        #expect(!rig.networkDirectives.contains(.probe(probe(240))))
        rig.pass(.seconds(2))
        #expect(rig.networkDirectives.contains(.probe(probe(240))))
        rig.send(.probed([.used(probe(240), by: Self.foreignHost)]))
        #expect(rig.announcedAddresses.isEmpty)
        rig.clear()
        rig.pass(.seconds(301))
        #expect(rig.networkDirectives.contains(.probe(probe(240))))
        rig.send(.probed([.free(probe(240))]))
        #expect(rig.announcedAddresses.count == 1)
    }

    /// No node takes over a withdrawn address; the first node in the order probes for the other host.
    @Test func anAddressWithdrawnByAnotherNodeIsNotTakenOver() {
        var rig = owner()
        rig.send(Group.member("pi2"))
        rig.send(Group.claims([address(240)], by: "?", epoch: 9))
        #expect(rig.announcedAddresses.isEmpty && rig.releases.count == 1)
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty)
        rig.delete("web")
        rig.put(.named("api"))
        rig.putEndpoints("api", on: ["pi1"])
        rig.pass(.seconds(5))
        #expect(rig.announcedAddresses.count == 1, "another Service begins anew")
    }

    @Test func aNodeThatTakesAnAddressOverIsNoConflict() {
        var rig = owner()
        rig.renew("pi2")
        rig.send(.probed([.seen(probe(240), by: Self.peer)]))
        rig.send(.asked(.answered(Self.peerAddress, by: Self.peer)))
        rig.send(.asked(.ended(Self.peerAddress, answers: [Self.peer])))
        #expect(defended(rig) == 0 && rig.events.isEmpty)
        // The node's MAC address is known by now and is not resolved again.
        rig.clear()
        rig.send(.probed([.seen(probe(240), by: Self.peer)]))
        #expect(resolveRequests(rig).isEmpty && defended(rig) == 0)
    }

    /// The address's owner announces it, and that may be any node.
    @Test func theLeaderIgnoresClaimsToAnAddressThatItDoesNotAnnounce() {
        var rig = Rig.leader(services: [.named("web")])
        rig.clear()
        rig.send(.probed([.seen(probe(240), by: Self.peer)]))
        #expect(resolveRequests(rig).isEmpty && warnings(rig).isEmpty && defended(rig) == 0)
    }

    @Test func aNodeThatNeitherLeadsNorAnnouncesDoesNotWatchForClaims() {
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: .never))
        rig.send(.pools(Rig.pool, from: .file))
        rig.put(.named("web", ingress: ["192.168.1.240"]))
        rig.sync()
        rig.pass(.seconds(1))
        #expect(watchedInterfaces(rig) == nil)
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(15))
        #expect(watchedInterfaces(rig) == [2])
        rig.delete("web")
        #expect(watchedInterfaces(rig) == [])
    }

    @Test func theLeaderWatchesTheInterfacesInThePoolsSubnets() {
        let links = [Rig.link(), Rig.link(3, "eth1", "10.9.0.1/24"), Rig.link(4, "eth2", "192.168.1.12/25")]
        var rig = Rig(links: links)
        rig.send(.pools(Rig.pool, from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        #expect(watchedInterfaces(rig) == [2])
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.110"), from: .file))
        #expect(watchedInterfaces(rig) == [2, 4])
    }
}
