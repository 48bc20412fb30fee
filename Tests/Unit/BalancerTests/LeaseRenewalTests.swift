import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer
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
