import ARP
import Heartbeat
import NetLink
import SWIM
import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// Live nodes that this node's gossip does not receive, or that do not receive this node.
@Suite struct PeerReachabilityTests {
    private static let names = (0..<40).map { "service-\($0)" }
    private static let peerMACAddress = MACAddress(rawValue: 0x0200_0000_0002)

    /// The leader pi1 and pi2, with forty Services that are split between them by each address's order.
    private func pair() -> Rig {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.149"))
        rig.renew("pi2")
        rig.send(Group.member("pi2"))
        for name in Self.names {
            rig.put(.named(name))
            rig.putEndpoints(name, on: ["pi1"])
        }
        let theirs = Set(addresses).subtracting(rig.announcedAddresses)
        rig.send(Group.claims(theirs.sorted(), by: "pi2", epoch: 1))
        rig.clear()
        return rig
    }

    private var addresses: [IPAddress] { (100...139).compactMap { IPAddress("192.168.1.\($0)") } }

    private func resolveRequests(_ rig: Rig) -> [ScopedAddress] {
        rig.networkDirectives.compactMap { if case .ask(let question) = $0 { question } else { nil } }
    }

    /// The gossip does not get through, but the owner's ARP replies do, so its addresses are not free.
    @Test func anUnreachableOwnerThatStillRepliesToARPKeepsItsAddresses() throws {
        var rig = pair()
        let share = rig.announcedAddresses
        rig.send(.heartbeat(.alone(true)))
        let question = try #require(resolveRequests(rig).first { !share.contains($0.address) })
        rig.send(.asked(.answered(question, by: Self.peerMACAddress)))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        #expect(rig.announcedAddresses == share)
        rig.pass(.milliseconds(300))
        #expect(rig.announcedAddresses == share)
        #expect(rig.status?.contains("UDP port 7946, although \"pi2\" is alive: check this node's firewall") == true)
        #expect(rig.node.ownAttributes.text.contains(",-"), "the others are told that this node hears nobody")
        // The probes continue, and pi2 dies.
        rig.clear()
        rig.pass(.seconds(1))
        #expect(resolveRequests(rig).contains(question))
        rig.send(.asked(.ended(question, answers: [])))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == Set(addresses))
    }

    /// pi1 has stopped receiving pi2 and pi3. Returns its probes for pi2's host and for an address of pi2.
    private func afterLosingPeers() throws -> (Rig, host: ScopedAddress, address: ScopedAddress) {
        var rig = pair()
        rig.send(Group.member("pi3"))
        rig.send(.heartbeat(.alone(true)))
        rig.send(.gateways([]))
        let host = try #require(resolveRequests(rig).first { !addresses.contains($0.address) })
        return (rig, host, try #require(resolveRequests(rig).first { addresses.contains($0.address) }))
    }

    @Test(arguments: [false, true]) func theLastSurvivorWaitsOnlyIfTheOwnersHostIsUp(isHostUp: Bool) throws {
        var (rig, host, address) = try afterLosingPeers()
        let share = rig.announcedAddresses
        if isHostUp { rig.send(.asked(.answered(host, by: Self.peerMACAddress))) }
        rig.send(.heartbeat(.silent("pi3", for: .milliseconds(262))))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        #expect(rig.announcedAddresses == (isHostUp ? share : Set(addresses)))
        rig.send(.asked(.ended(address, answers: [])))
        #expect(rig.announcedAddresses == Set(addresses))
    }

    @Test(arguments: [false, true]) func anOwnerHasTimeForAHeartbeatWhenThePortOpens(isAlive: Bool) throws {
        var (rig, _, address) = try afterLosingPeers()
        let share = rig.announcedAddresses
        rig.send(.asked(.answered(address, by: Self.peerMACAddress)))
        rig.send(.heartbeat(.silent("pi3", for: .milliseconds(262))))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        rig.send(.heartbeat(.alone(false)))
        rig.pass(.milliseconds(80))
        #expect(rig.announcedAddresses == share)
        if isAlive { rig.send(.heartbeat(.heard("pi2"))) }
        rig.pass(.milliseconds(220))
        #expect(rig.announcedAddresses == (isAlive ? share : Set(addresses)))
    }

    @Test func anOwnerThatMissesHeartbeatsButRepliesByTCPIsAlive() {
        var rig = pair()
        let share = rig.announcedAddresses
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        #expect(rig.announcedAddresses == Set(addresses))
        rig.send(.gossip(.answeredByStreamAlone("pi2")))
        #expect(rig.announcedAddresses == Set(addresses))
        rig.pass(.milliseconds(300))
        #expect(rig.announcedAddresses == share, "the order alone decides, for both")
    }

    @Test func aReplyByTCPJustBeforeAHeartbeatMovesNothing() {
        var rig = pair()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        rig.send(.gossip(.answeredByStreamAlone("pi2")))
        rig.pass(.milliseconds(80))
        #expect(rig.announcedAddresses == Set(addresses) && rig.node.ownAttributes.unreachableNodes.isEmpty)
        rig.send(.heartbeat(.heard("pi2")))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == Set(addresses) && rig.node.ownAttributes.unreachableNodes.isEmpty)
    }

    /// pi2 gets no owner records from this node, so both decide between them by the order alone.
    @Test func theOrderAloneDecidesWithANodeThatDoesNotReceiveThisOne() {
        var rig = pair()
        let share = rig.announcedAddresses
        rig.send(Group.claims(addresses, by: "pi2", epoch: 5))
        #expect(rig.announcedAddresses == [])
        var metadata = GossipMetadata(
            instance: 7, isParticipating: true, attributes: NodeAttributes("192.168.1.12/24,-"))
        metadata.sequence = 3
        rig.send(.posted(DirectMessage(sender: "pi2", .metadata(metadata.bytes)).bytes))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == share)
        #expect(rig.status?.contains("\"pi2\" on UDP port 7946: check that node's firewall") == true)
    }

    /// lbd already runs on the speaker's node and waits for the gossip port.
    @Test func aMetalLBSpeakersLeaveDoesNotMarkTheNextDaemonAsGone() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.149"))
        for name in Self.names {
            rig.put(.named(name))
            rig.putEndpoints(name, on: ["pi1"])
        }
        for _ in 0..<2 {
            rig.renew("pi2")
            rig.pass(.seconds(2))
        }
        rig.send(Group.member("pi2", isParticipating: nil))
        rig.pass(.seconds(2))
        let share = rig.announcedAddresses
        #expect(!share.isEmpty && share.count < 40)
        rig.send(Group.member("pi2", .left, isParticipating: nil))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == share)
    }

    /// While MetalLB speakers run, a Service's first address determines the order for all its addresses.
    @Test func theGivenAddressesOrderDecidesBetweenTwoAnnouncers() throws {
        let question = ScopedAddress(try #require(IPAddress("fd00::10")), on: 2)
        let now = Instant.zero.advanced(by: .seconds(1))
        var nodes = OwnerProbes()
        nodes.startProbingConflictingNode(
            "pi2", question, mayRelease: false, deadFor: .zero, isOnInterface: false, at: .zero)
        _ = nodes.recordProbeResult(.answered(question, by: Self.peerMACAddress), at: now)
        var left: Set<Bool> = []
        for subject in addresses {
            let isLeft = nodes.shouldYieldAddress(question.address, orderedBy: { subject }, ownName: "pi1", at: now)
            #expect(isLeft == (Election.sortedByHash(["pi1", "pi2"], for: subject.description).first == "pi2"))
            left.insert(isLeft)
        }
        #expect(left.count == 2)
    }

    /// The gossip reports pi2 dead, but its network card claims `address`. pi3 is reachable.
    private func withConflictingAnnouncer(_ address: (Set<IPAddress>) throws -> IPAddress) throws -> (
        Rig, ScopedAddress
    ) {
        var rig = pair()
        let contested = try address(rig.announcedAddresses)
        rig.renew("pi3")
        rig.send(Group.member("pi3", attributes: "192.168.1.13/24"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        rig.send(Group.member("pi2", .dead))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == Set(addresses))
        rig.clear()
        claim(contested, in: &rig)
        return (rig, try #require(resolveRequests(rig).last { $0.address == contested }))
    }

    /// The network card of pi2 claims `address`.
    private func claim(_ address: IPAddress, in rig: inout Rig) {
        rig.send(.probed([.seen(ScopedAddress(address, on: 2), by: Self.peerMACAddress)]))
        for question in resolveRequests(rig) {
            let isRival = question.address == IPAddress("192.168.1.12")
            if isRival { rig.send(.asked(.answered(question, by: Self.peerMACAddress))) }
            rig.send(.asked(.ended(question, answers: isRival ? [Self.peerMACAddress] : [])))
        }
        rig.pass(.milliseconds(300))
    }

    @Test func aSpeakersLastRepliesTakeNoAddressFromItsSuccessor() throws {
        var rig = pair()
        let address = try #require(addresses.first { !rig.announcedAddresses.contains($0) })
        rig.send(Group.member("pi3", attributes: "192.168.1.13/24"))
        rig.send(Group.member("pi2", isParticipating: nil))
        rig.send(Group.member("pi2", .left, isParticipating: nil))
        rig.pass(.seconds(1))
        claim(address, in: &rig)
        let question = ScopedAddress(address, on: 2)
        rig.send(.asked(.answered(question, by: Self.peerMACAddress)))
        #expect(rig.announcedAddresses.contains(address))
        rig.clear()
        rig.pass(.seconds(3))
        #expect(resolveRequests(rig).contains(question), "it may go on answering all the same")
    }

    /// Otherwise two groups that reach each other only by ARP would both announce forever.
    @Test func ofTwoAnnouncersTheFirstInTheOrderKeepsTheAddress() throws {
        var (rig, question) = try withConflictingAnnouncer { share in
            try #require(addresses.first { !share.contains($0) })
        }
        rig.send(.asked(.answered(question, by: Self.peerMACAddress)))
        #expect(!rig.announcedAddresses.contains(question.address) && rig.announcedAddresses.count > 20)
        // The probes continue, and pi2 gives the address up.
        rig.clear()
        rig.pass(.seconds(1))
        #expect(resolveRequests(rig).contains(question))
        rig.send(.asked(.ended(question, answers: [])))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == Set(addresses))
    }

    /// pi2 comes later in the order but keeps announcing: it receives nothing from this node, not even ARP.
    @Test func aConflictingAnnouncerThatNeverYieldsKeepsTheAddress() throws {
        var (rig, question) = try withConflictingAnnouncer { share in try #require(share.min()) }
        for second in 0...8 {
            #expect(rig.announcedAddresses.contains(question.address), "after \(second) s")
            rig.send(.asked(.answered(question, by: Self.peerMACAddress)))
            #expect(rig.networkDirectives.contains(.defend(ScopedAddress(question.address, on: 2))), "pi2 may not know")
            rig.pass(.seconds(1))
        }
        #expect(!rig.announcedAddresses.contains(question.address))
    }

    /// The node's Lease outlasts its gossip entry, and never expires while the API server is unreachable.
    @Test func aDeadNodeStaysDeadWhenTheGossipForgetsIt() {
        var rig = pair()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(262))))
        rig.send(Group.member("pi2", .dead))
        rig.send(.gossip(.forgotten("pi2")))
        #expect(rig.announcedAddresses == Set(addresses))
    }

    @Test(arguments: [Set([""]), ["pi2"], ["pi2", "pi3"]])
    func unreachablePeersRoundTripInTheNodeAttributes(unheard: Set<String>) {
        var presence = NodeAttributes("192.168.1.12/24,named")
        presence.unreachableNodes = unheard
        #expect(NodeAttributes(presence.text) == presence)
        #expect(!presence.receivesGossip(from: "pi2") && presence.receivesGossip(from: "pi4") == (unheard != [""]))
    }
}
