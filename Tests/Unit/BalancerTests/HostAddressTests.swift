import ARP
import Heartbeat
import KubeWatch
import NetLink
import SWIM
import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// Addresses of the hosts themselves, without a Service and without the API server.
@Suite struct HostAddressTests {
    private static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01C8))
    private static let foreignHost = MACAddress(rawValue: 0x0242_FFFF_0001)
    private static let failure = CheckResult(.fails, reason: "connection refused")

    private static func settings(hasCluster: Bool = true, failsBack: Bool = false) -> Settings {
        var election = ElectionPolicy()
        election.failsBack = failsBack
        return Settings(
            nodeName: "pi1", installationID: "a", election: election, hostAddresses: [HostAddress([address])],
            hasCluster: hasCluster)
    }

    /// pi1 alone, which has the address.
    private func owner(_ settings: Settings = settings()) -> Rig {
        var rig = Rig(settings)
        rig.send(.checked(CheckResult(.passes), entry: 0))
        rig.pass(.seconds(4))
        #expect(rig.announcedAddresses == [Self.address])
        rig.clear()
        return rig
    }

    /// pi2's gossip update, with `mark` as the state of its check.
    private func other(_ mark: String) -> Balancer.Event {
        Group.member("pi2", isParticipating: false, attributes: "192.168.1.12/24,\(mark)192.168.1.200")
    }

    // MARK: The start

    @Test func aFirstServerAloneHasItsAddressBeforeThereIsACluster() {
        var rig = Rig(Self.settings())
        rig.send(.checked(Self.failure, entry: 0))
        rig.pass(.milliseconds(1_900))
        #expect(rig.announcedAddresses.isEmpty, "another node may have it")
        rig.pass(.milliseconds(200))
        #expect(rig.announcedAddresses == [Self.address])
        #expect(rig.claims == [ScopedAddress(Self.address, on: 2)])
        #expect(rig.networkDirectives.contains(.probe(ScopedAddress(Self.address, on: 2))))
        let range = AddressRange(Self.address, Self.address)
        #expect(rig.networkDirectives.first == range.map { .listen(for: [$0]) }, "the kernel's filters let it through")
    }

    /// All Raspberry Pis are called raspberrypi at first. The one with the lower address keeps the name.
    @Test(arguments: [("192.168.1.10", false), ("192.168.1.12", true)])
    func onlyOneOfTwoHostsWithTheSameNameAnnounces(other: String, answers: Bool) throws {
        var rig = owner(Self.settings(hasCluster: false))
        let address = SocketAddress(try #require(IPAddress(other)), port: 7946)
        for _ in 0..<4 {
            rig.send(.gossip(.nameTaken(by: address)))
            rig.pass(.seconds(2))
        }
        #expect(rig.announcedAddresses == (answers ? [Self.address] : []))
        let problems = rig.node.overview(at: rig.now).problems
        #expect(problems.contains { $0.contains("rename this host") } == !answers)
        rig.pass(.seconds(120))
        #expect(rig.announcedAddresses == [Self.address], "the other one is gone")
    }

    @Test func aStartingNodeLeavesTheAddressToItsOwner() {
        var rig = Rig(Self.settings())
        rig.send(.checked(CheckResult(.passes), entry: 0))
        rig.send(other("="))
        rig.send(Group.claims([Self.address], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty)
        #expect(rig.node.owner(of: Self.address) == "pi2")
    }

    @Test func anAddressThatAnotherHostUsesIsLeftToIt() {
        var rig = Rig(Self.settings())
        rig.otherHosts = [Self.address: Self.foreignHost]
        rig.pass(.seconds(30))
        #expect(rig.announcedAddresses.isEmpty && rig.records.count { $0 == .addressUsedElsewhere } == 1)
        #expect(rig.status?.contains("192.168.1.200 from hostAddresses is used by another host") == true)
        rig.otherHosts = [:]
        rig.pass(.seconds(11))
        #expect(rig.announcedAddresses == [Self.address])
    }

    @Test func aHostThatClaimedTheAddressLongAgoIsNoProblemAnyMore() {
        var rig = owner(Self.settings(hasCluster: false))
        rig.send(.probed([.seen(ScopedAddress(Self.address, on: 2), by: Self.foreignHost)]))
        #expect(rig.status?.contains("another host also uses 192.168.1.200") == true)
        rig.pass(.seconds(3_601))
        #expect(rig.node.overview(at: rig.now).problems == [])
    }

    @Test func aNodeThatReachesNeitherPeersNorTheGatewayTakesNothing() {
        var rig = Rig(Self.settings())
        let gateway = Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)
        rig.gateways = [gateway]
        rig.gatewaysReply = false
        rig.pass(.seconds(2))
        let question = ScopedAddress(.v4(gateway.address), on: 2)
        rig.send(.asked(.ended(question, answers: [])))
        rig.pass(.seconds(20))
        #expect(rig.announcedAddresses.isEmpty)
        rig.gatewaysReply = true
        rig.pass(.seconds(6))
        #expect(rig.announcedAddresses == [Self.address])
    }

    /// The cable was pulled a moment ago, and the kernel has not reported it yet.
    @Test func aProbeThatCannotBeSentIsRepeatedLater() {
        var rig = Rig(Self.settings())
        rig.answersProbes = false
        rig.pass(.seconds(2))
        let probe = ScopedAddress(Self.address, on: 2)
        rig.clear()
        rig.send(.probed([.failed(probe)]))
        #expect(!rig.networkDirectives.contains(.probe(probe)))
        rig.pass(.seconds(1))
        #expect(rig.networkDirectives.count { $0 == .probe(probe) } == 1)
    }

    @Test func aProbeResultIsIgnoredWhileTheNodeIsCutOff() {
        var rig = Rig(Self.settings())
        rig.answersProbes = false
        rig.pass(.seconds(2))
        rig.gateways = [Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)]
        rig.gatewaysReply = false
        rig.send(other("^"))
        rig.send(.heartbeat(.alone(true)))
        rig.send(.probed([.free(ScopedAddress(Self.address, on: 2))]))
        #expect(!rig.node.layer2.conflicts.isFree(Self.address, at: rig.now) && rig.announcedAddresses.isEmpty)
    }

    /// With `addresses.conflicts: withdraw`.
    @Test func aWithdrawnAddressIsAnnouncedAgainOnceTheOtherHostIsGone() {
        var rig = owner()
        rig.send(Group.claims([Self.address], by: OwnerRecord.conflicted, epoch: 5))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.probed([.free(ScopedAddress(Self.address, on: 2))]))
        #expect(rig.announcedAddresses == [Self.address])
    }

    // MARK: The checks

    @Test func aNodeWhoseCheckFailsAnnouncesUntilAnotherHasTakenOver() {
        var rig = owner()
        rig.send(other("="))
        #expect(rig.announcedAddresses == [Self.address], "both are well, and it stays where it is")
        rig.clear()
        rig.send(.checked(Self.failure, entry: 0))
        #expect(rig.records == [.checkFailed] && rig.announcedAddresses == [Self.address])
        #expect(rig.node.nodes.memberTable.publishedMetadata?.attributes.hostAddresses == [Self.address: .fails])
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.checked(CheckResult(.passes), entry: 0))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty, "it comes back only for a reason")
    }

    @Test(arguments: ["~", "^"]) func whereNoCheckPassesTheAddressStays(mark: String) {
        var rig = owner()
        rig.send(other(mark))
        rig.send(.checked(Self.failure, entry: 0))
        rig.pass(.seconds(600))
        #expect(rig.announcedAddresses == [Self.address] && rig.releases.isEmpty)
    }

    @Test func theAddressOfANodeWhoseCheckFailsIsTakenAtOnce() {
        var rig = Rig(Self.settings())
        rig.send(.checked(CheckResult(.passes), entry: 0))
        rig.send(other("="))
        rig.send(Group.claims([Self.address], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.seconds(5))
        rig.clear()
        rig.send(other("~"))
        #expect(rig.announcedAddresses == [Self.address])
        #expect(rig.node.layer2.ownership.records[Self.address] == OwnerRecord(epoch: 2, owner: "pi1"))
    }

    @Test func failbackTakesNothingBackWhileTheCheckFails() {
        // The first in the order of 192.168.1.200 among pi1 and pi2.
        let first = Election.sortedByHash(["pi1", "pi2"], for: Self.address.description).first
        var rig = owner(Self.settings(failsBack: true))
        rig.send(other("="))
        rig.send(.checked(Self.failure, entry: 0))
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 2))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.checked(CheckResult(.passes), entry: 0))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses == (first == "pi1" ? [Self.address] : []))
    }

    // MARK: Deaths, stops and restarts

    @Test func aDeadOwnersAddressIsTakenAtOnce() {
        var rig = Rig(Self.settings())
        rig.send(other("="))
        rig.send(Group.claims([Self.address], by: "pi2", replyingTo: rig.syncRequestID))
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.pass(.seconds(5))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(200))))
        #expect(rig.announcedAddresses == [Self.address], "its own check fails too, but there is no better node")
    }

    /// Two hosts without a cluster: the survivor probes the gateway to learn whether it is cut off itself.
    @Test func ofTwoHostsTheOneThatReachesTheGatewayTakesOver() {
        var rig = Rig(Self.settings(hasCluster: false))
        rig.gateways = [Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)]
        rig.send(.checked(CheckResult(.passes), entry: 0))
        rig.send(other("="))
        rig.send(Group.claims([Self.address], by: "pi2", replyingTo: rig.syncRequestID))
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.pass(.seconds(5))
        rig.send(.heartbeat(.alone(true)))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(260))))
        rig.pass(.milliseconds(100))
        #expect(rig.announcedAddresses == [Self.address])
    }

    @Test func aLeavingNodeAnnouncesUntilItsSuccessorHasTakenOver() {
        var rig = owner()
        rig.send(other("="))
        rig.clear()
        rig.send(.stop)
        #expect(
            rig.node.nodes.memberTable.publishedMetadata?.attributes.hostAddresses.isEmpty == true,
            "the others are to take over")
        rig.pass(.milliseconds(200))
        #expect(rig.announcedAddresses == [Self.address])
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses.isEmpty)
    }

    @Test func aRestartMovesNothing() {
        let handover = RestartHandover(
            claims: [ScopedAddress(Self.address, on: 2)], epochs: [Self.address: 3], leftAt: .zero)
        var rig = Rig(Self.settings(), handover: handover)
        #expect(rig.node.nodes.memberTable.publishedMetadata?.attributes.hostAddresses == [Self.address: .passes])
        rig.send(other("="))
        rig.pass(.seconds(30))
        #expect(rig.announcedAddresses == [Self.address] && rig.releases.isEmpty)
        #expect(rig.node.layer2.ownership.records[Self.address] == OwnerRecord(epoch: 3, owner: "pi1"))
    }

    // MARK: Beside Services

    @Test func noServiceGetsAHostAddress() {
        var rig = Rig.leader(Self.settings(), pools: Rig.pools("192.168.1.200-192.168.1.201"))
        rig.put(.named("a"))
        #expect(rig.address(of: "a") == "192.168.1.201")
        rig.put(.named("b", address: "192.168.1.200"))
        #expect(rig.address(of: "b") == nil)
        let messages = rig.directives.compactMap { if case .record(let record) = $0 { record.message } else { nil } }
        #expect(messages.contains { $0.contains("contains 192.168.1.200, which is listed under hostAddresses") })
    }

    /// A leader without the entry learns it from the gossip, and from the Leases of nodes that are switched off.
    @Test func theLeaderKnowsTheHostAddressesOfOthers() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.200-192.168.1.201"))
        rig.renew("pi2", addresses: "192.168.1.12/24,=192.168.1.200")
        rig.put(.named("a"))
        #expect(rig.address(of: "a") == "192.168.1.201")
    }

    @Test func theLeaseListsTheAddressButNotItsCheckResult() {
        var rig = Rig.leader(Self.settings())
        let told = rig.lease("lbd-node-pi1")?.addresses
        #expect(told?.contains("=192.168.1.200") == true)
        rig.send(.checked(Self.failure, entry: 0))
        rig.pass(.seconds(1))
        #expect(rig.lease("lbd-node-pi1")?.addresses == told, "no write for each change")
    }

    // MARK: Status and overview

    @Test func withoutAClusterTheStatusReportsNoClusterProblem() {
        var rig = owner(Self.settings(hasCluster: false))
        rig.pass(.seconds(300))
        rig.send(other("="))
        #expect(rig.status == "192.168.1.200 on pi1; 2 nodes alive")
    }

    @Test func theOverviewShowsEachNodesCheck() {
        var rig = owner()
        rig.send(other("^"))
        rig.send(.checked(Self.failure, entry: 0))
        let shown = rig.node.overview(at: rig.now).hostAddresses
        #expect(shown.map(\.address.owner) == ["pi1"] && shown.map(\.address.interfaces) == [["eth0"]])
        #expect(
            shown.first?.checks == [
                Overview.Check(node: "pi1", result: "fails", reason: "connection refused"),
                Overview.Check(node: "pi2", result: "starting"),
            ])
    }

    // MARK: Node attributes

    @Test func nodeAttributesCarryTheCheckResults() {
        let text = "192.168.1.12/24,named,kube-proxy,=192.168.1.200,^192.168.1.201,~fd00::10"
        let presence = NodeAttributes(text)
        #expect(presence.hostAddresses.values.sorted { $0.rawValue < $1.rawValue } == [.fails, .passes, .starting])
        #expect(presence.text == text)
    }

    /// Gossip metadata is limited to 512 bytes, and no set of attributes may crash the daemon.
    @Test func metadataAlwaysFitsItsSizeLimit() {
        var presence = NodeAttributes("192.168.1.12/24")
        presence.chosenInterfaces = Set((0..<60).map { "enp0s31f6.\(100 + $0)" })
        let bytes = GossipMetadata(instance: 1, isParticipating: true, attributes: presence).bytes
        #expect(bytes.count <= 512 && GossipMetadata(bytes) != nil)
    }
}
