import ARP
import KubeWatch
import NetLink
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Layer2
@testable import Membership

/// A daemon starts while the API server is unreachable, with the state that the previous daemon saved.
@Suite struct OfflineStartTests {
    private static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01F0))
    private static let claim = ScopedAddress(address, on: 2)
    private static let savedState = Saved(announced: [:], remembered: [address: [.named("a")]])
    private static let gateway = Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)
    private static let gatewayProbe = ScopedAddress(.v4(gateway.address), on: 2)
    private static let otherHostMAC = MACAddress(rawValue: 0x0242_FFFF_0001)

    /// A daemon that has just started, with pools from the file.
    private func rig(saved: Saved? = savedState, handover: RestartHandover? = nil, answersProbes: Bool = true) -> Rig {
        var rig = Rig(saved: saved, handover: handover)
        rig.answersProbes = answersProbes
        rig.send(.pools(Rig.pool, from: .file))
        return rig
    }

    /// A daemon that announces the address from its saved state.
    private func announcingRig(saved: Saved? = savedState) -> Rig {
        var rig = rig(saved: saved)
        rig.pass(OfflineStart.serverTimeout)
        #expect(rig.announcedAddresses == [Self.address])
        rig.clear()
        return rig
    }

    /// Delivers the API server's lists, which have no Lease for this node.
    private func deliverLists(_ rig: inout Rig, services: [Service] = [.named("a", ingress: ["192.168.1.240"])]) {
        for service in services {
            rig.put(service)
            rig.putEndpoints(service.metadata.key.name, on: ["pi1"])
        }
        rig.sync()
        rig.pass(.seconds(2))
    }

    private func savedAddresses(_ rig: Rig) -> [IPAddress: [ObjectKey]] { rig.node.saved.remembered }

    // MARK: What is saved

    @Test func addressesThatThisNodeCouldAnnounceAreSaved() {
        var rig = Rig.leader()
        for name in ["a", "b", "c"] { rig.put(.named(name)) }
        rig.change("b") { $0.isTrafficLocal = true }
        rig.change("c") { $0.isTrafficLocal = true }
        rig.putEndpoints("a", on: ["pi2"])
        rig.putEndpoints("b", on: ["pi1", "pi2"])
        rig.putEndpoints("c", on: ["pi2"])
        rig.pass(.seconds(1))
        let saved = rig.directives.compactMap { if case .save(let saved) = $0 { saved } else { nil } }.last
        #expect(saved?.remembered.values.sorted { $0[0] < $1[0] } == [[.named("a")], [.named("b")]])
        #expect(saved?.remembered[Self.address] == [.named("a")])
        rig.putEndpoints("b", on: ["pi2"])
        #expect(savedAddresses(rig) == [Self.address: [.named("a")]])
        rig.delete("a")
        #expect(savedAddresses(rig).isEmpty)
    }

    @Test func anExcludedNodeSavesNoAddresses() {
        var rig = Rig.leader(services: [.named("a")])
        rig.putEndpoints("a", on: ["pi2"])
        #expect(savedAddresses(rig).count == 1)
        // The label is ignored unless there is another node.
        rig.renew("pi2")
        var node = Node(metadata: rig.meta("", "pi1"))
        node.isExcluded = true
        rig.send(.change(.upserted(.node(node))))
        #expect(savedAddresses(rig).isEmpty)
    }

    /// The node is unreachable, but only the network is gone, not the Service.
    @Test func aNodeWithoutNetworkForgetsNothing() {
        var rig = Rig.leader(services: [.named("a")])
        rig.putEndpoints("a", on: ["pi1"])
        rig.send(.links([Rig.link(isUp: false)]))
        #expect(rig.announcedAddresses.isEmpty && savedAddresses(rig).count == 1)
    }

    @Test func theNumberOfSavedAddressesIsLimited() {
        var store = SavedStateStore()
        let names = (0..<20).map { ObjectKey.named("service-\($0)") }
        for number in 0..<UInt32(OfflineStart.addressLimit + 1) {
            store.setOfflineServices(names, at: .v4(IPv4Address(rawValue: 0x0A00_0000 + number)), now: .zero)
        }
        #expect(store.saved.remembered.count == OfflineStart.addressLimit)
        #expect(store.saved.remembered.values.allSatisfy { $0.count == OfflineStart.serviceLimit })
        let more = Dictionary(
            uniqueKeysWithValues: (0..<2_000).map { (IPAddress.v4(IPv4Address(rawValue: $0)), names) })
        #expect(Saved(remembered: more).remembered.count == OfflineStart.addressLimit)
    }

    // MARK: When the saved state is used

    @Test func theSavedStateIsServedWhileTheAPIServerIsUnreachable() {
        var rig = rig()
        rig.pass(OfflineStart.serverTimeout - .milliseconds(1))
        #expect(
            rig.announcedAddresses.isEmpty && rig.node.nodes.memberTable.publishedMetadata?.isParticipating == false)
        rig.pass(.milliseconds(1))
        #expect(rig.claims == [Self.claim])
        #expect(rig.records.contains(.startedOffline))
        #expect(rig.ownerRecordsSent(to: .group)[Self.address] == OwnerRecord(epoch: 1, owner: "pi1"))
        let told = rig.node.nodes.memberTable.publishedMetadata
        #expect(told?.isParticipating == true && told?.attributes.isReturning == true, "it comes last")
        #expect(rig.status?.contains("serving the last known state") == true)
        #expect(rig.status?.contains("announcing 1 of 1 service on eth0") == true)
        let service = rig.node.overview(at: rig.now).services.first
        #expect(service?.name == "a" && service?.addresses.first?.owner == "pi1")
        rig.pass(.seconds(600))
        #expect(rig.writes { _ in true }.isEmpty, "it leads nobody and has no Lease")
        #expect(savedAddresses(rig) == Self.savedState.remembered)
    }

    @Test func nothingIsAnnouncedWithoutSavedAddresses() {
        var rig = rig(saved: Saved(announced: ["uid-a": ["192.168.1.240"]]))
        rig.pass(.seconds(60))
        #expect(rig.claims.isEmpty && rig.node.nodes.memberTable.publishedMetadata?.isParticipating == false)
    }

    @Test func aReachableAPIServerPreventsAnOfflineStart() {
        var rig = rig()
        rig.send(.change(.synced(.service)))
        rig.pass(.seconds(60))
        #expect(rig.claims.isEmpty)
        rig.send(.change(.interrupted(.service, reason: "gone")))
        rig.pass(OfflineStart.serverTimeout)
        #expect(!rig.claims.isEmpty, "it may go away again before all is told")
    }

    @Test func offlineModeEndsIfTheServerIsBackButTheListsStayIncomplete() {
        var rig = announcingRig()
        rig.send(.change(.synced(.lease)))
        rig.pass(OfflineStart.listTimeout - .milliseconds(1))
        #expect(rig.releases.isEmpty)
        rig.pass(.milliseconds(1))
        #expect(rig.releases == [Self.claim])
        #expect(rig.node.nodes.memberTable.publishedMetadata?.isParticipating == false)
    }

    @Test func onlyAddressesInAPoolAndALocalSubnetAreServed() {
        let elsewhere = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_0201))
        let other = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01FE))
        var rig = Rig(saved: Saved(remembered: [elsewhere: [.named("a")], other: [.named("b")]]))
        rig.send(.pools(Rig.pools("192.168.1.240-192.168.1.250", "192.168.2.0/24"), from: .file))
        rig.pass(.seconds(60))
        #expect(rig.claims.isEmpty)
    }

    @Test func poolsAndLinksMayComeLater() {
        var rig = Rig(saved: Self.savedState, links: nil)
        rig.pass(.seconds(60))
        rig.send(.links([Rig.link()]))
        #expect(rig.claims.isEmpty)
        rig.send(.pools(Rig.pool, from: .file))
        #expect(rig.claims == [Self.claim])
    }

    @Test func addressesFromARestartHandoverStayAnnounced() throws {
        let second = try #require(IPAddress("192.168.1.241"))
        let handover = RestartHandover(claims: [Self.claim, ScopedAddress(second, on: 2)], leftAt: .zero)
        var rig = rig(handover: handover, answersProbes: false)
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses == [Self.address, second] && rig.releases.isEmpty)
    }

    // MARK: With peers

    @Test func aLiveOwnerKeepsItsAddress() {
        var rig = rig(answersProbes: false)
        rig.send(Group.member("pi2"))
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 4))
        rig.pass(OfflineStart.serverTimeout + .seconds(20))
        #expect(rig.announcedAddresses.isEmpty)
        // pi2 has announced the address until now, so no other host can have it.
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        #expect(rig.announcedAddresses == [Self.address])
        #expect(rig.ownerRecordsSent(to: .group)[Self.address] == OwnerRecord(epoch: 5, owner: "pi1"))
    }

    /// The owner may not have found out yet whether another host has the address.
    @Test func anAddressThatWasOwnedOnlyBrieflyIsProbedBeforeTakeover() {
        var rig = rig(answersProbes: false)
        rig.pass(OfflineStart.serverTimeout)
        rig.send(Group.member("pi2"))
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 4))
        rig.pass(.seconds(2))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.pass(.seconds(30))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.probed([.free(.init(Self.address, on: 2))]))
        #expect(rig.announcedAddresses == [Self.address])
    }

    /// No node announced the address meanwhile.
    @Test func anAddressThatWasVacantForLongIsProbedBeforeTakeover() {
        var rig = rig(answersProbes: false)
        rig.gateways = [Self.gateway]
        rig.gatewaysReply = false
        rig.send(Group.member("pi2"))
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 4))
        rig.pass(.seconds(40))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.pass(.seconds(6))
        rig.send(.asked(.answered(Self.gatewayProbe, by: Self.otherHostMAC)))
        rig.pass(.seconds(6))
        #expect(rig.announcedAddresses.isEmpty && rig.networkDirectives.contains(.probe(.init(Self.address, on: 2))))
    }

    @Test func anIsolatedNodeStopsAnnouncing() {
        var rig = Rig(saved: Self.savedState)
        rig.gateways = [Self.gateway]
        rig.gatewaysReply = false
        rig.send(.pools(Rig.pool, from: .file))
        rig.pass(OfflineStart.serverTimeout)
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.send(.asked(.ended(Self.gatewayProbe, answers: [])))
        #expect(rig.networkDirectives.contains(.answer(false)))
        #expect(rig.node.nodes.memberTable.publishedMetadata?.attributes.hasNoNetwork == true)
    }

    @Test func aNodeWithCurrentListsIsPreferredToAnOfflineOne() {
        var rig = rig()
        // pi2 replies to the sync request: no address has an owner.
        rig.send(Group.member("pi2"))
        rig.pass(OfflineStart.serverTimeout)
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.milliseconds(299))
        #expect(rig.ownerRecordsSent(to: .group).isEmpty)
        rig.pass(.milliseconds(1))
        #expect(rig.announcedAddresses == [Self.address], "it does not come forward")
        rig = self.rig()
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,returning"))
        rig.pass(OfflineStart.serverTimeout)
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        let isFirst = Election.sortedByHash(["pi1", "pi2"], for: "\(Self.address)").first == "pi1"
        #expect(rig.announcedAddresses.isEmpty == !isFirst, "of two like it the order decides")
        rig.pass(.milliseconds(300))
        #expect(rig.announcedAddresses == [Self.address])
    }

    @Test func aFreedAddressIsNotAnnounced() {
        var rig = rig()
        rig.send(Group.member("pi2"))
        rig.pass(OfflineStart.serverTimeout)
        rig.send(Group.freed(Self.address, by: "pi2", epoch: 7))
        rig.send(Group.claims([], by: "pi2", replyingTo: rig.syncRequestID))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty)
    }

    @Test func aStoppingNodeHandsOverToAnotherOfflineNode() {
        var rig = announcingRig()
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,returning"))
        rig.send(.stop)
        rig.pass(.milliseconds(500))
        #expect(rig.announcedAddresses == [Self.address])
        rig.send(Group.claims([Self.address], by: "pi2", epoch: 2))
        rig.pass(.milliseconds(500))
        #expect(rig.announcedAddresses.isEmpty)
    }

    // MARK: Other hosts

    @Test func noAddressIsAnnouncedBeforeItIsProbed() {
        var rig = rig(answersProbes: false)
        rig.pass(.seconds(60))
        #expect(rig.networkDirectives.contains(.probe(.init(Self.address, on: 2))))
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.probed([.failed(.init(Self.address, on: 2))]))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty, "the cable was not in yet")
        rig.answersProbes = true
        rig.send(.probed([.failed(.init(Self.address, on: 2))]))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses == [Self.address])
    }

    @Test func anAddressThatAnotherHostUsesIsNotAnnounced() {
        var rig = rig()
        rig.otherHosts[Self.address] = Self.otherHostMAC
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty)
        #expect(rig.records.contains(.addressUsedElsewhere))
        #expect(rig.ownerRecordsSent(to: .group)[Self.address]?.owner == OwnerRecord.conflicted)
        #expect(rig.node.overview(at: rig.now).services.first?.problem?.contains("another host") == true)
        deliverLists(&rig)
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.isEmpty, "also once the lists are complete")
        rig.otherHosts = [:]
        rig.pass(.seconds(600))
        #expect(rig.announcedAddresses == [Self.address], "the host has given it up")
    }

    @Test func anAnnouncedAddressIsDefended() {
        var rig = announcingRig()
        #expect(rig.node.layer2.conflicts.watchedInterfaces == [2])
        rig.send(.probed([.seen(.init(Self.address, on: 2), by: Self.otherHostMAC)]))
        #expect(rig.networkDirectives.contains(.defend(Self.claim)))
        #expect(rig.announcedAddresses == [Self.address])
    }

    // MARK: When the lists arrive

    @Test func receivingTheListsMovesNoAddress() {
        var rig = announcingRig(
            saved: Saved(announced: ["uid-a": ["192.168.1.240"]], remembered: Self.savedState.remembered))
        deliverLists(&rig)
        #expect(rig.claims.isEmpty && rig.releases.isEmpty && rig.events.isEmpty)
        #expect(
            !rig.directives.contains { if case .heartbeat(.claims(count: 0, digest: _)) = $0 { true } else { false } })
        let told = rig.node.nodes.memberTable.publishedMetadata
        #expect(told?.isParticipating == true && told?.attributes.isReturning == false)
        #expect(rig.lease("lbd-node-pi1") != nil)
        #expect(rig.status?.hasPrefix("announcing 1 of 1 service on eth0") == true)
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses == [Self.address] && rig.releases.isEmpty)
        #expect(savedAddresses(rig) == Self.savedState.remembered)
        #expect(rig.node.saved.announced == ["uid-a": ["192.168.1.240"]])
    }

    @Test func aNewAddressInTheListsIsAnnouncedAtOnce() {
        var rig = announcingRig()
        deliverLists(
            &rig, services: [.named("a", ingress: ["192.168.1.240"]), .named("b", ingress: ["192.168.1.241"])])
        #expect(rig.announcedAddresses.count == 2)
    }

    /// The node's Lease is yet to be written, since a planned stop has deleted it.
    @Test func theNodeKeepsParticipatingUntilItsLeaseIsWritten() {
        var rig = announcingRig()
        rig.answersLeases = false
        deliverLists(&rig)
        #expect(
            rig.announcedAddresses == [Self.address]
                && rig.node.nodes.memberTable.publishedMetadata?.isParticipating == true)
    }

    @Test func theAddressOfADeletedServiceIsReleased() {
        var rig = announcingRig()
        deliverLists(&rig, services: [])
        #expect(rig.releases == [Self.claim])
        #expect(rig.ownerRecordsSent(to: .group)[Self.address]?.owner == OwnerRecord.noOwner)
        #expect(savedAddresses(rig).isEmpty)
    }
}
