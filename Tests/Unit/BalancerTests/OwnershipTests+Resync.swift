import Heartbeat
import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer
@testable import Layer2

/// What happens to addresses whose owner was paused or disconnected, or is leaving.
extension OwnershipTests {
    @Test func aPausedNodeAnnouncesNothingUntilItHasResynced() throws {
        var rig = pair()
        rig.send(.heartbeat(.late(by: .seconds(3))))
        #expect(rig.networkDirectives.contains(.answer(false)))
        #expect(rig.syncRequestCount(to: .group) > 0)
        rig.clear()
        let lost = Array(Self.first.prefix(3))
        rig.send(Group.claims(lost, by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        let order = rig.networkDirectives.filter { directive in
            if case .release = directive { return true }
            return directive == .answer(true)
        }
        #expect(order.count == lost.count + 1 && order.last == .answer(true), "what is lost is given up first")
        #expect(rig.networkDirectives.contains(.announceAll))
        #expect(rig.announcedAddresses == Set(Self.first).subtracting(lost))
    }

    /// The request was sent before the process was paused, and the reply has waited in the socket since.
    @Test func aReplyFromBeforeThePauseDoesNotEndTheResync() {
        var rig = pair()
        rig.send(.heartbeat(.late(by: .seconds(3))))
        let old = rig.syncRequestID
        rig.pass(.milliseconds(10))
        rig.send(.heartbeat(.late(by: .seconds(2))))
        rig.clear()
        rig.send(Group.claims([], by: "pi2", replyingTo: old))
        #expect(!rig.networkDirectives.contains(.answer(true)))
        rig.send(Group.claims(Self.first, by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        #expect(rig.networkDirectives.contains(.answer(true)))
        #expect(rig.announcedAddresses.isEmpty)
    }

    @Test func aNodePausedBeforeItsFirstSyncAlsoStopsAnnouncing() throws {
        let claim = ScopedAddress(try #require(Self.first.first), on: 2)
        var rig = Rig(handover: RestartHandover(claims: [claim], epochs: [claim.address: 3], leftAt: .zero))
        rig.send(.heartbeat(.late(by: .seconds(6))))
        #expect(!rig.networkDirectives.contains(.answer(false)), "nobody is known who could have taken it")
        rig.send(Group.member("pi2"))
        rig.send(.heartbeat(.late(by: .seconds(6))))
        #expect(rig.networkDirectives.contains(.answer(false)))
        rig.pass(.seconds(1))
        #expect(rig.networkDirectives.contains(.answer(true)))
    }

    @Test func aResyncWithoutAReplyEndsAfterASecondIfNoPeerIsReachable() {
        var rig = pair()
        rig.send(.heartbeat(.alone(true)))
        rig.send(.heartbeat(.late(by: .seconds(3))))
        rig.clear()
        rig.pass(.milliseconds(999))
        #expect(!rig.networkDirectives.contains(.answer(true)))
        rig.pass(.milliseconds(1))
        #expect(rig.networkDirectives.contains(.answer(true)))
        rig.clear()
        rig.send(.heartbeat(.late(by: .milliseconds(100))))
        #expect(!rig.networkDirectives.contains(.answer(false)), "nobody takes anything over so soon")
    }

    /// The pause is detected on whichever event comes first after it.
    @Test func aLongOverdueTimerAlsoStartsAResync() throws {
        var rig = pair()
        let due = try #require(rig.wakeAt)
        rig.now = due.advanced(by: .milliseconds(130))
        rig.send(.heartbeat(.heard("pi2")))
        let silence = try #require(rig.networkDirectives.firstIndex(of: .answer(false)))
        let other = rig.networkDirectives.firstIndex { directive in
            switch directive {
            case .take, .release, .announceAll: true
            default: false
            }
        }
        #expect(silence < other ?? .max)
        #expect(rig.syncRequestCount(to: .group) > 0)
    }

    @Test func aReconnectedNodeAnnouncesNothingUntilItHasResynced() {
        var rig = pair()
        rig.send(.links([Rig.link(isUp: false)]))
        rig.clear()
        rig.send(.links([Rig.link()]))
        #expect(rig.networkDirectives.contains(.answer(false)))
        rig.send(Group.claims(Self.first, by: "pi2", epoch: 2, replyingTo: rig.syncRequestID))
        #expect(rig.announcedAddresses.isEmpty)
        #expect(rig.networkDirectives.contains(.answer(true)))
    }

    @Test func aSingleNodeKeepsAnnouncingAfterAPause() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.119"))
        fill(&rig)
        rig.send(.heartbeat(.late(by: .seconds(3))))
        #expect(!rig.networkDirectives.contains(.answer(false)))
        #expect(rig.announcedAddresses == Set(Self.addresses))
    }

    // MARK: Leaving

    @Test func aLeavingNodeAnnouncesUntilItsSuccessorHasTakenOver() {
        var rig = pair()
        rig.send(.stop)
        rig.pass(.milliseconds(500))
        #expect(rig.announcedAddresses == Set(Self.first))
        rig.send(Group.claims(Self.first, by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses.isEmpty)
        rig.pass(.milliseconds(1))
        #expect(rig.directives.contains(.gossip(.leave)))
        rig.send(.gossip(.hasLeft))
        #expect(rig.directives.last == .exit)
    }

    @Test func aLeavingNodesAddressesAreTakenAsSoonAsItSaysSo() {
        var rig = pair()
        rig.send(Group.leaving("pi2", instance: 6))
        #expect(rig.announcedAddresses == Set(Self.first), "that was an earlier daemon")
        rig.send(Group.leaving("pi2"))
        #expect(rig.announcedAddresses == Set(Self.addresses))
        rig.send(Group.member("pi2"))
        #expect(rig.announcedAddresses == Set(Self.addresses), "the gossip is late")
    }

    /// The exclusion label is not a failure, so no traffic should be lost.
    @Test func anExcludedNodeWaitsAtMostASecondForItsSuccessor() {
        var rig = pair()
        var node = Node(metadata: rig.meta("", "pi1"))
        node.isExcluded = true
        rig.send(.change(.upserted(.node(node))))
        rig.send(Group.claims(Array(Self.first.dropFirst()), by: "pi2", epoch: 2))
        #expect(rig.announcedAddresses == Set(Self.first.prefix(1)))
        rig.pass(.milliseconds(999))
        #expect(rig.announcedAddresses == Set(Self.first.prefix(1)))
        rig.pass(.milliseconds(1))
        #expect(rig.announcedAddresses.isEmpty)
    }

    /// When a Service gets the address again, the hash order chooses its owner.
    @Test func anAddressWithoutAServiceHasNoOwner() throws {
        var rig = pair()
        rig.send(Group.claims(Self.first, by: "pi2", epoch: 2))
        rig.send(Group.leaving("pi2"))
        let address = try #require(Self.second.first)
        let name = try #require(Self.names.first { rig.address(of: $0) == address.description })
        rig.clear()
        rig.delete(name)
        #expect(rig.ownerRecordsSent(to: .group) == [address: OwnerRecord(epoch: 3, owner: OwnerRecord.noOwner)])
        rig.send(Group.member("pi2", instance: 8))
        rig.put(.named(name))
        rig.putEndpoints(name, on: ["pi1"])
        #expect(rig.address(of: name) == address.description)
        #expect(!rig.announcedAddresses.contains(address), "it is pi2's by the order")
    }

    /// This node has yet to learn from the API server that the Service is gone.
    @Test func anAddressFreedByAPeerIsNotAnnouncedForThreeSeconds() throws {
        var rig = pair()
        let address = try #require(Self.first.first)
        rig.send(Group.freed(address, by: "pi2", epoch: 2))
        #expect(!rig.announcedAddresses.contains(address))
        rig.pass(.milliseconds(2_999))
        #expect(!rig.announcedAddresses.contains(address))
        rig.pass(.milliseconds(1))
        #expect(rig.announcedAddresses.contains(address), "they were wrong")
    }

    /// The address has no owner and all nodes have waited equally long, so the second candidate waits 300 ms longer.
    @Test func afterTheHoldAFreedAddressIsTakenInCandidateOrder() throws {
        var rig = pair()
        let address = try #require(Self.second.first)
        rig.send(Group.freed(address, by: "pi2", epoch: 2))
        rig.pass(.milliseconds(3_299))
        #expect(!rig.announcedAddresses.contains(address))
        rig.pass(.milliseconds(1))
        #expect(rig.announcedAddresses.contains(address))
    }

    @Test func anAddressFreedByAPeerIsNotAnnouncedWhileTheAPIServerIsUnreachable() throws {
        var rig = pair()
        let address = try #require(Self.first.first)
        rig.send(.change(.interrupted(.service, reason: "refused")))
        rig.send(Group.freed(address, by: "pi2", epoch: 2))
        rig.pass(.seconds(60))
        #expect(!rig.announcedAddresses.contains(address))
        rig.send(.change(.synced(.service)))
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.contains(address))
    }

    @Test func aNewServiceWithAFreedAddressIsAnnouncedAtOnce() throws {
        var rig = pair()
        let address = try #require(Self.first.first)
        let name = try #require(Self.names.first { rig.address(of: $0) == address.description })
        rig.send(Group.freed(address, by: "pi2", epoch: 2))
        rig.delete(name)
        rig.put(.named(name))
        rig.putEndpoints(name, on: ["pi1"])
        #expect(rig.address(of: name) == address.description)
        #expect(rig.announcedAddresses.contains(address))
    }
}
