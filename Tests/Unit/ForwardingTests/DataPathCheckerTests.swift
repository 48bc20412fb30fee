import KubeWatch
import Model
import NetLink
import Testing
import Wire

@testable import Forwarding

/// The node "a", whose kernel shows what a test puts into `reading`.
private final class Rig {
    static let far = Targets.Path(node: "b", family: .ipv4)
    static let gateway = ip("10.244.2.0")

    var cluster = Cluster()
    var reading = Reading(hasRules: [.ipv4: true], routes: [far: NextHop(interfaceIndex: 4, gateway: gateway)])
    /// How connection attempts end; nil if this node cannot make them.
    var outcome: ConnectOutcome? = .failed
    /// What conntrack shows of those to the ClusterIP.
    var isTranslated: Bool?
    /// What the node "c" replies to questions.
    var peerReply: Message.Body?
    private(set) var posted: [Message] = []
    private(set) var lostRoutes: [Bool] = []
    private(set) var warned: [Symptom] = []
    private(set) var diagnosis: Diagnosis?
    private(set) var directives: [Forwarding.DataPathChecker.Directive] = []
    private(set) var attempts: [IPAddress] = []
    private var instance = Forwarding.DataPathChecker(nodeName: "a")
    private var now = Instant.zero

    var service: ObjectKey { cluster.service.metadata.key }
    var warnings: [Symptom] { instance.warnings.current }
    var hungPods: Set<IPAddress> { instance.hungPods }
    var unansweredServices: Set<ObjectKey> { instance.unansweredServices }

    func hear(_ message: Message) { _ = instance.handle(.received(message), at: now) }

    /// Takes so many readings, and returns the defect after them.
    @discardableResult func read(_ count: Int = 1) -> Defect? {
        for _ in 0..<count {
            now = now.advanced(by: Forwarding.DataPathChecker.period)
            _ = instance.handle(.targets(cluster.targets), at: now)
            directives = instance.handle(.read(reading), at: now)
            (reading.outcomes, reading.translations) = ([:], [:])
            directives.forEach(carryOut)
        }
        return diagnosis?.defect
    }

    private func carryOut(_ directive: Forwarding.DataPathChecker.Directive) {
        switch directive {
        case .report(let found): diagnosis = found
        case .reportLostRoutes(let areLost): lostRoutes.append(areLost)
        case .warn(let symptom): warned.append(symptom)
        case .connect(let address), .trace(let address):
            attempts.append(address.address)
            reading.outcomes[address] = outcome
            if directive == .trace(address) { reading.translations[address] = isTranslated }
        case .post(let message, _):
            posted.append(message)
            if message.body == .question, let peerReply { hear(Message(sender: "c", path: message.path, peerReply)) }
        case .deleteUntranslated: break
        }
    }

    /// Clients' packets for the far pod get so far.
    func traffic(asked: Bool = true, passed: Bool = false, answered: Bool = false) {
        reading.asked = asked ? [Cluster.farPod] : []
        reading.passed = passed ? [Cluster.farPod] : []
        reading.answered = answered ? [Cluster.farPod] : []
    }

    /// Clients begin TCP connections to this node's own pod, or none do.
    func openOwnPod(_ isOpened: Bool = true, passed: Bool = true) {
        reading.asked = isOpened ? [Cluster.ownPod] : []
        (reading.opened, reading.passed) = (reading.asked, passed ? reading.asked : [])
    }
}

@Suite struct DataPathCheckerTests {
    private let rig = Rig()

