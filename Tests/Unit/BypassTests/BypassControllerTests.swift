import KubeWatch
import Liveness
import Model
import Reporting
import TestClock
import Testing
import Wire

@testable import Bypass

@Suite struct BypassControllerTests {
    @Test func nothingHappensWhileAllIsWell() {
        var rig = Rig()
        rig.send(.routingChanged)
        rig.pass(.seconds(600))
        #expect(rig.directives.isEmpty && rig.probes.isEmpty)
    }

    @Test func aPowerCutIsBypassedAfterOneShortQuestion() {
        var rig = Rig()
        rig.isHostUp = false
        rig.setDaemon(.dead)
        rig.pass(.milliseconds(79))
        #expect(rig.failure == nil)
        rig.pass(.milliseconds(10))
        #expect(rig.lines == [#"bypassing node "pi2" (unreachable) for 1 Service: default/web"#])
        #expect(rig.reasons == ["BypassingNode"])
        rig.pass(.milliseconds(4_980))
        #expect(rig.failure?.isOverdue == false)
        rig.pass(.milliseconds(20))
        #expect(rig.failure?.isOverdue == true && rig.lines.count == 1)
    }

    @Test(arguments: [NodeEvidence.Status.dead, .suspected, .unknown])
    func aHostThatRepliesIsNotBypassedUntilItStops(status: NodeEvidence.Status) {
        var rig = Rig()
        rig.setDaemon(status)
        rig.pass(.seconds(60))
        #expect(rig.planCount == 0 && (50...60).contains(rig.questionCount))
        rig.isHostUp = false
        rig.pass(.milliseconds(1_750))
        #expect(rig.failure?.cause == .unreachable)
    }

    @Test func oneUnansweredQuestionIsNotEnoughWithoutHeartbeats() {
        var rig = Rig()
        rig.isHostUp = false
        rig.setDaemon(.suspected)
        rig.isHostUp = true
        rig.pass(.seconds(5))
        #expect(rig.planCount == 0)
    }

    @Test func manyNodesWithoutLbdAreAskedInTurn() {
        var rig = Rig()
        var large = rig.surroundings
        for number in 20..<70 {
            large.nodes["worker\(number)"] = [ip("192.168.1.\(number)")]
        }
        rig.surroundings = large
        rig.pass(.seconds(20))
        #expect((150...200).contains(rig.questionCount))
    }

    @Test func aHostBehindARouterIsAskedByTCPOnlyIfLbdHasRunThere() {
        var rig = Rig()
        rig.network = "10.0.0.11/24"
        rig.daemons = ["pi2": NodeEvidence(.dead)]
        rig.pass(.seconds(5))
        #expect(rig.probes.contains(.connect(socket("192.168.1.12:7946"))) && rig.planCount == 0)
        rig.isHostUp = false
        rig.pass(.seconds(30))
        #expect(rig.planCount == 0, "its pods reply, so only a firewall drops the port")
        rig.podResult = .failed
        rig.pass(.seconds(3))
        #expect(rig.instance.failures.keys.sorted() == ["pi2"])
    }

    @Test func aCableThatIsBackInTimeResetsNothing() {
        var rig = Rig()
        rig.cutPower()
        rig.pass(.milliseconds(1_500))
        (rig.isHostUp, rig.podResult) = (true, .accepted)
        rig.pass(.seconds(5))
        #expect(!rig.hasReset && rig.failure == nil)
        #expect(rig.lines.last == #"no longer bypassing node "pi2""#)
    }

    @Test func aStalledDaemonAsksAgainBeforeItResets() {
        var rig = Rig()
        rig.cutPower()
        rig.isHostUp = true
        rig.now = rig.now.advanced(by: .seconds(8))
        rig.pass(.seconds(1))
        #expect(!rig.hasReset && rig.failure?.cause == .recovering)
    }

    @Test func aStalledDaemonDoesNotResetConnectionsToPodsThatHaveStartedMeanwhile() {
        var rig = Rig()
        rig.cutPower()
        rig.pass(.seconds(10))
        rig.now = rig.now.advanced(by: .seconds(60))
        rig.pass(.milliseconds(10))
        rig.ports[0].endpoints[1].address = socket("10.42.2.6:8080")
        #expect(rig.plan?.overdue.isEmpty == true)
        rig.pass(.seconds(6))
        #expect(rig.plan?.overdue.contains(ip("10.42.2.6")) == true, "the host is still unreachable")
    }

    @Test func aNodeWhoseOwnLinkIsBackAsksAtOnce() {
        var rig = Rig()
        rig.network = "10.0.0.11/24"
        rig.cutPower()
        rig.pass(.milliseconds(7_200))
        #expect(rig.hasReset)
        rig.isHostUp = true
        rig.network = "192.168.1.11/24"
        rig.pass(.milliseconds(10))
        #expect(rig.failure?.cause == .recovering)
    }

    @Test func aPodIsAvoidedUntilItAccepts() throws {
        var rig = Rig()
        rig.cutPower()
        (rig.isHostUp, rig.podResult) = (true, .refused)
        rig.pass(.seconds(30))
        #expect(try rig.status().bypasses?.map { "\($0.cause) \($0.state)" } == ["recovering bypassed"])
        rig.podResult = .accepted
        rig.pass(.milliseconds(300))
        #expect(try rig.status().bypasses == nil)
        #expect(rig.failure == nil)
    }

    @Test func theBypassEndsWhenKubernetesDropsThePod() {
        var rig = Rig()
        rig.cutPower()
        rig.ports[0].endpoints[1].condition = .notReady
        rig.pass(.milliseconds(10))
        #expect(rig.lines.last == #"no longer bypassing node "pi2""#)
    }

