import ARP
import KubeWatch
import Model
import Reporting
import TestClock
import TestStatus
import Testing
import Wire

@testable import Bypass

/// pi1 with the real resolver's timing, and a Service `web` with a pod on each node.
private struct Rig: Clocked {
    static let pod = socket("10.42.2.5:8080")

    var now = Instant.zero
    var wakeAt: Instant? {
        get { ([timer] + replies.map(\.at)).compactMap { $0 }.min() }
        set {}
    }
    var instance = Instance(nodeName: "pi1", at: .zero)
    var surroundings = Surroundings.home { didSet { send(.surroundings(surroundings)) } }
    var ports = [
        ServicePort(
            namespace: "default", name: "web", transport: .tcp,
            frontends: [.init(address: socket("10.43.0.9:80"), scope: .cluster)],
            endpoints: (1...3).map { .init(address: socket("10.42.\($0).5:8080"), node: "pi\($0)") })
    ] { didSet { send(.routingChanged) } }
    /// Whether pi2's kernel replies.
    var isHostUp = true
    var podResult = ConnectOutcome.accepted
    var kernelProblem: String?
    private(set) var directives: [Instance.Directive] = []
    private var timer: Instant?
    private var replies: [(at: Instant, event: Instance.Event)] = []

    init() { send(.surroundings(surroundings)) }

    var failure: Failure? { instance.failures["pi2"] }
    var lines: [String] { directives.compactMap { if case .log(let text, _) = $0 { text } else { nil } } }
    var reasons: [String] { directives.compactMap { if case .warn(_, let reason, _) = $0 { reason } else { nil } } }
    var questionCount: Int { directives.count { if case .ask = $0 { true } else { false } } }
    var hasReset: Bool {
        directives.contains { if case .apply(let all) = $0 { all["pi2"]?.isOverdue == true } else { false } }
    }
    var planCount: Int { directives.count { if case .apply = $0 { true } else { false } } }

    func status() throws -> NodeStatus {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        instance.report.describe(&status, at: now)
        return status
    }

    mutating func cutPower() {
        (isHostUp, podResult) = (false, .failed)
        surroundings.signals["pi2"] = .silent
        pass(.milliseconds(100))
    }

    mutating func pass(_ duration: Duration) {
        pass(duration) { rig in
            if let index = rig.replies.firstIndex(where: { $0.at <= rig.now }) {
                return rig.send(rig.replies.remove(at: index).event)
            }
            rig.timer = nil
            rig.send(.timer)
        }
    }

    mutating func send(_ event: Instance.Event) {
        for directive in instance.handle(event, at: now) {
            directives.append(directive)
            switch directive {
            case .wake(at: let instant): timer = instant
            case .ask(let address) where isHostUp:
                reply(.resolved(.answered(address, by: .zero)), afterMilliseconds: 1)
                reply(.resolved(.ended(address, answers: [.zero])), afterMilliseconds: 100)
            case .ask(let address): reply(.resolved(.ended(address, answers: [])), afterMilliseconds: 300)
            case .connect(let address):
                let result = address == Self.pod ? podResult : isHostUp ? .refused : .failed
                reply(.connected(address, result), afterMilliseconds: result == .failed ? 500 : 1)
            case .apply(let failures):
                var outcome = Plan(ports, failures, surroundings).outcome
                outcome.problem = kernelProblem
                reply(.applied(outcome), afterMilliseconds: 5)
            case .log, .warn: break
            }
        }
    }

    private mutating func reply(_ event: Instance.Event, afterMilliseconds delay: Int) {
        replies.append((now.advanced(by: .milliseconds(delay)), event))
    }
}

@Suite struct InstanceTests {
    @Test func nothingHappensWhileAllIsWell() {
        var rig = Rig()
        rig.send(.routingChanged)
        rig.pass(.seconds(600))
        #expect(rig.directives.isEmpty)
    }

