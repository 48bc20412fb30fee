import ARP
import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// While all is well, the renewal of a Lease only moves deadlines.
@Suite struct LeaseRenewalTests {
    /// A follower whose gossip reaches the leader, pi2.
    private func follower() throws -> Rig {
        var rig = Rig()
        rig.send(.pools(Rig.pool, from: .file))
        rig.putLease("lbd-controller") { $0.holderIdentity = "pi2_b" }
        rig.renew("pi2")
        rig.sync()
        let address = try #require(SocketAddress("192.168.1.12:7946"))
        rig.send(.gossip(.changed(SWIM.Member(name: "pi2", listeningAt: address))))
        for _ in 0..<6 {
            rig.pass(.seconds(2))
            rig.putLease("lbd-controller") { _ in }
        }
        try #require(rig.node.problems == [])
        return rig
    }

    /// Whether `event` is followed by the other steps of a turn, one of which moves the deadline of the view.
    private func runsDueWork(_ rig: inout Rig, _ event: (inout Rig) -> Void) -> Bool {
        rig.pass(.milliseconds(1))
        rig.send(.timer)
        rig.now = rig.now.advanced(by: .milliseconds(1))
        let before = rig.node.nodes.freshness.nextDeadline
        event(&rig)
        return rig.node.nodes.freshness.nextDeadline != before
    }

    @Test func aRenewalWithoutNewsRunsNoOtherStep() throws {
        var rig = try follower()
        #expect(!runsDueWork(&rig) { $0.putLease("lbd-controller") { _ in } })
        #expect(!runsDueWork(&rig) { $0.renew("pi2") })
        #expect(!runsDueWork(&rig) { $0.putLease("lbd-node-pi1") { _ in } })
    }

    @Test func neitherDoesASuccessfulReplyCheck() throws {
        var rig = try follower()
        func runsDueWork(after event: Balancer.Event) -> Bool {
            self.runsDueWork(&rig) {
                // Otherwise the deadline of the view has no reason to move.
                $0.putLease("lbd-controller") { _ in }
                $0.send(event)
            }
        }
        let (address, mac) = (try #require(IPAddress("192.168.1.240")), MACAddress(rawValue: 0x0200_0000_0001))
        let report = ReplyCheckReport(address: address, receivesReplies: true, macAddresses: [mac])
        #expect(!runsDueWork(after: .posted(DirectMessage(sender: "pi2", .replyCheckReport(report.bytes)).bytes)))
        let probe = ScopedAddress(address, on: 2)
        #expect(runsDueWork(after: .asked(.answered(probe, by: mac))), "another part has asked")
        var rng = PRNG(seed: 1)
        rig.node.layer2.ownership.replyCheck.recordProbeAndScheduleNext(
            of: ReplyCheck.Target(scopedAddress: probe, owner: "pi2"), at: rig.now, using: &rng)
        #expect(!runsDueWork(after: .asked(.answered(probe, by: mac))))
    }

    @Test func aRenewalWithNewsDoes() throws {
        var rig = try follower()
        #expect(runsDueWork(&rig) { $0.renew("pi2", addresses: "192.168.1.22/24") })
        #expect(runsDueWork(&rig) { $0.renew("pi3") })
        #expect(runsDueWork(&rig) { $0.renew("pi3") }, "only its Lease shows that pi3 lives")
    }

    @Test func renewalsKeepTheViewCurrentAndTheLeaderInPlace() throws {
        var rig = try follower()
        for _ in 0..<30 {
            rig.pass(.seconds(2))
            rig.putLease("lbd-controller") { _ in }
            #expect(rig.node.nodes.freshness.isCurrent && !rig.node.allocation.holdsLeaderLease)
        }
    }

    @Test func aReleasedLeaseIsAcquiredAtOnce() throws {
        var rig = try follower()
        rig.putLease("lbd-controller") { $0.holderIdentity = "" }
        rig.pass(.milliseconds(200))
        #expect(rig.node.allocation.holdsLeaderLease)
    }
}
