import Heartbeat
import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// How the daemons use owner records to agree on which node announces an address.
@Suite struct OwnershipTests {
    static let names = (0..<20).map { "service-\($0)" }
    static let addresses = (100..<120).compactMap { IPAddress("192.168.1.\($0)") }
    /// The addresses for which pi1 comes first in the hash order, and those for which pi2 does.
    static let first = addresses.filter { Election.sortedByHash(["pi1", "pi2"], for: $0.description).first == "pi1" }
    static let second = addresses.filter { !first.contains($0) }

    func fill(_ rig: inout Rig, on nodes: [String] = ["pi1"]) {
        for name in Self.names {
            rig.put(.named(name))
            rig.putEndpoints(name, on: nodes)
        }
    }

    /// pi1, which leads, and pi2, each with its share of twenty Services.
    func pair(_ settings: Settings = Settings(nodeName: "pi1", installationID: "a")) -> Rig {
        var rig = Rig(settings)
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.119"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        rig.renew("pi2")
        rig.send(Group.member("pi2"))
        fill(&rig)
        rig.send(Group.claims(Self.second, by: "pi2"))
        rig.clear()
        return rig
    }

    // MARK: Taking over, and giving up

    @Test func aDeadOwnersAddressesAreTakenAndNotGivenBack() {
        var rig = pair()
        #expect(rig.announcedAddresses == Set(Self.first))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        #expect(rig.announcedAddresses == Set(Self.addresses))
        let told = rig.ownerRecordsSent(to: .group)
        #expect(told == Dictionary(uniqueKeysWithValues: Self.second.map { ($0, OwnerRecord(epoch: 2, owner: "pi1")) }))
        rig.send(.heartbeat(.heard("pi2")))
        rig.send(Group.member("pi2", instance: 8, incarnation: 2))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    @Test func aHigherEpochWinsAndTheSenderOfALowerOneIsCorrected() throws {
        var rig = pair()
        let address = try #require(Self.first.first)
        rig.send(Group.claims([address], by: "pi2", epoch: 2))
        #expect(!rig.announcedAddresses.contains(address))
        rig.send(Group.claims([address], by: "pi3", epoch: 1))
        #expect(rig.ownerRecordsSent(to: .member("pi3")) == [address: OwnerRecord(epoch: 2, owner: "pi2")])
        #expect(!rig.announcedAddresses.contains(address))
    }

    /// Clients may still have this node's MAC address cached.
    @Test func aNodeThatYieldsAsksTheNewOwnerToAnnounceAgain() throws {
        var rig = pair()
        let address = try #require(Self.first.first)
        rig.send(Group.claims([address], by: "pi2", epoch: 2))
        #expect(rig.ownerRecordsSent(to: .member("pi2")) == [address: OwnerRecord(epoch: 1, owner: "pi1")])
        rig.clear()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.pass(.milliseconds(300))
        rig.clear()
        rig.send(Group.claims([address], by: "pi2", epoch: 2))
        #expect(rig.networkDirectives.contains(.announceAll))
    }

    /// Two nodes took the address at the same time. Both pick the same winner, which announces it again.
    @Test func theHashOrderBreaksATieBetweenEqualEpochs() throws {
        var rig = pair()
        let (mine, theirs) = (try #require(Self.first.first), try #require(Self.second.first))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.send(.heartbeat(.heard("pi2")))
        rig.clear()
        rig.send(Group.claims([mine], by: "pi2", epoch: 1))
        rig.send(Group.claims([theirs], by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses == Set(Self.addresses).subtracting([theirs]))
        #expect(rig.networkDirectives.contains(.announceAll))
        #expect(rig.ownerRecordsSent(to: .member("pi2"))[mine] == OwnerRecord(epoch: 1, owner: "pi1"))
    }

    /// The first candidate does not claim the address: it may have died too.
    @Test func anUnclaimedAddressIsTakenByTheNextCandidate() throws {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.119"))
        rig.send(Group.member("pi2"))
        fill(&rig)
        #expect(rig.announcedAddresses == Set(Self.first))
        rig.pass(.milliseconds(299))
        #expect(rig.announcedAddresses == Set(Self.first))
        rig.pass(.milliseconds(1))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    /// Each node believes that the other cannot announce. The address must not flap between them at full speed.
    @Test func aLostAddressIsNotTakenBackAtOnce() throws {
        var rig = pair()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        let address = try #require(Self.first.first)
        rig.pass(.milliseconds(100))
        for epoch in UInt64(2)...40 where epoch % 2 == 0 {
            rig.send(Group.claims([address], by: "pi2", epoch: epoch))
            rig.pass(.milliseconds(10))
        }
        let told = rig.posted.filter { $0.to == .group && $0.message.body != .syncRequest(id: rig.syncRequestID) }
        #expect(told.count <= 5)
    }

    // MARK: Startup

    /// A daemon that has just started does not know the owners, and its saved state may be outdated.
    @Test func aNewDaemonRequestsOwnerRecordsBeforeItAnnounces() {
        var rig = Rig()
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.119"), from: .file))
        rig.send(Group.member("pi2"))
        rig.renew("pi2")
        fill(&rig)
        rig.sync()
        rig.renew("pi1", addresses: "192.168.1.11/24")
        rig.pass(.milliseconds(700))
        #expect(rig.syncRequestCount(to: .group) == 3)
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(Group.claims(Self.addresses.dropLast(), by: "pi2", epoch: 4, replyingTo: rig.syncRequestID))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == Set(Self.addresses.suffix(1)))
    }

    /// All daemons were restarted at once, so the peers join one after the other.
    @Test func aDaemonThatHasNotJoinedYetIsAwaitedForTwoSeconds() {
        var rig = Rig()
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.119"), from: .file))
        rig.send(Group.member("pi2"))
        rig.renew("pi2")
        rig.renew("pi3")
        fill(&rig)
        rig.sync()
        rig.renew("pi1", addresses: "192.168.1.11/24")
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.milliseconds(1_900))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(Group.claims(Self.addresses.dropLast(), by: "pi3"))
        rig.send(Group.member("pi3"))
        rig.pass(.milliseconds(1))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses.isSubset(of: Self.addresses.suffix(1)))
    }

    @Test func withoutASyncReplyADaemonWaitsUntilItsLeaseIsKnown() {
        var rig = Rig()
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.119"), from: .file))
        rig.renew("pi2")
        rig.sync()
        rig.pass(.seconds(1))
        fill(&rig)
        rig.pass(.seconds(10))
        #expect(rig.announcedAddresses.isEmpty)
        rig.renew("pi2")
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == Set(Self.first), "by the order: pi2 cannot hear of registers")
    }