    @Test func failingProbesAreOverruledOnlyByACurrentKubernetes() {
        var rig = Rig()
        rig.cutPower()
        rig.surroundings.isUpToDate = false
        rig.isHostUp = true
        rig.pass(.seconds(600))
        rig.surroundings.isUpToDate = true
        rig.pass(.seconds(129))
        #expect(rig.failure?.cause == .recovering)
        rig.pass(.seconds(2))
        #expect(rig.failure == nil)
    }

    @Test func timeInWhichThisNodeReachesNobodyDoesNotCount() {
        var rig = Rig()
        rig.cutPower()
        rig.isCutOff = true
        rig.pass(.seconds(60))
        rig.isCutOff = false
        rig.pass(.milliseconds(4_900))
        #expect(!rig.hasReset)
        rig.pass(.milliseconds(200))
        #expect(rig.hasReset)
    }

    @Test func aShutdownIsBypassedWhileItsPodsStillAccept() {
        var rig = Rig()
        rig.setDaemon(.alive, isShuttingDown: true)
        rig.pass(.seconds(30))
        #expect(rig.lines == [#"bypassing node "pi2" (shutting down) for 1 Service: default/web"#])
        #expect(rig.failure?.isOverdue == false)
        rig.setDaemon(.alive)
        rig.pass(.seconds(1))
        #expect(rig.failure == nil)
    }

    @Test func aShutdownThatNeverEndsIsGivenUp() {
        var rig = Rig()
        rig.setDaemon(.alive, isShuttingDown: true)
        rig.pass(.seconds(301))
        #expect(rig.failure == nil)
    }

    @Test(arguments: [false, true]) func withoutKubeProxyNothingIsBypassed(isImitated: Bool) {
        var rig = Rig()
        (rig.surroundings.hasKubeProxy, rig.surroundings.hasKubeProxyRules) = (isImitated, false)
        rig.cutPower()
        rig.pass(.seconds(10))
        #expect(rig.directives.isEmpty)
    }

    /// kube-proxy goes on learning of new pods, and the old ones may be gone.
    @Test func theBypassEndsIfTheAPIServerKeepsRefusingLbd() {
        var rig = Rig()
        rig.cutPower()
        rig.surroundings.isRefused = true
        rig.pass(.seconds(59))
        #expect(rig.failure != nil && rig.instance.problem(at: rig.now) == nil)
        rig.pass(.seconds(2))
        #expect(rig.lines.last == #"no longer bypassing node "pi2""# && rig.instance.problem(at: rig.now) != nil)
        rig.surroundings.isRefused = false
        rig.pass(.seconds(1))
        #expect(rig.failure?.cause == .unreachable)
    }

    @Test func aRefusalOfTheKernelIsShownAndRetried() throws {
        var rig = Rig()
        rig.kernelProblem = "cannot load nftables rules: Operation not supported"
        rig.cutPower()
        rig.pass(.seconds(20))
        #expect(rig.lines == ["cannot load nftables rules: Operation not supported: failed nodes are not bypassed"])
        #expect(try rig.status().bypasses?.map(\.state) == ["skipped"])
        rig.kernelProblem = nil
        rig.pass(.seconds(6))
        #expect(try rig.status().bypasses?.map(\.state) == ["bypassed"])
    }

    @Test func changesDuringAPlanCauseOneMorePlan() {
        var rig = Rig()
        rig.cutPower()
        for _ in 0..<100 { rig.send(.routingChanged) }
        rig.pass(.seconds(1))
        #expect(rig.planCount == 3)
    }

    @Test func onlyTheFirstLivingNodeWritesEvents() {
        var rig = Rig()
        (rig.daemons["pi1"], rig.surroundings.nodeName) = (NodeEvidence(.alive), "pi3")
        rig.pass(.seconds(1))
        rig.cutPower()
        #expect(rig.lines.count == 1 && rig.reasons.isEmpty)
    }

    @Test func aNodeThatHearsNobodyWritesNoEvents() {
        var rig = Rig()
        rig.isHostUp = false
        rig.daemons = ["pi2": NodeEvidence(.dead), "pi3": NodeEvidence(.dead)]
        rig.pass(.seconds(1))
        #expect(rig.lines.count == 2 && rig.reasons.isEmpty)
    }

    @Test func aServiceWithoutOtherPodsIsDownUntilKubernetesReplacesThem() throws {
        var rig = Rig()
        rig.ports[0].name = "db"
        rig.ports[0].endpoints.removeAll { $0.node != "pi2" }
        rig.cutPower()
        #expect(rig.lines.isEmpty && rig.reasons == ["EndpointsUnreachable"])
        rig.ports[0].endpoints[0].condition = .notReady
        rig.pass(.seconds(260))
        #expect(try rig.status().bypasses?.map(\.state) == ["down"])
        rig.pass(.seconds(100))
        #expect(try rig.status().bypasses?.map(\.reason) == ["its only pods are there"])
    }

    @Test func theNextDaemonContinuesFromTheHandover() throws {
        var rig = Rig()
        rig.cutPower()
        rig.pass(.seconds(10))
        let left = Handover(
            nodes: rig.surroundings.nodes, ports: rig.ports, history: rig.instance.history,
            failures: rig.instance.failures, at: rig.now)
        let read = try #require(Handover(left.bytes, at: rig.now.advanced(by: .seconds(1))))
        #expect(read == left)
        var next = BypassController(nodeName: "pi1", after: read, at: rig.now)
        #expect(
            next.handle(.surroundings(rig.instance.surroundings), at: rig.now).first == .apply(rig.instance.failures))
        #expect(next.history == rig.instance.history && next.history != History())
        #expect(Handover(left.bytes, at: rig.now.advanced(by: .seconds(61))) == nil)
        #expect(Handover(Array(left.bytes.dropLast()), at: rig.now) == nil)
    }
}
