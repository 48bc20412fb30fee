import BGP
import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Layer2

/// The addresses that any node announces.
extension ClusterViewTests {
    private static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01F0))

    private func announced(_ rig: Rig) -> [String] { rig.node.view.announced.map(\.description) }

    @Test func anAddressIsAnnouncedWhileItHasAnEndpoint() {
        var rig = Rig.leader(services: [.named("web")])
        #expect(announced(rig).isEmpty)
        rig.putEndpoints("web", on: ["pi1"])
        #expect(announced(rig) == ["192.168.1.240"] && rig.changes.contains(.announced))
        rig.putEndpoints("web", on: ["pi1"], areServing: false)
        #expect(announced(rig).isEmpty)
        rig.putEndpoints("web", on: ["pi1"])
        rig.changes = []
        rig.delete("web")
        #expect(announced(rig).isEmpty && rig.changes.contains(.announced))
    }

    @Test func aFailoverDoesNotChangeWhatIsAnnounced() {
        var rig = Rig.leader(services: [.named("web")])
        rig.renew("pi2")
        rig.send(Group.member("pi2"))
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 9))
        rig.putEndpoints("web", on: ["pi1", "pi2"])
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 20))
        #expect(rig.announcedAddresses.isEmpty && announced(rig) == ["192.168.1.240"])
        rig.changes = []
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        #expect(rig.announcedAddresses == [Self.address] && !rig.changes.contains(.announced))
    }

    @Test func aWithdrawnAddressIsNotAnnounced() {
        var rig = Rig.leader(services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        rig.send(Group.member("pi2"))
        rig.send(Group.claims([Self.address], by: OwnerRecord.conflicted, epoch: 9))
        #expect(announced(rig).isEmpty)
    }

    @Test func aRouteCountsAsAnnounced() {
        let ranges = [AddressRange(text: "10.9.0.0/24")].compactMap { $0 }
        let pool = Pool(name: "far", announcementProtocol: .bgp, ranges: ranges, advertisements: [Advertisement()])
        let router = Peer(localASN: 64_512, peerASN: 64_513, address: .v4(IPv4Address(rawValue: 0xC0A8_0101)))
        var rig = Rig.leader(pools: Pools(pools: [pool], peers: [router]), services: [.named("web")])
        rig.putEndpoints("web", on: ["pi2"])
        #expect(announced(rig) == ["10.9.0.0"])
    }

    @Test func anInheritedAddressIsAnnouncedBeforeTheLists() {
        let rig = Rig(handover: RestartHandover(claims: [ScopedAddress(Self.address, on: 2)], leftAt: .zero))
        #expect(announced(rig) == ["192.168.1.240"])
    }

    @Test func aSavedAddressIsAnnouncedInAnOfflineStart() {
        var rig = Rig(saved: Saved(announced: [:], remembered: [Self.address: [.named("web")]]))
        rig.send(.pools(Rig.pool, from: .file))
        #expect(announced(rig).isEmpty)
        rig.pass(OfflineStart.serverTimeout)
        #expect(announced(rig) == ["192.168.1.240"])
        rig.sync()
        rig.pass(.seconds(2))
        #expect(announced(rig).isEmpty, "the Service was deleted meanwhile")
    }
}