    @Test func theDaemonAfterARestartKeepsItsEpochs() throws {
        var rig = pair()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.send(.restart)
        var left: RestartHandover?
        for case .bequeath(let handover) in rig.directives { left = handover }
        let handover = try #require(left)
        let heir = Rig(handover: handover, at: rig.now.advanced(by: .seconds(1)))
        #expect(heir.announcedAddresses == Set(Self.addresses))
        for address in Self.second { #expect(heir.node.layer2.ownership.records[address]?.epoch == 2) }
        #expect(
            heir.directives.contains { directive in
                guard case .gossip(.metadata(let bytes)) = directive else { return false }
                return GossipMetadata(bytes)?.isParticipating == true
            }, "it answers already")
    }

    @Test func anAddressTakenDuringARestartIsReleasedBeforeTheListsArrive() throws {
        let claim = ScopedAddress(try #require(Self.first.first), on: 2)
        var rig = Rig(
            handover: RestartHandover(claims: [claim], epochs: [claim.address: 3], leftAt: .zero),
            at: .zero.advanced(by: .seconds(6)))
        #expect(rig.announcedAddresses == [claim.address])
        rig.send(Group.claims([claim.address], by: "pi2", epoch: 4))
        #expect(rig.announcedAddresses.isEmpty)
    }

    /// A gossip report may come from a node that was cut off. For an owner that is restarting, the failure detector
    /// knows how long to wait.
    @Test func anOwnerKeepsItsAddressesUntilItMissesHeartbeats() {
        var rig = pair()
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.send(Group.member("pi2", .suspect))
        rig.send(Group.member("pi2", .dead))
        #expect(rig.announcedAddresses == Set(Self.first))
        let unwatched = Directive.heartbeat(.members([:]))
        #expect(!rig.directives.contains(unwatched), "the beats have to listen on")
        rig.send(.heartbeat(.silent("pi2", for: .seconds(5))))
        #expect(rig.announcedAddresses == Set(Self.addresses))
        #expect(rig.directives.contains(unwatched))
    }

    @Test func gossipDecidesWhetherANodeThatAnnouncesNothingIsDead() {
        var rig = pair()
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.send(.heartbeat(.answering("pi2", false)))
        rig.send(Group.member("pi2", .dead))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    @Test func aNodeThatLeftTheGroupIsGoneDespiteItsHeartbeats() {
        var rig = pair()
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.send(Group.member("pi2", .left))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    /// The gossip need not ping a node as often while its heartbeats arrive.
    @Test(arguments: [Balancer.Event.heartbeat(.silent("pi2", for: .milliseconds(214))), .heartbeat(.alone(true))])
    func nodesThatSendHeartbeatsAreReportedToGossipAsAlive(until end: Balancer.Event) {
        var rig = pair()
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.answering("pi2", true)))
        #expect(rig.directives.contains(.gossip(.knownAlive(["pi2"]))))
        rig.send(end)
        #expect(rig.directives.contains(.gossip(.knownAlive([]))))
    }

    /// After a partition an owner's heartbeats arrive before the gossip reaches it again. Its addresses are not free.
    @Test func aNodeThatGossipCallsDeadKeepsItsAddressesWhileItSendsHeartbeats() {
        var rig = pair()
        rig.send(Group.member("pi2", .dead))
        rig.send(.heartbeat(.heard("pi2")))
        rig.send(.heartbeat(.answering("pi2", true)))
        #expect(rig.directives.contains(.heartbeat(.members(["pi2": 7]))))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.clear()
        rig.send(Group.member("pi2", .left))
        rig.send(.heartbeat(.answering("pi2", true)))
        #expect(!rig.directives.contains(.heartbeat(.members(["pi2": 7]))), "that was its last beat")
    }

    @Test func afterARestartGossipDecidesAgainWhetherANodeIsDead() {
        var rig = pair()
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.send(Group.member("pi2", .dead))
        rig.send(Group.member("pi2", instance: 8, incarnation: 2))
        #expect(rig.announcedAddresses == Set(Self.first))
        rig.send(Group.member("pi2", .dead, instance: 8, incarnation: 2))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    // MARK: Differing owner records

    /// The request may be lost, so it is repeated with each heartbeat until a reply comes. After a reply with nothing
    /// new, the next request is delayed.
    @Test func aPeerWithADifferentDigestIsAskedForItsOwnerRecords() {
        var rig = pair()
        for count in 1...5 {
            rig.send(.heartbeat(.differs("pi2")))
            #expect(rig.syncRequestCount(to: .member("pi2")) == count)
            rig.pass(.milliseconds(80))
        }
        rig.send(Group.claims(Self.second, by: "pi2", replyingTo: rig.syncRequestID))
        rig.send(.heartbeat(.differs("pi2")))
        #expect(rig.syncRequestCount(to: .member("pi2")) == 5)
        rig.pass(.milliseconds(300))
        rig.send(.heartbeat(.differs("pi2")))
        #expect(rig.syncRequestCount(to: .member("pi2")) == 6)
        rig.send(Group.claims(Self.second, by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        rig.send(.heartbeat(.differs("pi2")))
        #expect(rig.syncRequestCount(to: .member("pi2")) == 7)
    }

    @Test func aSyncRequestIsAnsweredWithAllOwnerRecords() {
        var rig = pair()
        rig.send(Group.syncRequest(from: "pi3"))
        let told = rig.ownerRecordsSent(to: .member("pi3"))
        #expect(Set(told.keys) == Set(Self.addresses))
        #expect(told.filter { $0.value.owner == "pi2" }.count == Self.second.count)
    }

    /// Clients may use the node that announced last, and the notice to the new owner may be lost.
    @Test(arguments: [false, true]) func aReleaseNoticeIsRepeatedUntilAcknowledged(answers: Bool) throws {
        var rig = pair()
        let address = try #require(Self.first.first)
        rig.clear()
        rig.send(Group.claims([address], by: "pi2", epoch: 2))
        if answers { rig.send(Group.claims([address], by: "pi2", epoch: 2)) }
        rig.pass(.seconds(2))
        let told = rig.posted.compactMap { message, to -> [UInt8]? in
            if case .ownerRecords(let bytes) = message.body, to == .member("pi2") { bytes } else { nil }
        }
        let old = OwnerRecords.encode([(address, OwnerRecord(epoch: 1, owner: "pi1"))], maximumBytes: .max)
        #expect(told == Array(repeating: old[0], count: answers ? 1 : 3))
    }

    /// A node that receives the last message assumes that it has all records, and acts on them.
    @Test func onlyTheLastMessageOfASyncReplyCarriesTheRequestID() {
        var rig = pair()
        let others = (0..<200).map { IPAddress.v4(IPv4Address(rawValue: 0x0A00_0000 + $0)) }
        rig.send(Group.claims(others, by: "pi2"))
        rig.clear()
        rig.send(Group.syncRequest(from: "pi3", id: 77))
        let answered = rig.posted.compactMap { message, _ -> UInt32? in
            switch message.body {
            case .ownerRecords: 0
            case .syncReply(_, to: let question): question
            default: nil
            }
        }
        #expect(answered.count > 1)
        #expect(answered == answered.dropLast().map { _ in 0 } + [77])
    }

    /// Gossip and direct message may both have been lost. The peer would then think that this node announces nothing.
    @Test func aSyncReplyIncludesThisNodesMetadata() throws {
        var rig = pair()
        rig.send(Group.syncRequest(from: "pi2"))
        let told = rig.posted.compactMap { message, to in
            if case .metadata(let bytes) = message.body, to == .member("pi2") { GossipMetadata(bytes) } else { nil }
        }
        #expect(told.map(\.isParticipating) == [true])
        #expect(try #require(told.first).sequence > 1, "the latest")
    }

    @Test func heartbeatDigestsAndGossipStateMatchTheOwnerRecords() {
        var rig = pair()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        let digests = rig.node.layer2.ownership.records.digests
        #expect(digests.keys.sorted() == ["pi1"])
        #expect(rig.directives.contains(.heartbeat(.digests(digests))))
        #expect(
            rig.directives.contains(.heartbeat(.claims(count: Self.addresses.count, digest: digests["pi1"] ?? 0))))
        rig.pass(.seconds(1))
        var states: [[UInt8]] = []
        for case .gossip(.userState(let bytes)) in rig.directives { states.append(bytes) }
        var other = Rig(Settings(nodeName: "pi3", installationID: "c"))
        other.send(.gossip(.merged(states.last ?? [], isJoin: true)))
        #expect(other.node.layer2.ownership.records.entries == rig.node.layer2.ownership.records.entries)
    }

    // MARK: The hash order

    /// MetalLB's rule then applies to all nodes: the hash order over all live nodes decides, and owners are not sticky.
    @Test func withAMetalLBSpeakerOnlyTheHashOrderDecides() throws {
        var rig = pair()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.send(Group.member("pi3", isParticipating: nil))
        let mine = Self.addresses.filter { Election.sortedByHash(["pi1", "pi3"], for: $0.description).first == "pi1" }
        #expect(rig.announcedAddresses == Set(mine))
        rig.send(Group.member("pi3", .left, isParticipating: nil))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    /// The daemon's Lease appears sooner, since the speaker keeps the port for a moment after it leaves the group.
    @Test func aDaemonThatReplacesASpeakerIsEligibleOnceItJoinsTheGroup() {
        var rig = pair()
        for name in ["pi2", "pi3"] { rig.send(Group.member(name, isParticipating: nil)) }
        rig.send(Group.member("pi3", .left, isParticipating: nil))
        rig.pass(.seconds(1))
        let before = rig.announcedAddresses
        for _ in 0..<2 { rig.renew("pi3", addresses: "192.168.1.13/24") }
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == before && !rig.node.nodes.election.isEligible("pi3"))
        rig.send(Group.member("pi3", attributes: "192.168.1.13/24"))
        #expect(rig.node.nodes.election.isEligible("pi3"))
    }

    @Test func aDaemonThatWaitedBesideItsSpeakerGetsTimeForThePort() {
        var rig = pair()
        for name in ["pi2", "pi3"] { rig.send(Group.member(name, isParticipating: nil)) }
        for _ in 0..<2 { rig.renew("pi3", addresses: "192.168.1.13/24") }
        rig.pass(.seconds(5))
        rig.send(Group.member("pi3", .left, isParticipating: nil))
        rig.pass(.seconds(2))
        #expect(!rig.node.nodes.election.isEligible("pi3"))
        rig.pass(.seconds(2))
        #expect(rig.node.nodes.table.blocked == ["pi3"])
    }

    @Test func failbackReturnsAddressesToTheirFirstCandidate() {
        var settings = Settings(nodeName: "pi1", installationID: "a")
        settings.election.failsBack = true
        var rig = pair(settings)
        rig.send(Group.claims(Self.first, by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses.isEmpty)
        rig.pass(.seconds(28))
        #expect(rig.announcedAddresses.isEmpty)
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == Set(Self.first))
        rig.send(Group.claims(Self.first, by: "pi2", epoch: 4))
        rig.pass(.seconds(20))
        #expect(rig.announcedAddresses.isEmpty, "not again and again")
    }

    @Test func preferredNodesComeFirstAndWirelessNodesLast() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.119"))
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,preferred"))
        fill(&rig)
        #expect(rig.announcedAddresses.isEmpty)
        rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.119"))
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,wireless"))
        fill(&rig)
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    /// A node that was cut off until just now takes nothing over yet, so the others do not wait for it.
    @Test func aNodeThatJustReconnectedComesLast() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.119"))
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,preferred,returning"))
        fill(&rig)
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    /// With thousands of addresses, evaluating all of them would take longer than a heartbeat interval.
    @Test func onlyTheAddressWhoseTimerExpiredIsReevaluated() throws {
        var ownership = Ownership(nodeName: "pi1", requestID: 1, failsBack: false)
        let voters = ["pi1", "pi2"].map {
            Election.LiveNode(name: $0, attributes: NodeAttributes("192.168.1.11/24"), exchangesRecords: true)
        }
        let candidates = Candidates(nodes: voters, usesOwnerRecords: true)
        let (early, late) = (Self.second[0], Self.second[1])
        func decide(_ address: IPAddress, at now: Instant) -> Bool {
            ownership.decideWhetherToAnnounce(
                address, given: .init(candidates: candidates, startupHoldEndedAt: .zero), at: now)
        }
        let start = Instant.zero.advanced(by: .seconds(60))
        let due = start.advanced(by: .milliseconds(300))
        let isOwnAtOnce = decide(early, at: start) || decide(late, at: start.advanced(by: .milliseconds(100)))
        #expect(!isOwnAtOnce)
        #expect(ownership.firstDueAt == due)
        let (tooSoon, taken, concernsAll) = (
            ownership.drainAddressesToReevaluate(at: start), ownership.drainAddressesToReevaluate(at: due),
            ownership.sync.popTimerIfDue(at: due)
        )
        #expect(tooSoon == [] && taken == [early] && !concernsAll)
        let isOwnInTime = decide(early, at: due)
        #expect(isOwnInTime)
        #expect(ownership.firstDueAt == due.advanced(by: .milliseconds(100)))
    }

    /// No other event need come that would let the address follow its pod or fail back.
    @Test func aYieldedAddressIsReevaluatedAfterTheBackOff() {
        var ownership = Ownership(nodeName: "pi1", requestID: 1, failsBack: false)
        let voters = ["pi1", "pi2"].map {
            Election.LiveNode(name: $0, attributes: NodeAttributes("192.168.1.11/24"), exchangesRecords: true)
        }
        let candidates = Candidates(nodes: voters, usesOwnerRecords: true)
        let end = Instant.zero.advanced(by: .seconds(60))
        ownership.yieldToNextCandidate(Self.first[0], among: candidates, until: end)
        let isOwn = ownership.decideWhetherToAnnounce(
            Self.first[0], given: .init(candidates: candidates, startupHoldEndedAt: .zero), at: .zero)
        #expect(!isOwn && ownership.firstDueAt == end)
    }

    /// All addresses are reevaluated when the takeover block ends.
    @Test func aNodeWithTakeoverBlockedDoesNotWakeForVacantAddresses() {
        var ownership = Ownership(nodeName: "pi1", requestID: 1, failsBack: false)
        let voter = Election.LiveNode(
            name: "pi1", attributes: NodeAttributes("192.168.1.11/24"), exchangesRecords: true)
        let isAnswered = ownership.decideWhetherToAnnounce(
            Self.first[0],
            given: .init(
                candidates: Candidates(nodes: [voter], usesOwnerRecords: true), isHeldBack: true,
                startupHoldEndedAt: .zero),
            at: .zero)
        #expect(!isAnswered)
        #expect(ownership.firstDueAt == nil)
    }
}
