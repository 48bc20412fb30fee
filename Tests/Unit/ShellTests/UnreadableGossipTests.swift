import Testing
import Wire

@testable import Discovery
@testable import SWIM
@testable import Shell

/// Unreadable gossip is a problem if it comes from a node of this cluster, but not from an unknown sender.
@Suite struct UnreadableGossipTests {
    private func host(_ number: UInt32) -> IPAddress { .v4(IPv4Address(rawValue: 0xC0A8_0200 + number)) }

    private func time(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

    @Test func anUnknownSenderIsReportedOnceAndIsNoProblem() {
        var gossip = UnreadableGossip()
        #expect(gossip.recordAndReturnNewOutsiders([host(50)], isOfGroup: { _ in false }, at: time(10)) == [host(50)])
        #expect(
            gossip.recordAndReturnNewOutsiders([host(50), host(51)], isOfGroup: { _ in false }, at: time(20)) == [
                host(51)
            ])
        #expect(gossip.member == nil && gossip.unknownSenders == [host(50), host(51)])
        let many = (60..<100).map { host($0) }
        #expect(gossip.recordAndReturnNewOutsiders(many, isOfGroup: { _ in false }, at: time(30)).count == 14)
    }

    /// The sender may be switched off for good, and others may come.
    @Test func anUnknownSenderThatHasStoppedIsForgotten() {
        var gossip = UnreadableGossip()
        _ = gossip.recordAndReturnNewOutsiders((50..<66).map { host($0) }, isOfGroup: { _ in false }, at: time(10))
        #expect(
            gossip.recordAndReturnNewOutsiders([host(50), host(70)], isOfGroup: { _ in false }, at: time(3600)).isEmpty)
        #expect(gossip.recordAndReturnNewOutsiders([host(70)], isOfGroup: { _ in false }, at: time(3610)) == [host(70)])
        #expect(gossip.unknownSenders == [host(50), host(70)])
    }

    /// Also while an unknown sender gossips all the time.
    @Test func aNodeWithAnotherSecretIsAProblemUntilItIsMended() {
        var gossip = UnreadableGossip()
        let node = host(12)
        let isNode = { (host: IPAddress) in host == node }
        #expect(
            gossip.recordAndReturnNewOutsiders([host(12), host(50)], isOfGroup: isNode, at: time(10)) == [host(50)])
        #expect(gossip.member == host(12))
        _ = gossip.recordAndReturnNewOutsiders([host(50)], isOfGroup: isNode, at: time(69))
        #expect(gossip.member == host(12))
        _ = gossip.recordAndReturnNewOutsiders([host(50)], isOfGroup: isNode, at: time(70))
        #expect(gossip.member == nil)
    }

    /// The API server may tell later which hosts are nodes.
    @Test func anUnknownSenderThatTurnsOutToBeANodeIsAProblem() {
        var gossip = UnreadableGossip()
        _ = gossip.recordAndReturnNewOutsiders([host(12)], isOfGroup: { _ in false }, at: time(10))
        #expect(gossip.recordAndReturnNewOutsiders([host(12)], isOfGroup: { _ in true }, at: time(20)).isEmpty)
        #expect(gossip.member == host(12) && gossip.unknownSenders.isEmpty)
    }

    @Test func nodesLeasesAndMembersCountAsClusterHosts() throws {
        var book = PeerAddressBook(
            configured: [SocketAddress(host(1), port: 7946)], port: 7946, families: [.ipv4],
            remembered: ["old": SocketAddress(host(2), port: 7946)], at: .zero)
        book.setAddresses(ofNode: "a", [host(3)])
        book.setAddresses(ofNodeLease: "b", "\(host(4))/24,wired")
        book.updateMember(Member(name: "c", address: SocketAddress(host(5), port: 7946), status: .alive), at: .zero)
        #expect((1...5).allSatisfy { book.hosts.contains(host($0)) } && !book.hosts.contains(host(6)))
        book.setAddresses(ofNode: "a", nil)
        book.setAddresses(ofNodeLease: "b", nil)
        #expect(!book.hosts.contains(host(3)) && !book.hosts.contains(host(4)))
    }
}
