import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Membership

@Suite struct GracefulShutdownTests {
    private func announcing() -> Rig {
        var rig = Rig.leader()
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        rig.clear()
        return rig
    }

    @Test func aStoppedDaemonReleasesItsLeasesAnnouncesBrieflyAndExits() {
        var rig = announcing()
        rig.send(.stop)
        #expect(rig.lease("lbd-node-pi1") == nil)
        #expect(rig.lease("lbd-controller")?.holderIdentity == "")
        #expect(rig.lease("lbd-controller")?.durationSeconds == 1)
        #expect(rig.releases.isEmpty)
        rig.pass(.milliseconds(40))
        #expect(rig.releases.isEmpty)
        rig.pass(.milliseconds(20))
        #expect(rig.releases.count == 1)
        #expect(rig.directives.last == .exit)
        #expect(rig.address(of: "a") == "192.168.1.240", "the status stays")
    }

    /// systemd sends both signals at a shutdown, and they may be read in either order.
    @Test(arguments: [[Balancer.Event.shutdown, .stop], [.stop, .shutdown]])
    func aShutdownIsAnnouncedAndDelaysTheExit(signals: [Balancer.Event]) {
        var rig = announcing()
        for signal in signals { rig.send(signal) }
        #expect(
            rig.node.nodes.memberTable.publishedMetadata?.attributes.text.hasSuffix(
                ",shutdown,current" + Rig.attributesSuffix) == true)
        rig.pass(.milliseconds(490))
        #expect(!rig.directives.contains(.exit))
        rig.pass(.milliseconds(20))
        #expect(rig.directives.last == .exit)
    }

    @Test func aStopIsNoShutdown() {
        var rig = announcing()
        rig.send(.stop)
        #expect(rig.node.nodes.memberTable.publishedMetadata?.attributes.isShuttingDown == false)
    }

    /// The speakers take over when they get the leave message, and need a moment for that.
    @Test func metalLBSpeakersGetTheLeaveMessageBeforeAddressesAreReleased() {
        var rig = Rig.leader()
        // In MetalLB's order this node comes first for this address.
        rig.put(.named("a", address: "192.168.1.241"))
        rig.putEndpoints("a", on: ["pi1"])
        rig.send(Group.member("pi2", isParticipating: nil))
        rig.pass(.seconds(1))
        rig.clear()
        rig.send(.stop)
        rig.pass(.milliseconds(250))
        #expect(rig.directives.contains(.gossip(.leave)) && rig.releases.isEmpty)
        rig.send(.gossip(.hasLeft))
        rig.pass(.milliseconds(200))
        #expect(rig.releases.count == 1)
    }

    @Test func pendingRequestsGetRepliesBeforeAddressesAreReleased() throws {
        var rig = announcing()
        rig.send(.stop)
        rig.pass(.milliseconds(60))
        let released = try #require(rig.networkDirectives.firstIndex { if case .release = $0 { true } else { false } })
        #expect(released > 0 && rig.networkDirectives[released - 1] == .answerWaiting)
    }

    @Test func pendingRequestsGetNoReplyWhenAServiceIsDeleted() {
        var rig = announcing()
        rig.delete("a")
        #expect(rig.releases.count == 1)
        #expect(!rig.networkDirectives.contains(.answerWaiting))
    }

    @Test func theLeaderWaitsForItsWritesBeforeItReleasesTheLease() {
        var rig = announcing()
        rig.answersStatus = false
        rig.put(.named("b"))
        rig.send(.stop)
        rig.put(.named("c"))
        #expect(rig.lease("lbd-controller")?.holderIdentity == "pi1_a")
        #expect(rig.unanswered.count == 1, "nothing new is written")
        rig.pass(.seconds(1))
        rig.answerStatus()
        #expect(rig.lease("lbd-controller")?.holderIdentity == "")
        #expect(rig.directives.last == .exit)
    }

    @Test func aWriteWithAnUnknownOutcomeKeepsTheLeaseFromBeingReleased() {
        var rig = announcing()
        rig.answersStatus = false
        rig.put(.named("b"))
        rig.send(.stop)
        rig.pass(.milliseconds(2_600))
        #expect(rig.directives.last == .exit)
        #expect(rig.lease("lbd-controller")?.holderIdentity == "pi1_a")
    }

    @Test func theDaemonExitsAfterTwoAndAHalfSecondsWithoutAResponse() {
        var rig = announcing()
        rig.answersLeases = false
        rig.send(.stop)
        rig.pass(.milliseconds(1_900))
        #expect(rig.releases.isEmpty)
        rig.pass(.milliseconds(700))
        #expect(rig.releases.count == 1)
        #expect(rig.directives.last == .exit)
    }

    @Test func theDaemonExitsAtOnceIfTheAPIServerIsUnreachable() {
        var rig = announcing()
        rig.send(.change(.interrupted(.lease, reason: "connection refused")))
        rig.clear()
        rig.send(.stop)
        rig.pass(.milliseconds(50))
        #expect(rig.releases.count == 1)
        #expect(rig.directives.last == .exit)
        rig.clear()
        rig.send(.timer)
        #expect(rig.directives.isEmpty)
    }

    @Test func anUnreachableServerIsReportedAfterTwoSecondsAndNothingElseChanges() {
        var rig = announcing()
        rig.send(.change(.interrupted(.service, reason: "connection refused")))
        rig.pass(.milliseconds(1_500))
        rig.send(.change(.synced(.service)))
        rig.pass(.seconds(1))
        #expect(!rig.records.contains(.serverUnreachable))
        rig.send(.change(.interrupted(.service, reason: "connection refused")))
        rig.pass(.seconds(3))
        #expect(rig.records.contains(.serverUnreachable))
        #expect(
            rig.status?.hasPrefix(
                "the API server is unreachable: connection refused; announcing 1 of 1 service on eth0") == true)
        #expect(rig.releases.isEmpty)
        rig.send(.change(.synced(.service)))
        #expect(rig.records.contains(.serverReachable))
    }

    @Test func aDaemonThatNeverReachedTheServerExitsAtOnce() {
        var rig = Rig()
        rig.send(.stop)
        rig.pass(.milliseconds(50))
        #expect(rig.directives.last == .exit)
    }
}
