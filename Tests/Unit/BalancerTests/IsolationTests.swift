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

/// What a node does when it no longer reaches any peer.
@Suite struct IsolationTests {
    private static let gateway = Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)
    private static let gatewayAddress = ScopedAddress(.v4(gateway.address), on: 2)
    private static let mac = MACAddress(rawValue: 0x0200_0000_0001)

    /// pi1 with one address of its own, beside pi2 and pi3, each with one.
    private func group(of others: [String] = ["pi2", "pi3"], gateways: [Gateway] = [gateway]) -> Rig {
        var rig = Rig()
        rig.gateways = gateways
        rig.gatewaysReply = false
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.119"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        let owners = ["pi1"] + others
        for other in others {
            rig.renew(other)
            rig.send(Group.member(other))
        }
        for (number, owner) in owners.enumerated() {
            let address = "192.168.1.\(100 + number)"
            rig.put(.named("service-\(number)", address: address))
            if owner != "pi1" { rig.send(Group.claims([IPAddress(address)].compactMap { $0 }, by: owner)) }
        }
        for number in owners.indices { rig.putEndpoints("service-\(number)", on: ["pi1"]) }
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.seconds(3))
        rig.clear()
        return rig
    }

    private func addresses(_ last: ClosedRange<Int>) -> Set<IPAddress> {
        Set(last.compactMap { IPAddress("192.168.1.\($0)") })
    }

    private func isAnnouncing(_ rig: Rig) -> Bool? {
        rig.networkDirectives.compactMap { if case .answer(let isOn) = $0 { isOn } else { nil } }.last
    }

    private func gatewayProbeCount(_ rig: Rig) -> Int {
        rig.networkDirectives.count { $0 == .ask(Self.gatewayAddress) }
    }

    private func loseAll(_ rig: inout Rig) {
        rig.send(.heartbeat(.alone(true)))
        for name in ["pi2", "pi3"] { rig.send(.heartbeat(.silent(name, for: .milliseconds(250)))) }
    }

    /// A node that was cut off for five seconds and reaches the gateway again.
    private func reconnected() -> Rig {
        var rig = group()
        loseAll(&rig)
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        rig.pass(.seconds(5))
        rig.clear()
        rig.send(.asked(.answered(Self.gatewayAddress, by: Self.mac)))
        return rig
    }

    /// A node whose cable was pulled and plugged in again.
    private func replugged() -> Rig {
        var rig = group()
        rig.send(.links([Rig.link(isUp: false)]))
        rig.pass(.milliseconds(150))
        rig.send(.links([Rig.link()]))
        rig.clear()
        return rig
    }

    @Test func aNodeThatReachesNeitherPeersNorTheGatewayStopsAnnouncing() {
        var rig = group()
        loseAll(&rig)
        #expect(rig.announcedAddresses == addresses(100...100))
        #expect(gatewayProbeCount(rig) == 1 && isAnnouncing(rig) == nil)
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        #expect(isAnnouncing(rig) == false)
        #expect(rig.records.contains(.cutOff))
        #expect(
            rig.status?.hasPrefix("isolated: no other node is reachable, and the gateway 192.168.1.1 does not") == true)
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty)
        #expect(isAnnouncing(rig) == false)
        #expect(gatewayProbeCount(rig) == 61, "the gateway is asked on, each second")
    }

    /// The node cannot renew its Lease either. That the gossip declares all peers dead says nothing about its network.
    @Test func aCutOffNodeTakesNoAddresses() {
        var rig = group()
        rig.answersLeases = false
        rig.send(.heartbeat(.alone(true)))
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        rig.clear()
        for status in [Member.Status.suspect, .dead] {
            for name in ["pi2", "pi3"] { rig.send(Group.member(name, status)) }
            rig.pass(.seconds(5))
        }
        #expect(!rig.records.contains(.addressTaken))
    }

    /// The peers are the ones that are gone, so the node takes over their addresses at once.
    @Test func aNodeThatReachesTheGatewayTakesOver() {
        var rig = group()
        loseAll(&rig)
        rig.send(.asked(.answered(Self.gatewayAddress, by: Self.mac)))
        rig.pass(.milliseconds(600))
        #expect(rig.announcedAddresses == addresses(100...102))
        #expect(isAnnouncing(rig) == nil)
    }

    /// The gateway replies before the peer is declared unreachable, so there is nothing to wait for.
    @Test func theSurvivorOfTwoTakesOverWithoutDelay() {
        var rig = group(of: ["pi2"])
        rig.send(.heartbeat(.alone(true)))
        rig.send(.asked(.answered(Self.gatewayAddress, by: Self.mac)))
        rig.clear()
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(250))))
        #expect(rig.announcedAddresses == addresses(100...101))
    }

    @Test func aNodeWithoutAKnownGatewayKeepsServing() {
        var rig = group(gateways: [])
        loseAll(&rig)
        rig.pass(.milliseconds(600))
        #expect(rig.announcedAddresses == addresses(100...102))
        #expect(isAnnouncing(rig) == nil)
    }

    @Test func aNodeThatCannotSendKeepsItsAddressesAndTakesNoOthers() {
        var rig = group()
        loseAll(&rig)
        rig.send(.asked(.failed(Self.gatewayAddress)))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == addresses(100...100))
        #expect(isAnnouncing(rig) == nil)
        rig.gatewaysReply = true
        rig.pass(.seconds(6))
        #expect(rig.announcedAddresses == addresses(100...102))
    }

    @Test func aRequestThatWasLostInAnOutageDoesNotDiscreditTheGateway() {
        var rig = group()
        rig.send(.heartbeat(.alone(true)))
        rig.send(.heartbeat(.alone(false)))
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        rig.pass(.seconds(2))
        loseAll(&rig)
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses.isDisjoint(with: addresses(101...102)))
        #expect(isAnnouncing(rig) == false)
    }

    @Test(arguments: [true, false]) func withoutAGatewayItTakesOverOnlyIfAClientReplies(isReplied: Bool) throws {
        var rig = group(gateways: [])
        let client = ScopedAddress(try #require(IPAddress("192.168.1.50")), on: 2)
        rig.hosts = [client]
        loseAll(&rig)
        if isReplied { rig.send(.asked(.answered(client, by: Self.mac))) }
        for case .ask(let question) in rig.networkDirectives { rig.send(.asked(.ended(question, answers: []))) }
        rig.pass(.milliseconds(900))
        #expect(rig.announcedAddresses == addresses(isReplied ? 100...102 : 100...100) && isAnnouncing(rig) == nil)
        #expect((rig.node.view.connectivity == .cutOff) == !isReplied && rig.records.contains(.cutOff) == !isReplied)
    }

    @Test func theOnlyOwnerChecksForIsolationWhenAllHeartbeatsStop() {
        var rig = group()
        rig.send(.heartbeat(.lost("pi2")))
        #expect(gatewayProbeCount(rig) == 0 && rig.node.view.connectivity == .connected)
        rig.send(.heartbeat(.lost("pi3")))
        #expect(gatewayProbeCount(rig) == 1 && rig.node.view.connectivity == .doubtful)
    }

    /// One of the others may have taken its address, and still count as unreachable.
    @Test func theOnlyOwnerWaitsForTheOthersAfterABriefOutage() {
        var rig = group()
        for name in ["pi2", "pi3"] { rig.send(.heartbeat(.lost(name))) }
        rig.pass(.milliseconds(100))
        rig.send(.heartbeat(.heard("pi2")))
        #expect(rig.node.nodes.isTakeoverBlocked)
        rig.pass(.milliseconds(300))
        #expect(!rig.node.nodes.isTakeoverBlocked)
    }

    @Test func aNodeThatWasAlwaysAloneDoesNotProbeTheGateway() {
        var rig = Rig.leader(services: [.named("web")])
        rig.gateways = [Self.gateway]
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(60))
        #expect(gatewayProbeCount(rig) == 0 && rig.announcedAddresses.count == 1)
    }

    /// Where no node sends heartbeats, the gossip detects the failures itself.
    @Test func losingAllPeersInTheGossipStartsAGatewayProbe() {
        var rig = group()
        rig.send(Group.member("pi2", .dead))
        #expect(gatewayProbeCount(rig) == 0)
        rig.send(Group.member("pi3", .dead))
        #expect(gatewayProbeCount(rig) == 1)
    }

    /// A node that leaves does not count as lost.
    @Test func theGatewayIsNotProbedWhenAllPeersLeave() {
        var rig = group()
        for name in ["pi2", "pi3"] { rig.send(Group.member(name, .left)) }
        rig.pass(.seconds(1))
        #expect(gatewayProbeCount(rig) == 0)
        #expect(rig.announcedAddresses == addresses(100...102))
    }

    /// The node announces nothing until it has the current owner records or the resync times out. An address whose
    /// owner it has not reached yet is not free.
    @Test func aReconnectedNodeResyncsBeforeItAnnounces() {
        var rig = reconnected()
        #expect(rig.records.contains(.reconnected))
        #expect(rig.syncRequestCount(to: .group) > 0)
        #expect(isAnnouncing(rig) == false)
        rig.send(Group.claims(Array(addresses(100...100)), by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        #expect(isAnnouncing(rig) == true)
        #expect(rig.announcedAddresses.isEmpty)
        rig.pass(.milliseconds(2_900))
        #expect(rig.announcedAddresses.isEmpty)
    }

    /// The peers are reachable at once, but the owner of the released address is unknown: it may still be this node.
    @Test func aReconnectedNodeTakesNothingBeforeTheSyncReply() {
        var rig = reconnected()
        for name in ["pi2", "pi3"] { rig.send(.heartbeat(.heard(name))) }
        rig.pass(.milliseconds(200))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        #expect(rig.announcedAddresses == addresses(100...100))
        #expect(isAnnouncing(rig) == true)
    }

    /// This also holds for addresses that the node ranks first for, while one peer is alive only by its Lease and
    /// the gossip does not reach it yet.
    @Test func aReconnectedNodeTakesNothingByTheOrderBeforeTheSyncReply() {
        var rig = group()
        rig.put(.named("first-here", address: "192.168.1.106"))
        rig.putEndpoints("first-here", on: ["pi1"])
        rig.pass(.seconds(1))
        loseAll(&rig)
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        rig.send(Group.member("pi3", .dead))
        rig.pass(.seconds(5))
        rig.renew("pi3")
        rig.clear()
        rig.send(.asked(.answered(Self.gatewayAddress, by: Self.mac)))
        rig.send(.heartbeat(.heard("pi2")))
        rig.pass(.milliseconds(900))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        #expect(rig.announcedAddresses == addresses(100...100).union(addresses(106...106)))
    }

    /// With the owner records and all peers reachable, the node need not wait three seconds to replace one that dies.
    @Test func aResyncedNodeTakesOverWithoutTheHold() {
        var rig = reconnected()
        for name in ["pi2", "pi3"] { rig.send(.heartbeat(.heard(name))) }
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.milliseconds(350))
        rig.send(.heartbeat(.answering("pi3", true)))
        rig.send(.heartbeat(.silent("pi3", for: .milliseconds(214))))
        rig.pass(.milliseconds(400))
        #expect(rig.announcedAddresses == [addresses(100...100), addresses(102...102)].reduce([]) { $0.union($1) })
    }

    @Test func aReconnectedNodeWithoutPeersRetriesTheSyncAndKeepsServing() {
        var rig = reconnected()
        rig.pass(.milliseconds(1_100))
        #expect(rig.syncRequestCount(to: .group) >= 4)
        #expect(isAnnouncing(rig) == true)
        rig.pass(.seconds(4))
        #expect(rig.announcedAddresses == addresses(100...100), "the gateway has to reply once more")
        rig.gatewaysReply = true
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == addresses(100...102))
    }

    /// Neither a container's bridge nor Wi-Fi in another network shows that the clients can be reached.
    @Test func onlyTheClientsNetworkCounts() {
        var rig = group()
        rig.putEndpoints("service-0", on: [])
        let others = [Rig.link(3, "br-1", "172.18.0.1/16"), Rig.link(4, "wlan0", "10.0.0.5/24")]
        rig.gateways.append(Gateway(IPv4Address(rawValue: 0x0A00_0001), on: 4))
        rig.send(.links([Rig.link()] + others))
        rig.pass(.seconds(3))
        #expect(rig.node.clientInterfaces == [2])
        rig.send(.links([Rig.link(isUp: false), others[0]]))
        loseAll(&rig)
        #expect(rig.node.clientInterfaces.isEmpty && rig.node.nodes.mustNotAnnounce)
    }

    /// A switch that does not forward yet after a cable is plugged in drops the replies of the peers and the gateway.
    @Test func aRepluggedNodeWaitsForTheSwitch() {
        var rig = replugged()
        rig.pass(.milliseconds(100))
        loseAll(&rig)
        rig.pass(.seconds(5))
        #expect(isAnnouncing(rig) == nil, "it is silent as it was")
        rig.clear()
        rig.send(.asked(.answered(Self.gatewayAddress, by: Self.mac)))
        #expect(rig.syncRequestCount(to: .group) > 0)
        #expect(isAnnouncing(rig) == nil, "the others are asked first")
        rig.pass(.milliseconds(1_100))
        #expect(isAnnouncing(rig) == true, "nobody else is there")
    }

    /// After the cable is back, the kernel may send nothing for a second although it receives.
    @Test func aRepluggedNodeResyncsBeforeItAnnounces() {
        var rig = replugged()
        rig.pass(.seconds(5))
        #expect(rig.syncRequestCount(to: .group) >= 15, "it goes on asking")
        #expect(isAnnouncing(rig) == nil)
        rig.send(Group.claims(Array(addresses(100...100)), by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        #expect(isAnnouncing(rig) == true)
        #expect(rig.announcedAddresses.isEmpty)
    }

    @Test func aNodeWithoutASyncReplyAnnouncesAgainAfterTenSeconds() {
        var rig = replugged()
        rig.pass(.milliseconds(10_500))
        #expect(isAnnouncing(rig) == true)
        #expect(rig.announcedAddresses == addresses(100...100))
    }

    // MARK: Reply checks

    private func replyCheckReport(_ stations: [MACAddress], from peer: String) -> Balancer.Event {
        let finding = ReplyCheckReport(
            address: .v4(IPv4Address(rawValue: 0xC0A8_0164)), receivesReplies: true, macAddresses: stations)
        return .posted(DirectMessage(sender: peer, .replyCheckReport(finding.bytes)).bytes)
    }

    /// pi1 with the address 192.168.1.100, which all three nodes could announce.
    private func shared() -> Rig {
        var rig = group()
        rig.putEndpoints("service-0", on: ["pi1", "pi2", "pi3"])
        rig.pass(.seconds(10))
        rig.clear()
        return rig
    }

    @Test func anAddressWhoseRepliesReachNoPeerIsLeftToOthers() throws {
        var rig = shared()
        let address = try #require(addresses(100...100).first)
        for peer in ["pi2", "pi3", "pi2"] { rig.send(replyCheckReport([], from: peer)) }
        #expect(rig.announcedAddresses.contains(address))
        #expect(
            rig.posted.contains { $0.to == .group && $0.message.body == .replyCheckRequest(address) })
        let epoch = try #require(rig.node.layer2.ownership.records[address]?.epoch)
        rig.send(replyCheckReport([], from: "pi3"))
        #expect(!rig.announcedAddresses.contains(address) && rig.records.contains(.unheard))
        #expect(rig.ownerRecordsSent(to: .group)[address] == OwnerRecord(epoch: epoch + 1, owner: "pi2"))
        #expect(rig.status?.contains("replies for 192.168.1.100 did not reach other nodes") == true)
        rig.pass(.seconds(61))
        #expect(!rig.announcedAddresses.contains(address), "the next one in the order has it now")
    }

    /// The node probes now and then, as a client would, and sends the result only to the owner.
    @Test func aNodeProbesTheAddressesThatOthersAnnounce() {
        var rig = group()
        rig.clear()
        rig.pass(.seconds(40))
        let asked = Set(rig.networkDirectives.compactMap { if case .ask(let question) = $0 { question } else { nil } })
        let theirs = [101, 102].map { ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_0100 + $0)), on: 2) }
        #expect(asked == Set(theirs))
        rig.clear()
        for _ in 0..<10 where rig.node.layer2.ownership.replyCheck.target == nil { rig.pass(.seconds(2)) }
        guard let subject = rig.node.layer2.ownership.replyCheck.target else {
            return #expect(Bool(false), "nothing is asked")
        }
        rig.send(.asked(.ended(subject.scopedAddress, answers: [])))
        let told = rig.posted.filter { if case .replyCheckReport = $0.message.body { true } else { false } }
        #expect(told.map(\.to) == [.member(subject.owner)])
        #expect(rig.networkDirectives.contains(.findGateways(on: [2])), "whether it hears anybody is to be known")
        rig.clear()
        rig.pass(.seconds(2))
        #expect(rig.networkDirectives.contains(.ask(subject.scopedAddress)), "once more, soon")
    }

    private static let six = IPAddress.v6(IPv6Address(high: 0xFD00_0002_0000_0000, low: 0x1000))

    /// Three nodes in a dual-stack network, with an IPv6-only Service whose address `owner` has.
    // MARK: A router that does not reply

    /// While the router restarts, a client shows that the network is there.
    @Test func aClientThatRepliesShowsThatTheNodeIsNotCutOff() throws {
        let client = ScopedAddress(try #require(IPAddress("192.168.1.77")), on: 2)
        for isThere in [true, false] {
            var rig = group()
            rig.hosts = [client]
            loseAll(&rig)
            #expect(rig.networkDirectives.contains(.ask(client)))
            rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
            rig.send(.asked(isThere ? .answered(client, by: Self.mac) : .ended(client, answers: [])))
            rig.pass(.seconds(2))
            #expect(rig.announcedAddresses == (isThere ? addresses(100...102) : []))
            #expect((isAnnouncing(rig) == false) == !isThere)
        }
    }

    /// Some networks have no router at the address that the nodes were given.
    @Test func aGatewayThatNeverRepliesIsIgnored() {
        var rig = group()
        rig.pass(.seconds(62))
        #expect(gatewayProbeCount(rig) > 0, "it is asked while others are heard")
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        loseAll(&rig)
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == addresses(100...102))
    }

    /// A VPN that takes over the route to the home network keeps this node's replies from its clients.
    @Test func aNodeWhoseRepliesLeaveByAnotherInterfaceIsReported() {
        var detoured = Self.gateway
        detoured.detour = "tailscale0"
        var rig = group(gateways: [detoured])
        rig.pass(.seconds(62))
        let problems = rig.node.overview(at: rig.now).problems
        #expect(problems.contains { $0.contains("the network of eth0 leave this node through tailscale0") })
        #expect(rig.node.ownAttributes.kubeProxy == .silent, "other nodes come first")
        rig.gateways = [Self.gateway]
        rig.pass(.seconds(62))
        #expect(!rig.node.overview(at: rig.now).problems.contains { $0.contains("tailscale0") })
    }

    private func groupWithIPv6(owner: String) -> Rig {
        var rig = group()
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.119", "fd00:2::1000-fd00:2::10ff"), from: .file))
        rig.send(.links([Rig.link(2, "eth0", "192.168.1.11/24,fd00:2::11/64")]))
        for other in ["pi2", "pi3"] {
            let presence = "192.168.1.12/24,fd00:2::12/64"
            rig.renew(other, addresses: presence)
            rig.send(Group.member(other, instance: 8, attributes: presence))
        }
        var service = Service.named("six", ingress: [Self.six.description])
        service.ipFamilies = ["IPv6"]
        rig.put(service)
        if owner != "pi1" { rig.send(Group.claims([Self.six], by: owner)) }
        rig.putEndpoints("six", on: ["pi1", "pi2", "pi3"])
        rig.pass(.seconds(10))
        rig.clear()
        return rig
    }

    @Test func aNodeAlsoProbesTheIPv6AddressesOfOthers() {
        var rig = groupWithIPv6(owner: "pi2")
        rig.pass(.seconds(60))
        let asked = Set(rig.networkDirectives.compactMap { if case .ask(let question) = $0 { question } else { nil } })
        #expect(asked.contains(ScopedAddress(Self.six, on: 2)))
        let addresses = asked.filter { $0 != Self.gatewayAddress }
        #expect(addresses.count == 3, "the addresses of IPv4 as well, in turn")
    }

    @Test func anIPv6AddressWhoseRepliesReachNoPeerIsLeftToOthers() {
        var rig = groupWithIPv6(owner: "pi1")
        #expect(rig.announcedAddresses.contains(Self.six))
        for peer in ["pi2", "pi3", "pi2", "pi3"] {
            let finding = ReplyCheckReport(address: Self.six, receivesReplies: true, macAddresses: [])
            rig.send(.posted(DirectMessage(sender: peer, .replyCheckReport(finding.bytes)).bytes))
        }
        #expect(rig.posted.contains { $0.to == .group && $0.message.body == .replyCheckRequest(Self.six) })
        #expect(!rig.announcedAddresses.contains(Self.six) && rig.records.contains(.unheard))
        #expect(rig.ownerRecordsSent(to: .group)[Self.six]?.owner == "pi2")
    }

    /// The node may still be able to send, and its peers must learn that it has stopped announcing.
    @Test func aCutOffNodePublishesThatItHasNoNetwork() {
        func published(_ rig: Rig) -> String? { NodeAttributes(rig.lease("lbd-node-pi1")?.addresses ?? "?").text }
        func network(_ rig: Rig) -> String? {
            let told = rig.posted.compactMap { message, _ in
                if case .metadata(let bytes) = message.body { GossipMetadata(bytes)?.attributes.text } else { nil }
            }
            return told.last
        }
        var rig = group()
        loseAll(&rig)
        #expect(network(rig) == nil)
        rig.send(.asked(.ended(Self.gatewayAddress, answers: [])))
        #expect(network(rig) == "" && published(rig) == "")
        rig.send(.heartbeat(.heard("pi2")))
        #expect(network(rig) == "192.168.1.11/24,returning,current" + Rig.attributesSuffix && published(rig) == "")
        rig.pass(.seconds(3))
        #expect(network(rig) == "192.168.1.11/24,current" + Rig.attributesSuffix && published(rig) == "192.168.1.11/24")
    }
}
