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
    /// How connection attempts end.
    var outcome = ConnectOutcome.failed
    private(set) var diagnosis: Diagnosis?
    private(set) var directives: [Forwarding.Instance.Directive] = []
    private(set) var attempts: [IPAddress] = []
    private var instance = Forwarding.Instance(nodeName: "a")
    private var now = Instant.zero

    /// Takes so many readings, and returns the defect after them.
    @discardableResult func read(_ count: Int = 1) -> Defect? {
        for _ in 0..<count {
            now = now.advanced(by: Forwarding.Instance.period)
            _ = instance.handle(.targets(cluster.targets), at: now)
            directives = instance.handle(.read(reading), at: now)
            reading.outcomes = [:]
            for case .report(let found) in directives { diagnosis = found }
            for case .connect(let address) in directives {
                attempts.append(address.address)
                reading.outcomes[address] = outcome
            }
        }
        return diagnosis?.defect
    }

    /// Clients' packets for the far pod get so far.
    func traffic(asked: Bool = true, passed: Bool = false, answered: Bool = false) {
        reading.asked = asked ? [Cluster.farPod] : []
        reading.passed = passed ? [Cluster.farPod] : []
        reading.answered = answered ? [Cluster.farPod] : []
    }
}

@Suite struct InstanceTests {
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

    @Test func aRouteIsMissingOnlyWhileItsNodeLives() {
        rig.read()
        rig.reading.routes = [:]
        #expect(rig.read(2) == nil)
        #expect(rig.read() == .noRoute)
        rig.cluster.liveNodes = ["a"]
        #expect(rig.read() == nil)
        rig.cluster.liveNodes = ["a", "b"]
        #expect(rig.read(10) == nil)
    }

    @Test func stuckFlowsAreDeleted() {
        rig.reading.stuck = [Cluster.address]
        rig.read()
        #expect(rig.directives == [.deleteUntranslated([Cluster.address])])
    }

    @Test func untranslatedPacketsCountUnlessOthersAreAnswered() {
        (rig.reading.asked, rig.reading.answered) = ([Cluster.address], [Cluster.farPod])
        #expect(rig.read(10) == nil)
        rig.reading.answered = []
        #expect(rig.read(3) == .noRules)
    }

    @Test func kubeProxyHasTimeToWriteTheRulesOfANewService() {
        rig.reading.asked = [Cluster.address]
        #expect(rig.read(7) == nil)
        #expect(rig.read() == .noRules)
    }

    @Test func kubeProxyHasTimeToWriteTheRulesForAFirstPod() {
        let endpoints = rig.cluster.endpoints
        rig.read(10)
        rig.cluster.endpoints = []
        rig.read()
        (rig.cluster.endpoints, rig.reading.asked) = (endpoints, [Cluster.address])
        #expect(rig.read(7) == nil)
        #expect(rig.read() == .noRules)
    }

    @Test func sourceRangesAreNoFault() {
        rig.cluster.service.proxying.sourceRanges = []
        rig.reading.asked = [Cluster.address]
        #expect(rig.read(10) == nil)
    }

    @Test func dropsCountUntilAPacketPasses() {
        rig.traffic()
        #expect(rig.read(2) == nil)
        #expect(rig.read() == .noReplies)
        #expect(rig.read(100) == .noReplies)
        rig.traffic(passed: true, answered: true)
        #expect(rig.read() == nil && rig.attempts.isEmpty)
    }

    @Test func rareDropsAreForgotten() {
        for _ in 0..<5 {
            rig.traffic()
            #expect(rig.read(2) == nil)
            rig.traffic(asked: false)
            rig.read(15)
        }
    }

    @Test func aFaultLastsLongerEachTime() {
        for seconds in [60, 240, 960, 3_600, 3_600] {
            rig.traffic()
            #expect(rig.read(3) == .noReplies)
            rig.traffic(asked: false)
            #expect(rig.read(seconds / 2 - 1) == .noReplies)
            #expect(rig.read() == nil)
        }
        rig.read(1_800)
        rig.traffic()
        #expect(rig.read(3) == .noReplies)
        rig.traffic(asked: false)
        #expect(rig.read(30) == nil)
    }

    @Test func aRecurringFaultDoesNotFlap() {
        var changes = 0
        for step in 0..<300 {
            rig.traffic(passed: step % 4 == 3, answered: step % 4 == 3)
            rig.read()
            changes += rig.directives.count
        }
        #expect(changes <= 22)
    }

    @Test func aSilentPodBehindAWorkingPathIsNoFault() {
        rig.traffic(passed: true)
        rig.outcome = .refused
        for _ in 0..<30 { #expect(rig.read() == nil) }
        #expect(rig.attempts == [Rig.gateway, Rig.gateway])
    }

    @Test func aSilentPodOnThisNodeIsNoFault() {
        (rig.reading.asked, rig.reading.passed) = ([Cluster.ownPod], [Cluster.ownPod])
        #expect(rig.read(30) == nil && rig.attempts.isEmpty)
    }

    @Test func aBlockedPathIsAFault() {
        rig.traffic(passed: true)
        #expect(rig.read(4) == nil)
        #expect(rig.read() == .noReplies)
        #expect(rig.diagnosis == .unreachable(Rig.far))
    }

    @Test func aNodeThatIsBackHasTimeToStartItsNetwork() {
        rig.read()
        rig.cluster.liveNodes = ["a"]
        rig.read(100)
        rig.cluster.liveNodes = ["a", "b"]
        rig.traffic(passed: true)
        #expect(rig.read(60) == nil)
        #expect(rig.read(5) == .noReplies)
    }

    @Test(arguments: [false, true]) func aDefaultRouteIsBlamedUnlessItHasLedToPods(hasLed: Bool) {
        rig.reading.routes = [:]
        rig.traffic(passed: true, answered: hasLed)
        rig.read()
        rig.traffic(passed: true)
        #expect(rig.read(10) == (hasLed ? nil : .noRoute))
    }
}
