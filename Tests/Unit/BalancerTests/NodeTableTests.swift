import Heartbeat
import KubeWatch
import SWIM
import TestTier
import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// Which nodes count as alive by their Leases, the gossip and the heartbeats, and how that moves addresses.
@Suite struct NodeTableTests {
    private static let names = (0..<40).map { "service-\($0)" }

    /// pi1, which leads, beside pi2 with a Lease; forty Services, of which each has its share.
    private func pair() -> Rig {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.149"))
        rig.renew("pi2")
        for name in Self.names {
            rig.put(.named(name))
            rig.putEndpoints(name, on: ["pi1"])
        }
        return rig
    }

    private func claimCounts(_ rig: Rig) -> [Int] {
        rig.directives.compactMap { if case .heartbeat(.claims(let count, digest: _)) = $0 { count } else { nil } }
    }

    private func announcedCount(_ rig: Rig) -> Int { rig.node.layer2.announcer.current.count }

    @Test func anOwnerThatMissesHeartbeatsIsReplacedAtOnce() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        let share = announcedCount(rig)
        #expect(share > 0 && share < Self.names.count)
        rig.clear()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        #expect(announcedCount(rig) == Self.names.count)
        #expect(rig.records.contains(.nodeSilent))
        rig.send(.heartbeat(.heard("pi2")))
        #expect(rig.records.contains(.nodeHeard))
    }

    /// pi2 has lost its network, and the gossip with it, but has published that in its Lease.
    @Test func leaseAttributesApplyIfTheyAreNewerThanTheGossips() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        let share = announcedCount(rig)
        rig.renew("pi2", addresses: "edition:7.1")
        #expect(announcedCount(rig) == Self.names.count)
        // A later gossip update applies again.
        rig.send(Group.returned("pi2", sequence: 2))
        #expect(rig.node.nodes.table.live["pi2"]?.prefixes.map(\.description) == ["192.168.1.12/24"])
        #expect(share < Self.names.count)
    }

    /// The API server may be slower than the gossip, and an earlier daemon's Lease says nothing about the current one.
    @Test(.slow, arguments: ["edition:7.0", "edition:8.5", "edition:7", "edition:x.1", ""])
    func outdatedLeaseAttributesAreIgnored(words: String) {
        var rig = pair()
        rig.send(Group.member("pi2"))
        let share = announcedCount(rig)
        rig.renew("pi2", addresses: words)
        #expect(announcedCount(rig) == share)
    }

    @Test func aDeadMemberLosesItsAddressesAndASuspectOneDoesNot() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        let share = announcedCount(rig)
        rig.send(Group.member("pi2", .suspect))
        #expect(announcedCount(rig) == share)
        rig.send(Group.member("pi2", .dead))
        #expect(announcedCount(rig) == Self.names.count)
    }

    /// The missed heartbeats show the failure long before the gossip does.
    @Test func gossipUpdatesAboutAnUnreachableOwnerChangeNothing() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        for status in [SWIM.Member.Status.suspect, .alive, .suspect, .dead] {
            rig.send(Group.member("pi2", status))
            #expect(announcedCount(rig) == Self.names.count)
        }
    }

    /// systemd restarts a crashed daemon a moment later, and the addresses that it announced have no owner.
    @Test func aNewDaemonThatIsNotParticipatingYetOwnsNoAddress() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(Group.member("pi2", isParticipating: false, instance: 8))
        #expect(announcedCount(rig) == Self.names.count)
    }

    /// Clients believe whoever announced last.
    @Test func addressesAreReannouncedIfAnotherNodeMayHaveAnnouncedThem() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.clear()
        rig.send(.heartbeat(.heard("pi2")))
        #expect(rig.networkDirectives.contains(.announceAll))
        rig.clear()
        rig.send(Group.member("pi2", .suspect))
        rig.send(Group.member("pi2"))
        #expect(!rig.networkDirectives.contains(.announceAll))
    }

    @Test func failoverWorksWithoutTheAPIServer() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        for kind in [Kind.service, .endpointSlice, .node, .lease] {
            rig.send(.change(.interrupted(kind, reason: "gone")))
        }
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        #expect(announcedCount(rig) == Self.names.count)
    }

    /// A firewall blocks the node's gossip port, so only its Lease shows that it is alive.
    @Test func aNodeThatKeepsRenewingItsLeaseIsAlive() {
        var rig = pair()
        let share = announcedCount(rig)
        rig.send(Group.member("pi2"))
        rig.send(Group.member("pi2", .dead))
        #expect(announcedCount(rig) == Self.names.count)
        // A renewal that was in flight when the node died.
        rig.pass(.seconds(2))
        rig.renew("pi2")
        #expect(announcedCount(rig) == Self.names.count)
        rig.pass(.seconds(2))
        rig.renew("pi2")
        #expect(announcedCount(rig) == share)
    }

    /// The daemon has renewed its Lease, this node's watch has missed that, and then the daemon has ended.
    @Test(arguments: [Member.Status.left, .dead], [true, false])
    func anOldRenewalRevivesNobody(status: Member.Status, isInterrupted: Bool) {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.answersLeases = false
        if isInterrupted { rig.send(.change(.interrupted(.lease, reason: "gone"))) }
        rig.send(Group.member("pi2", status))
        rig.pass(.seconds(8))
        rig.renew("pi1", addresses: "192.168.1.11/24")
        rig.renew("pi2")
        if isInterrupted { rig.send(.change(.synced(.lease))) }
        rig.pass(.seconds(5))
        #expect(announcedCount(rig) == Self.names.count && rig.node.view.liveNodes == ["pi1"])
    }

    @Test(arguments: [7, 8]) func onlyAnotherProcessRenewsALeaseAfterAStop(process: Int) {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(Group.member("pi2", .left))
        rig.pass(.seconds(5))
        rig.renew("pi2", addresses: "192.168.1.12/24,edition:\(process).1")
        #expect(rig.node.view.liveNodes.contains("pi2") == (process == 8))
    }

    /// The elections, the features and the status go by one verdict.
    @Test func aNodeIsAliveForAllOrForNone() {
        var rig = pair()
        func verdicts() -> Set<Bool?> {
            [
                rig.node.view.liveNodes.contains("pi2"), rig.node.view.hosts["pi2"]?.isDaemonAlive,
                rig.node.overview(at: rig.now).members.first { $0.name == "pi2" }?.isAlive,
            ]
        }
        #expect(verdicts() == [true], "by its Lease alone")
        for status in [Member.Status.alive, .suspect, .dead] {
            rig.send(Group.member("pi2", status))
            #expect(verdicts() == [status != .dead], "\(status)")
        }
    }

    @Test func aLeaseDoesNotOutliveItsHost() throws {
        var rig = pair()
        rig.send(Group.member("pi2"))
        var node = Node(metadata: rig.meta("", "pi2"))
        node.internalAddresses = [try #require(IPAddress("192.168.1.12"))]
        rig.send(.change(.upserted(.node(node))))
        rig.send(Group.member("pi2", .dead))
        rig.pass(.seconds(5))
        rig.renew("pi2")
        #expect(rig.node.view.hosts["pi2"]?.daemon == .joining)
        for _ in 0..<2 {
            rig.send(.asked(.ended(ScopedAddress(node.internalAddresses[0], on: 2), answers: [])))
            rig.pass(.seconds(1))
        }
        #expect(rig.node.view.liveNodes == ["pi1"] && announcedCount(rig) == Self.names.count)
    }

    /// The addresses for which `node` ranks first among all three nodes.
    private func share(of node: String, among rig: Rig) -> Set<IPAddress> {
        let addresses = rig.occupied
        return addresses.filter { Election.sortedByHash(["pi1", "pi2", "pi3"], for: $0.description).first == node }
    }

    /// pi3 gets no owner records and goes by the order. The addresses that it does not rank first for do not move.
    @Test func aNodeWithoutGossipGetsTheAddressesThatItRanksFirstFor() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        #expect(announcedCount(rig) == Self.names.count)
        rig.send(.heartbeat(.heard("pi2")))
        let lost = share(of: "pi3", among: rig)
        rig.renew("pi3")
        rig.pass(.seconds(5))
        #expect(announcedCount(rig) == Self.names.count, "it may have died")
        rig.renew("pi3")
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == rig.occupied.subtracting(lost))
        #expect(!lost.isEmpty && !share(of: "pi2", among: rig).isEmpty)
    }

    /// Gossip updates may be late between two nodes that reach each other, or for a node that has just started.
    @Test func aNodeThatRepliesDirectlyIsARecordPeer() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.send(.heartbeat(.heard("pi2")))
        rig.renew("pi3")
        rig.send(Group.claims([], by: "pi3", replyingTo: rig.syncRequestID))
        rig.renew("pi3")
        for _ in 0..<5 {
            rig.pass(.seconds(1))
            rig.send(.heartbeat(.heard("pi3")))
        }
        #expect(announcedCount(rig) == Self.names.count)
        // pi3's heartbeats stop, but its Lease is still renewed.
        rig.renew("pi3")
        rig.pass(.seconds(5))
        #expect(rig.announcedAddresses == rig.occupied.subtracting(share(of: "pi3", among: rig)))
    }

    /// All nodes are ranked by MetalLB's hash order.
    @Test func aSpeakerOfMetalLBHasItsShare() {
        var rig = pair()
        rig.send(Group.member("pi2"))
        let share = announcedCount(rig)
        rig.send(Group.member("pi3", isParticipating: nil))
        #expect(announcedCount(rig) < share)
    }

    @Test func aNodePublishesItsParticipationAndAttributes() {
        var rig = Rig()
        func told() -> [GossipMetadata] {
            rig.directives.compactMap {
                if case .gossip(.metadata(let bytes)) = $0 { GossipMetadata(bytes) } else { nil }
            }
        }
        #expect(told().last?.isParticipating == false)
        rig.send(.pools(Rig.pool, from: .file))
        rig.sync()
        #expect(told().last?.isParticipating == true)
        #expect(told().last?.attributes == NodeAttributes("192.168.1.11/24,current" + Rig.attributesSuffix))
        rig.send(.stop)
        #expect(told().last?.isParticipating == false)
    }

    @Test func theFailureDetectorGetsTheMembersAndThisNodesClaims() {
        var rig = pair()
        #expect(claimCounts(rig).last == announcedCount(rig))
        #expect(rig.directives.contains(.beat(on: [2])))
        rig.clear()
        rig.send(Group.member("pi2"))
        rig.send(Group.member("pi3", isParticipating: nil))
        #expect(rig.directives.contains(.heartbeat(.members(["pi2": 7]))), "a speaker of MetalLB does not beat")
        #expect(claimCounts(rig).last == announcedCount(rig))
        rig.clear()
        rig.send(Group.member("pi2", .dead))
        #expect(rig.directives.contains(.heartbeat(.members([:]))))
        rig.send(.restart)
        #expect(rig.directives.contains(.heartbeat(.pause(.seconds(5)))))
    }

    @Test func metadataOfManyAddressesIsCutToWhatFits() throws {
        let prefixes = (0..<64).compactMap { Prefix("fd00:0:0:\($0)::\($0 + 1)/64") }
        let metadata = GossipMetadata(
            instance: .max, isParticipating: true,
            attributes: NodeAttributes(prefixes: prefixes, hasNamedInterface: true))
        #expect(metadata.bytes.count <= 512)
        let read = try #require(GossipMetadata(metadata.bytes))
        #expect(read.instance == .max && read.isParticipating && read.attributes.hasNamedInterface)
        #expect(read.attributes.prefixes == Array(prefixes.prefix(read.attributes.prefixes.count)))
        #expect(read.attributes.prefixes.count > 20)
        #expect(
            GossipMetadata([]) == nil && GossipMetadata(Array("lbd".utf8)) == nil
                && GossipMetadata(Array("serf".utf8)) == nil)
    }
}