    @Test func whileAllIsWellNothingIsDone() {
        rig.traffic(passed: true, answered: true)
        for _ in 0..<10 { #expect(rig.read() == nil && rig.directives.isEmpty) }
    }

    @Test func forwardingCountsAtOnceAndEndsWithItsCure() {
        rig.reading.switchedOff = .init(key: "net.ipv4.conf.eth0.forwarding", interface: "eth0")
        rig.traffic()
        #expect(rig.read() == .forwardingOff)
        #expect(rig.diagnosis?.problem.contains("sysctl -w net.ipv4.conf.eth0.forwarding=1") == true)
        #expect(rig.read(10) == .forwardingOff && rig.directives.isEmpty)
        rig.reading.switchedOff = nil
        #expect(rig.read() == nil)
    }

    @Test func rulesAreMissingUntilTheyAreBack() {
        rig.read()
        rig.reading.hasRules[.ipv4] = false
        #expect(rig.read(2) == nil)
        #expect(rig.read() == .noRules)
        rig.reading.isProxyHealthy = false
        #expect(rig.read() == .noRules)
        rig.reading.hasRules[.ipv4] = true
        #expect(rig.read() == nil)
    }

    @Test func rulesAreNotExpectedOfAnUnhealthyProxy() {
        rig.read()
        (rig.reading.hasRules[.ipv4], rig.reading.isProxyHealthy) = (false, false)
        #expect(rig.read(10) == nil)
        rig.reading.isProxyHealthy = true
        #expect(rig.read(2) == nil)
    }

    @Test func rulesThatWorkElsewhereAreNotMissing() {
        rig.read()
        (rig.reading.hasRules[.ipv4], rig.outcome) = (false, .accepted)
        for _ in 0..<10 { #expect(rig.read() == nil) }
        #expect(rig.attempts == [Cluster.clusterIP])
    }

    @Test func rulesAndRoutesThatWereNeverThereAreNotMissing() {
        (rig.reading.hasRules[.ipv4], rig.reading.routes) = (false, [:])
        #expect(rig.read(10) == nil && rig.attempts.isEmpty)
    }

    @Test func lostPodRoutesAreReportedAtOnceIfTheyWereThere() {
        let routes = rig.reading.routes
        for hasOwnRoute in [false, true, false, true] {
            rig.reading.hasOwnPodRoute = hasOwnRoute
            rig.read()
        }
        for each in [[:], routes] {
            rig.reading.routes = each
            rig.read()
        }
        #expect(rig.lostRoutes == [true, false, true, false])
    }

    @Test func rulesThatTranslateAreNotMissingThoughThePodIsSilent() {
        rig.read()
        (rig.reading.hasRules[.ipv4], rig.isTranslated) = (false, true)
        for _ in 0..<10 { #expect(rig.read() == nil) }
    }

    @Test func stuckFlowsAreDeleted() {
        rig.reading.stuck = [Cluster.address]
        rig.read()
        #expect(rig.directives == [.deleteUntranslated([Cluster.address])])
    }

    @Test func anUntranslatedConnectionIsADefectUntilOneIsTranslated() {
        rig.read(10)
        (rig.reading.asked, rig.isTranslated) = ([Cluster.address], false)
        #expect(rig.read(3) == nil)
        #expect(rig.read() == .noRules)
        rig.reading.asked = []
        #expect(rig.read(100) == .noRules && rig.warned.isEmpty)
        rig.isTranslated = true
        #expect(rig.read(2) == nil)
    }

    @Test(arguments: [true, nil]) func untranslatedClientsAloneAreAWarning(isTranslated: Bool?) {
        rig.read(10)
        (rig.reading.asked, rig.isTranslated) = ([Cluster.address], isTranslated)
        #expect(rig.read(7) == nil && rig.warned.isEmpty)
        for _ in 0..<23 { #expect(rig.read() == nil) }
        #expect(rig.warned == [.untranslated(Cluster.address)] && rig.attempts.count == 2)
        #expect(rig.unansweredServices == [rig.service])
    }

    @Test func kubeProxyHasTimeToWriteTheRulesOfANewService() {
        (rig.reading.asked, rig.isTranslated) = ([Cluster.address], false)
        #expect(rig.read(8) == nil)
        #expect(rig.read() == .noRules)
    }

    @Test func sourceRangesAreNoSymptom() {
        rig.cluster.service.proxying.sourceRanges = []
        rig.reading.asked = [Cluster.address]
        #expect(rig.read(20) == nil && rig.attempts.isEmpty && rig.warned.isEmpty)
    }

    @Test func dropsAreAWarningUntilAPacketPasses() {
        rig.traffic()
        #expect(rig.read(2) == nil && rig.warnings.isEmpty)
        #expect(rig.read(100) == nil && rig.warnings == [.dropped(rig.service)])
        rig.traffic(passed: true, answered: true)
        #expect(rig.read() == nil && rig.warnings.isEmpty)
    }

    @Test func aWarningOutlastsItsSymptomButNotItsService() {
        rig.traffic()
        rig.read(3)
        rig.traffic(asked: false)
        #expect(rig.read(149) == nil && !rig.warnings.isEmpty)
        #expect(rig.read() == nil && rig.warnings.isEmpty)
        rig.traffic()
        #expect(rig.read(3) == nil && !rig.warnings.isEmpty)
        rig.cluster.endpoints = []
        #expect(rig.read() == nil && rig.warnings.isEmpty)
    }

    @Test func rareDropsAreForgotten() {
        for _ in 0..<5 {
            rig.traffic()
            rig.read(2)
            rig.traffic(asked: false)
            rig.read(15)
        }
        #expect(rig.warned.isEmpty)
    }

    @Test func aWarningThatComesAndGoesIsWrittenOnce() {
        for step in 0..<300 {
            rig.traffic(passed: step % 4 == 3, answered: step % 4 == 3)
            rig.read()
        }
        #expect(rig.warned.count == 1)
    }

    @Test func packetsThatAreDroppedBeforeThePodStartNoProbe() {
        rig.openOwnPod(passed: false)
        #expect(rig.read(30) == nil && rig.attempts.isEmpty && rig.hungPods.isEmpty)
        #expect(rig.warned == [.denied(rig.service)] && rig.warned.allSatisfy { $0.warning.contains("ipBlock") })
        #expect(rig.unansweredServices == [rig.service])
    }

    /// Some pod networks enforce a policy behind the firewall.
    @Test func aPodThatRepliesOnlyToThisNodeIsSeldomProbed() {
        rig.openOwnPod()
        rig.outcome = .accepted
        #expect(rig.read(300) == nil && rig.hungPods.isEmpty && rig.attempts.count < 25)
        #expect(rig.warnings == [.shielded(rig.service)] && rig.warned.allSatisfy { $0.warning.contains("ipBlock") })
        rig.reading.answered = [Cluster.ownPod]
        #expect(rig.read() == nil && rig.warnings.isEmpty && rig.unansweredServices.isEmpty)
    }

    @Test func aPodThatWasProbedBeforeKubeProxyRecoveredIsAWarningToo() {
        rig.openOwnPod()
        (rig.outcome, rig.reading.isProxyHealthy) = (.accepted, false)
        #expect(rig.read(5) == nil && rig.warnings.isEmpty)
        rig.reading.isProxyHealthy = true
        #expect(rig.read(3) == nil && rig.warnings == [.shielded(rig.service)])
    }

    @Test func aHungPodIsProbedWithoutClientsUntilItReplies() {
        rig.openOwnPod()
        rig.read()
        rig.openOwnPod(false)
        #expect(rig.read(2) == nil && rig.hungPods.isEmpty && rig.warnings.isEmpty)
        #expect(rig.read() == nil && rig.hungPods == [Cluster.ownPod] && rig.unansweredServices == [rig.service])
        #expect(rig.read(300) == nil && rig.hungPods == [Cluster.ownPod] && rig.warned == [.hung(rig.service)])
        #expect(!rig.warned.contains { $0.warning.contains("NetworkPolicy") || $0.warning.contains("firewall") })
        rig.outcome = .accepted
        #expect(rig.read(2) == nil && rig.hungPods.isEmpty && rig.warnings.isEmpty && rig.directives.isEmpty)
    }

    @Test func aHungPodThatIsGoneIsForgotten() {
        rig.openOwnPod()
        #expect(rig.read(4) == nil && rig.hungPods == [Cluster.ownPod])
        rig.cluster.endpoints.removeFirst()
        #expect(rig.read() == nil && rig.hungPods.isEmpty && rig.warnings.isEmpty && rig.directives.isEmpty)
    }

    @Test func aPodThatRepliesToClientsIsNeverProbed() {
        rig.openOwnPod()
        rig.reading.answered = [Cluster.ownPod]
        #expect(rig.read(30) == nil && rig.attempts.isEmpty && rig.warned.isEmpty)
    }

    @Test func attemptsThatThisNodeCannotMakeAreNoEvidence() {
        rig.openOwnPod()
        rig.reading.asked.insert(Cluster.farPod)
        rig.reading.passed.insert(Cluster.farPod)
        (rig.outcome, rig.peerReply) = (nil, .reached)
        rig.hear(Message(sender: "c", path: Rig.far, .question))
        #expect(rig.read(30) == nil && rig.hungPods.isEmpty && rig.warned.isEmpty && rig.posted.isEmpty)
    }

    @Test func oneWayUDPIsNoWarning() {
        rig.reading.asked = [Cluster.ownPod, Cluster.farPod]
        (rig.reading.passed, rig.outcome) = (rig.reading.asked, .refused)
        #expect(rig.read(30) == nil && rig.warned.isEmpty && rig.posted.isEmpty)
        #expect(rig.attempts == [Rig.gateway, Cluster.farPod, Rig.gateway, Cluster.farPod])
    }

    @Test func aPathThatAnotherNodeReachesIsADefectUntilItWorks() {
        rig.traffic(passed: true)
        rig.peerReply = .reached
        #expect(rig.read(4) == nil)
        #expect(rig.read() == .noRoute && rig.diagnosis == .unreachable(Rig.far))
        rig.traffic(asked: false)
        let questions = rig.posted.count
        #expect(rig.read(100) == .noRoute && rig.posted.count == questions && rig.warned.isEmpty)
        rig.outcome = .refused
        #expect(rig.read(2) == nil)
    }

    @Test func aStoppedK3sIsNotBlamedOnTheFirewall() {
        rig.traffic(passed: true)
        (rig.peerReply, rig.reading.isProxyHealthy) = (.reached, false)
        #expect(rig.read(5) == .noRoute && rig.diagnosis == .kubernetesStopped)
    }

    @Test(arguments: [Message.Body.silent, .unrouted, nil])
    func aPathThatNobodyReachesIsAWarning(witness: Message.Body?) {
        rig.traffic(passed: true)
        rig.peerReply = witness
        for _ in 0..<30 { #expect(rig.read() == nil) }
        #expect(rig.warned == [.unreachable(Rig.far)] && rig.unansweredServices == [rig.service])
        rig.traffic(asked: false)
        rig.read(15)
        #expect(rig.read() == nil && rig.directives.isEmpty)
    }

    @Test(arguments: [Message.Body.reached, .silent, .unrouted, nil])
    func aLostRouteIsADefectUnlessOthersHaveLostItToo(witness: Message.Body?) {
        rig.read()
        (rig.reading.routes, rig.peerReply) = ([:], witness)
        #expect(rig.read(4) == nil)
        #expect(rig.read(2) == (witness == .unrouted ? nil : .noRoute))
    }

    @Test func aRouteIsMissingOnlyWhileItsNodeLives() {
        rig.read()
        rig.reading.routes = [:]
        #expect(rig.read(6) == .noRoute && rig.diagnosis == .noRoute(Rig.far))
        rig.cluster.liveNodes = ["a"]
        #expect(rig.read() == nil)
        rig.cluster.liveNodes = ["a", "b"]
        #expect(rig.read(10) == nil)
    }

    @Test func aRouteIsNotMissedIfTheDefaultRouteWillDo() {
        rig.read()
        (rig.reading.routes, rig.outcome) = ([:], .refused)
        #expect(rig.read(30) == nil && rig.attempts == [Cluster.farPod])
    }

    @Test func aFaultThatHitsOwnPodsComesFirst() {
        rig.reading.switchedOff = .init(key: "net.ipv4.conf.wg0.forwarding", interface: "wg0", sparesOwnPods: true)
        #expect(rig.read() == .noRoute)
        rig.reading.hasRules[.ipv4] = false
        #expect(rig.read(3) == .noRules)
    }

    @Test(arguments: [(ConnectOutcome.refused, Message.Body.reached), (.failed, .silent)])
    func aQuestionGetsOneReply(outcome: ConnectOutcome, reply: Message.Body) {
        rig.outcome = outcome
        rig.read()
        for sender in ["c", "stranger"] { rig.hear(Message(sender: sender, path: Rig.far, .question)) }
        #expect(rig.read(10) == nil && rig.posted == [Message(sender: "a", path: Rig.far, reply)])
    }

    @Test func onlyWholeMessagesAreRead() throws {
        let message = Message(sender: "a", path: .init(node: "b", family: .ipv6), .silent)
        #expect(message.bytes == [15, 1, 1, 97, 1, 98, 6, 3])
        #expect(try Message(message.bytes) == message)
        let head = Array(message.bytes.dropLast(2))
        for bytes in [[], head, head + [5, 3], head + [6, 9], head + [6, 3, 0]] {
            #expect((try? Message(bytes)) == nil)
        }
    }
}
