import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Membership
@testable import SWIM

@Suite struct MemberTableTests {
    private func changed(
        _ name: String, _ status: SWIM.Member.Status, at address: String = "192.168.1.12:7946"
    ) -> Balancer.Event {
        let address = SocketAddress(address) ?? SocketAddress(.v4(IPv4Address(rawValue: 0)), port: 0)
        return .gossip(.changed(SWIM.Member(name: name, address: address, status: status)))
    }

    private func lines(_ rig: Rig) -> [String] {
        rig.directives.compactMap {
            if case .record(let record) = $0, record.message.hasPrefix("gossip: ") { record.message } else { nil }
        }
    }

    // MARK: Members

    @Test func aMemberIsPingedLessWhileItsHeartbeatsArrive() {
        var rig = Rig.leader()
        func spared() -> [String]? {
            rig.directives.compactMap { if case .gossip(.knownAlive(let names)) = $0 { names } else { nil } }.last
        }
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.steady("pi2", true)))
        #expect(spared() == ["pi2"])
        rig.send(.heartbeat(.lost("pi2")))
        #expect(spared() == [])
    }

    @Test func eachChangeOfAnotherMemberIsLoggedOnce() {
        var rig = Rig.leader()
        rig.clear()
        rig.send(changed("pi1", .alive, at: "192.168.1.11:7946"))
        rig.send(changed("pi2", .alive))
        rig.send(changed("pi2", .alive))
        rig.send(changed("pi2", .suspect))
        rig.send(changed("pi2", .alive))
        rig.send(changed("pi2", .alive, at: "192.168.1.13:7946"))
        rig.send(changed("pi2", .suspect, at: "192.168.1.13:7946"))
        rig.send(changed("pi2", .dead, at: "192.168.1.13:7946"))
        rig.send(changed("pi3", .left))
        #expect(
            lines(rig) == [
                "gossip: member \"pi2\" is alive at 192.168.1.12:7946",
                "gossip: member \"pi2\" does not answer at 192.168.1.12:7946",
                "gossip: member \"pi2\" is alive at 192.168.1.12:7946",
                "gossip: member \"pi2\" is alive at 192.168.1.13:7946",
                "gossip: member \"pi2\" does not answer at 192.168.1.13:7946",
                "gossip: member \"pi2\" is dead: it did not answer at 192.168.1.13:7946",
                "gossip: member \"pi3\" has left",
            ])
        #expect(
            rig.records == [
                .memberAlive, .memberSuspected, .memberAlive, .memberAlive, .memberSuspected, .memberDead, .memberLeft,
            ])
    }

    @Test func theOverviewShowsEachMembersStatusAndItsAge() {
        var rig = Rig.leader()
        let began = rig.now
        rig.send(changed("pi2", .alive))
        rig.send(changed("pi1", .alive, at: "192.168.1.11:7946"))
        rig.pass(.seconds(7))
        // An update with the same status does not reset the time.
        rig.send(changed("pi2", .alive))
        rig.send(changed("pi3", .suspect, at: "[fd00::13]:7946"))
        rig.pass(.milliseconds(2_900))
        #expect(
            rig.node.overview(at: began.advanced(by: .milliseconds(9_900))).gossip == [
                Overview.GossipMember(name: "pi1", status: "alive", address: "192.168.1.11:7946", seconds: 9),
                Overview.GossipMember(name: "pi2", status: "alive", address: "192.168.1.12:7946", seconds: 9),
                Overview.GossipMember(name: "pi3", status: "suspect", address: "[fd00::13]:7946", seconds: 2),
            ])
        rig.send(.gossip(.forgotten("pi3")))
        #expect(rig.node.overview(at: rig.now).gossip.map(\.name) == ["pi1", "pi2"])
    }

    @Test func aMembersLongerTimeoutIsLoggedAndShown() {
        var rig = Rig.leader()
        rig.send(changed("pi2", .alive))
        rig.clear()
        rig.send(.gossip(.stretched("pi2", by: 3)))
        #expect(rig.node.overview(at: rig.now).gossip.map(\.stretch) == [3])
        rig.send(.gossip(.stretched("pi2", by: 1)))
        #expect(rig.node.overview(at: rig.now).gossip.map(\.stretch) == [nil])
        rig.send(.gossip(.stretched("pi9", by: 3)))
        #expect(
            lines(rig) == [
                "gossip: member \"pi2\" answers slowly, or its link loses packets: its timeout is now 3 times the usual one",
                "gossip: member \"pi2\" answers at normal speed again",
            ])
    }

    @Test func aDuplicateNodeNameIsLoggedOncePerAddress() {
        var rig = Rig.leader()
        rig.clear()
        let address = SocketAddress(.v4(IPv4Address(rawValue: 0xC0A8_0163)), port: 7946)
        rig.send(.gossip(.nameTaken(by: address)))
        rig.send(.gossip(.nameTaken(by: address)))
        #expect(rig.records == [.nameTaken])
        rig.send(.gossip(.nameTaken(by: SocketAddress(address.address, port: 1))))
        #expect(rig.records == [.nameTaken, .nameTaken])
    }

    @Test func cpuStarvationIsLoggedOnceAMinute() {
        var rig = Rig.leader()
        rig.clear()
        rig.send(.gossip(.late(by: .milliseconds(2_345))))
        rig.pass(.seconds(59))
        rig.send(.gossip(.late(by: .seconds(1))))
        #expect(lines(rig) == ["gossip: this daemon was paused or starved of CPU for 2345 ms"])
        rig.pass(.seconds(1))
        rig.send(.gossip(.late(by: .seconds(1))))
        #expect(rig.records.count { $0 == .starved } == 2)
    }

    /// Gossip metadata has room for only a few networks, and the pool's network must be among them.
    @Test func aNodeWithManyBridgesStillPublishesThePoolsNetwork() throws {
        let bridges = (0..<40).map { Rig.link(UInt32(3 + $0), "br-\($0)", "172.\(17 + $0).0.1/16") }
        var rig = Rig.leader()
        rig.send(.links([Rig.link()] + bridges))
        var told: [NodeAttributes] = []
        for case .gossip(.metadata(let bytes)) in rig.directives {
            #expect(bytes.count <= 512)
            if let metadata = GossipMetadata(bytes) { told.append(metadata.attributes) }
        }
        let presence = try #require(told.last)
        let lan = try #require(Prefix("192.168.1.11/24"))
        #expect(presence.prefixes.contains(lan) && presence.prefixes.count > 20)
        #expect(rig.node.nodes.memberTable.publishedMetadata?.attributes == presence, "no more is believed to be told")
    }

    // MARK: Leaving

    @Test func aStoppedDaemonLeavesTheGroupBeforeItExits() {
        var rig = Rig.leader()
        rig.send(changed("pi2", .alive))
        rig.clear()
        rig.send(.stop)
        rig.pass(.milliseconds(100))
        #expect(rig.directives.contains(.gossip(.leave)))
        #expect(rig.directives.last != .exit)
        rig.send(.gossip(.hasLeft))
        #expect(rig.directives.last == .exit)
        #expect(rig.now < Instant.zero.advanced(by: .seconds(2)))
    }

    @Test func anUnconfirmedLeaveDelaysTheExitByTwoAndAHalfSecondsAtMost() {
        var rig = Rig.leader()
        rig.send(changed("pi2", .alive))
        rig.clear()
        rig.send(.stop)
        rig.pass(.milliseconds(2_400))
        #expect(rig.directives.last != .exit)
        rig.pass(.milliseconds(100))
        #expect(rig.directives.last == .exit)
    }

    @Test func theDaemonAlsoLeavesTheGroupWithoutTheAPIServer() {
        var rig = Rig.leader()
        rig.send(changed("pi2", .alive))
        rig.send(.change(.interrupted(.lease, reason: "gone")))
        rig.clear()
        rig.send(.stop)
        rig.pass(.milliseconds(50))
        #expect(rig.directives.contains(.gossip(.leave)))
        #expect(rig.directives.last != .exit)
        rig.send(.gossip(.hasLeft))
        #expect(rig.directives.last == .exit)
    }

    @Test func noLeaveMessageIsSentWithoutLivePeers() {
        var rig = Rig.leader()
        rig.send(changed("pi1", .alive))
        rig.send(changed("pi2", .dead))
        rig.clear()
        rig.send(.stop)
        rig.pass(.milliseconds(100))
        #expect(!rig.directives.contains(.gossip(.leave)))
        #expect(rig.directives.last == .exit)
    }

    @Test func aRestartDoesNotLeaveTheGroup() {
        var rig = Rig.leader()
        rig.send(changed("pi2", .alive))
        rig.clear()
        rig.send(.restart)
        #expect(!rig.directives.contains(.gossip(.leave)))
        #expect(rig.directives.last == .exit)
    }

    // MARK: The Secret

    private static let secret = ObjectKey(namespace: "metallb-system", name: "memberlist")

    private func leaderWithSecretName() -> Rig {
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", gossipSecret: Self.secret))
        rig.send(.pools(Rig.pool, from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        rig.clear()
        return rig
    }

    private func secretCreations(_ rig: Rig) -> [WriteID] {
        rig.directives.compactMap { if case .createSecret(let id, Self.secret) = $0 { id } else { nil } }
    }

    @Test func theLeaderCreatesAMissingSecret() {
        var rig = leaderWithSecretName()
        rig.pass(.seconds(60))
        #expect(secretCreations(rig).isEmpty, "it is not known to be missing")
        rig.send(.change(.synced(.secret)))
        #expect(secretCreations(rig).count == 1)
        rig.pass(.seconds(60))
        #expect(secretCreations(rig).count == 1, "one write at a time")
    }

    @Test func anExistingSecretIsLeftAlone() {
        var rig = leaderWithSecretName()
        let metadata = rig.meta("metallb-system", "memberlist")
        rig.send(.change(.upserted(.secret(Secret(metadata: metadata, secretKey: nil)))))
        rig.send(.change(.synced(.secret)))
        rig.pass(.seconds(60))
        #expect(secretCreations(rig).isEmpty)
    }

    @Test func aFollowerCreatesNoSecret() {
        var rig = Rig(
            Settings(nodeName: "pi1", installationID: "a", allocation: .never, gossipSecret: Self.secret))
        rig.sync()
        rig.send(.change(.synced(.secret)))
        rig.pass(.seconds(60))
        #expect(secretCreations(rig).isEmpty)
    }

    @Test func aDeletedSecretIsRecreatedAfterADelay() {
        var rig = leaderWithSecretName()
        let metadata = rig.meta("metallb-system", "memberlist")
        rig.send(.change(.upserted(.secret(Secret(metadata: metadata, secretKey: [1])))))
        rig.send(.change(.synced(.secret)))
        rig.send(.change(.deleted(.secret, Self.secret)))
        rig.pass(.milliseconds(9_900))
        #expect(secretCreations(rig).isEmpty, "whoever deleted it may be about to put another in its place")
        rig.pass(.milliseconds(200))
        #expect(secretCreations(rig).count == 1)
    }

    @Test func aRefusedWriteIsReportedAndRetried() throws {
        var rig = leaderWithSecretName()
        rig.send(.change(.synced(.secret)))
        let message = "secrets is forbidden"
        rig.send(.wrote(try #require(secretCreations(rig).first), .forbidden(message: message)))
        rig.pass(.milliseconds(9_900))
        #expect(secretCreations(rig).count == 1)
        #expect(
            rig.node.problems == [
                "cannot create the gossip Secret: \(message); grant lbd its RBAC permissions with `lbd enroll`"
            ])
        rig.pass(.milliseconds(200))
        #expect(secretCreations(rig).count == 2)
        rig.send(.wrote(try #require(secretCreations(rig).last), .done(nil)))
        #expect(rig.node.problems == [])
    }
}
