import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Layer2
@testable import Membership

/// With thousands of addresses, no step may take so long, or send so much, that it causes another failure.
extension OwnershipTests {
    @Test func theEndOfAResyncEvaluatesOnlyLostAddressesAtOnce() {
        var rig = pair()
        rig.send(.heartbeat(.late(by: .seconds(3))))
        rig.node.layer2.announcer.backlog.pacer.limit = 1
        let lost = Array(Self.first.suffix(3))
        rig.send(Group.claims(lost, by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        #expect(rig.networkDirectives.contains(.answer(true)))
        #expect(rig.announcedAddresses == Set(Self.first).subtracting(lost))
        #expect(rig.node.layer2.announcer.backlog.waiting.count > Self.addresses.count / 2)
    }

    @Test func aLongSyncReplyIsSentOnceAndInBursts() {
        var rig = pair()
        let many = (0..<2_000).map { IPAddress.v4(IPv4Address(rawValue: 0x0A00_0000 + $0)) }
        rig.send(Group.claims(many, by: "pi2"))
        rig.clear()
        var parts: [DirectMessage.Body] {
            rig.posted.filter { $0.to == .member("pi3") }.map(\.message.body).filter {
                if case .metadata = $0 { false } else { true }
            }
        }
        for _ in 0..<2 { rig.send(Group.syncRequest(from: "pi3", id: 5)) }
        #expect(parts.count == SyncReplyQueue.burstSize)
        rig.pass(SyncReplyQueue.period * 4)
        #expect(Set(rig.ownerRecordsSent(to: .member("pi3")).keys) == Set(many + Self.addresses))
        #expect(Set(parts).count == parts.count)
        #expect(parts.firstIndex { if case .syncReply(_, to: 5) = $0 { true } else { false } } == parts.count - 1)
    }

    /// A node may lose thousands of addresses in hundreds of messages.
    @Test func aReleaseNoticeDoesNotRepeatEarlierOnes() {
        var rig = pair()
        for address in Self.first {
            rig.clear()
            rig.send(Group.claims([address], by: "pi2", epoch: 2))
            #expect(Array(rig.ownerRecordsSent(to: .member("pi2")).keys) == [address])
        }
        rig.pass(.milliseconds(200))
        #expect(Set(rig.ownerRecordsSent(to: .member("pi2")).keys) == Set(Self.first))
    }
}