    @Test func aPowerCutIsBypassedAfterOneShortQuestion() {
        var rig = Rig()
        rig.isHostUp = false
        rig.surroundings.signals["pi2"] = .silent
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

    @Test(arguments: [NodeSignal.silent, .absent, nil])
    func aHostThatRepliesIsNotBypassedUntilItStops(signal: NodeSignal?) {
        var rig = Rig()
        rig.surroundings.signals["pi2"] = signal
        rig.pass(.seconds(60))
        #expect(rig.planCount == 0 && (50...60).contains(rig.questionCount))
        rig.isHostUp = false
        rig.pass(.milliseconds(1_750))
        #expect(rig.failure?.cause == .unreachable)
    }

    @Test func oneUnansweredQuestionIsNotEnoughWithoutHeartbeats() {
        var rig = Rig()
        rig.isHostUp = false
        rig.surroundings.signals["pi2"] = .absent
        rig.isHostUp = true
        rig.pass(.seconds(5))
        #expect(rig.planCount == 0)
    }

    @Test func manyNodesWithoutLbdAreAskedInTurn() {
        var rig = Rig()
        var large = rig.surroundings
        for number in 20..<70 {
            large.nodes["worker\(number)"] = [ip("192.168.1.\(number)")]
            large.neighbours["worker\(number)"] = ScopedAddress(ip("192.168.1.\(number)"), on: 2)
        }
        rig.surroundings = large
        rig.pass(.seconds(20))
        #expect((150...200).contains(rig.questionCount))
    }

    @Test func aHostBehindARouterIsAskedByTCPOnlyIfLbdHasRunThere() {
        var rig = Rig()
        rig.surroundings.neighbours = [:]
        rig.surroundings.signals = ["pi2": .silent]
        rig.pass(.seconds(5))
        #expect(rig.directives.contains(.connect(socket("192.168.1.12:7946"))) && rig.planCount == 0)
        rig.isHostUp = false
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

    @Test func aNodeWhoseOwnLinkIsBackAsksAtOnce() {
        var rig = Rig()
        rig.surroundings.neighbours = [:]
        rig.cutPower()
        rig.pass(.milliseconds(7_200))
        #expect(rig.hasReset)
        rig.isHostUp = true
        rig.surroundings = .home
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
        rig.pass(.seconds(119))
        #expect(rig.failure?.cause == .recovering)
        rig.pass(.seconds(2))
        #expect(rig.failure == nil)
    }

    @Test func timeInWhichThisNodeReachesNobodyDoesNotCount() {
        var rig = Rig()
        rig.cutPower()
        rig.surroundings.isCutOff = true
        rig.pass(.seconds(60))
        rig.surroundings.isCutOff = false
        rig.pass(.milliseconds(4_900))
        #expect(!rig.hasReset)
        rig.pass(.milliseconds(200))
        #expect(rig.hasReset)
    }

    @Test func aShutdownIsBypassedWhileItsPodsStillAccept() {
        var rig = Rig()
        rig.surroundings.signals["pi2"] = .shuttingDown
        rig.pass(.seconds(30))
        #expect(rig.lines == [#"bypassing node "pi2" (shutting down) for 1 Service: default/web"#])
        #expect(rig.failure?.isOverdue == false)
        rig.surroundings.signals["pi2"] = .alive
        rig.pass(.seconds(1))
        #expect(rig.failure == nil)
    }

    @Test func aShutdownThatNeverEndsIsGivenUp() {
        var rig = Rig()
        rig.surroundings.signals["pi2"] = .shuttingDown
        rig.pass(.seconds(301))
        #expect(rig.failure == nil)
    }

    @Test(arguments: [false, true]) func withoutKubeProxyNothingIsAsked(isImitated: Bool) {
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
        var seenByLast = rig.surroundings
        (seenByLast.nodeName, seenByLast.signals) = ("pi3", ["pi1": .alive, "pi2": .alive])
        rig.surroundings = seenByLast
        rig.cutPower()
        #expect(rig.lines.count == 1 && rig.reasons.isEmpty)
    }

    @Test func aNodeThatHearsNobodyWritesNoEvents() {
        var rig = Rig()
        rig.isHostUp = false
        rig.surroundings.signals = ["pi2": .silent, "pi3": .silent]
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
        let outage = try #require(try rig.status().services.first { $0.name == "db" }?.outage)
        #expect(outage.state == "down" && outage.nodes == ["pi2"])
        #expect(outage.advice.contains("Its only pods are there; Kubernetes replaces them in about 90 s"))
        rig.pass(.seconds(100))
        #expect(try rig.status().bypasses?.first?.reason?.contains("would have replaced them by now") == true)
    }

    @Test func theNextDaemonContinuesFromTheHandover() throws {
        var rig = Rig()
        rig.cutPower()
        rig.pass(.seconds(10))
        let left = Handover(
            nodes: rig.surroundings.nodes, ports: rig.ports, failures: rig.instance.failures, at: rig.now)
        let read = try #require(Handover(left.bytes, at: rig.now.advanced(by: .seconds(1))))
        #expect(read == left)
        var next = Instance(nodeName: "pi1", failures: read.failures, at: rig.now)
        #expect(next.handle(.surroundings(.home), at: rig.now).first == .apply(rig.instance.failures))
        #expect(Handover(left.bytes, at: rig.now.advanced(by: .seconds(61))) == nil)
        #expect(Handover(Array(left.bytes.dropLast()), at: rig.now) == nil)
    }
}
