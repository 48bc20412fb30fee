import Model
import Testing
import Wire

@testable import Liveness

/// A check of two pods, whose probes end at once unless they time out.
private struct Check {
    static let pods = [2, 3].map { SocketAddress(.v4(IPv4Address(rawValue: 0x0A2A_0100 + $0)), port: 80) }

    var doubt: PodCheck.Doubt?
    var outcomes: [PodProbeOutcome]
    private(set) var probeCount = 0
    private var check = PodCheck()
    private var now = Instant.zero
    private var open: [(pod: SocketAddress, outcome: PodProbeOutcome, endsAt: Instant)] = []

    init(_ doubt: PodCheck.Doubt?, _ outcomes: PodProbeOutcome...) { (self.doubt, self.outcomes) = (doubt, outcomes) }

    /// Returns whether the pods have failed after so many seconds.
    mutating func hasFailed(after seconds: Int, step: Duration = .seconds(1)) -> Bool {
        for _ in 0..<seconds {
            for pod in check.updateAndCollectProbes(doubt: doubt, pods: { Self.pods }, at: now) {
                let outcome = outcomes[pod == Self.pods[0] ? 0 : 1]
                let time = outcome == .accepted || outcome == .refused ? .zero : PodProbeOutcome.timeout
                open.append((pod, outcome, now.advanced(by: time)))
                probeCount += 1
            }
            for each in open where each.endsAt <= now { check.recordOutcome(each.outcome, from: each.pod) }
            open.removeAll { [now] in $0.endsAt <= now }
            now = now.advanced(by: step)
        }
        return check.hasFailed
    }
}

@Suite struct PodCheckTests {
    @Test func nothingIsProbedWithoutDoubt() {
        var check = Check(nil, .failed, .failed)
        let hasFailed = check.hasFailed(after: 60)
        #expect(!hasFailed && check.probeCount == 0)
    }

    @Test(arguments: [
        (PodCheck.Doubt.ownKubeProxy, PodProbeOutcome.queued, true), (.ownKubeProxy, .refused, true),
        (.ownRoutes, .failed, true), (.reportedNetworkFault, .failed, true), (.reportedNetworkFault, .refused, false),
        (.reportedNetworkFault, .queued, false), (.silentDaemon, .queued, true), (.silentDaemon, .failed, false),
        (.silentDaemon, .refused, false),
    ])
    func whatCountsDependsOnTheDoubt(doubt: PodCheck.Doubt, outcome: PodProbeOutcome, counts: Bool) {
        var check = Check(doubt, outcome, outcome)
        let verdicts = [check.hasFailed(after: 5), check.hasFailed(after: 1), check.hasFailed(after: 60)]
        #expect(verdicts == [false, counts, counts])
    }

    @Test func onePodThatAcceptsClearsTheNodeAndIsTheOnlyOneProbed() {
        var check = Check(.ownKubeProxy, .queued, .accepted)
        let hasFailed = check.hasFailed(after: 51)
        #expect(!hasFailed && check.probeCount == 12)
    }

    @Test(arguments: [(PodProbeOutcome.failed, true), (.refused, false)])
    func podsThatHaveAcceptedCountUnlessAPolicyRejectsThem(outcome: PodProbeOutcome, counts: Bool) {
        var check = Check(.silentDaemon, .accepted, .accepted)
        _ = check.hasFailed(after: 20)
        check.outcomes = [outcome, outcome]
        let during = check.hasFailed(after: 12)
        check.outcomes = [outcome, .accepted]
        let after = check.hasFailed(after: 6)
        #expect(during == counts && !after)
    }

    @Test func aPauseOfThisProcessIsNoEvidence() {
        var check = Check(.ownKubeProxy, .queued, .queued)
        let hasFailed = check.hasFailed(after: 3, step: .seconds(30))
        #expect(!hasFailed)
    }
}
