import Heartbeat
import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer

/// What this node reports when an address changes its owner.
@Suite struct MoveTests {
    private static let other = OwnershipTests.second

    private func moves(_ rig: Rig) -> [Move] {
        rig.directives.compactMap { if case .moved(let move) = $0 { move } else { nil } }
    }

    @Test func aFailoverIsReportedWithItsReasonAndDetectionTime() throws {
        var rig = OwnershipTests().pair()
        rig.pass(.seconds(2))
        rig.clear()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.pass(.milliseconds(900))
        #expect(moves(rig).isEmpty, "more may follow")
        rig.pass(.milliseconds(200))
        let move = try #require(moves(rig).first)
        #expect(moves(rig).count == 1 && move.addresses == Self.other)
        #expect(move.from == "pi2" && move.to == "pi1" && move.reason == .silent)
        #expect(move.silence == .milliseconds(214))
        #expect(move.services.count == Self.other.count)
        #expect(move.description.hasSuffix("failed over from \"pi2\" to \"pi1\": \"pi2\" is unreachable"))
    }

    @Test func takeoversByOtherNodesAreReportedToo() throws {
        var rig = OwnershipTests().pair()
        rig.renew("pi3")
        rig.send(Group.member("pi3"))
        rig.pass(.seconds(2))
        rig.clear()
        let address = try #require(Self.other.first)
        // The new owner's claim arrives before the old owner is found unreachable.
        rig.send(Group.claims([address], by: "pi3", epoch: 2))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.pass(.seconds(2))
        let move = try #require(moves(rig).first { $0.to == "pi3" })
        #expect(move.from == "pi2" && move.addresses == [address] && move.reason == .silent)
    }

    @Test func theFirstAnnouncementAndTheFinalWithdrawalAreReported() throws {
        var rig = Rig.leader(services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(2))
        let taken = try #require(moves(rig).first)
        #expect(taken.from == nil && taken.to == "pi1" && taken.reason == .new)
        #expect(taken.description == "\"pi1\" announces 192.168.1.240 of \"default/web\"")
        rig.clear()
        rig.delete("web")
        rig.pass(.seconds(2))
        let freed = try #require(moves(rig).first)
        #expect(freed.from == "pi1" && freed.to == nil && freed.reason == .unneeded)
        #expect(freed.description == "stopped announcing 192.168.1.240: no Service uses it")
    }

    @Test func aNewDaemonDoesNotReportExistingOwnersAsMoves() {
        var rig = Rig()
        rig.send(Group.member("pi2"))
        rig.send(Group.claims(Self.other, by: "pi2", epoch: 7))
        rig.pass(.seconds(3))
        #expect(moves(rig).isEmpty)
    }

    @Test func aLongAddressListIsTruncated() {
        let addresses = OwnershipTests.addresses
        let move = Move(addresses: addresses, services: [], from: "pi2", to: "pi1", reason: .stopped, at: .zero)
        #expect(
            move.description
                == "20 addresses (192.168.1.100, 192.168.1.101, 192.168.1.102, 192.168.1.103, "
                + "192.168.1.104, 192.168.1.105, 192.168.1.106, 192.168.1.107 and 12 more) moved from \"pi2\" to "
                + "\"pi1\": \"pi2\" was stopped")
    }
}
