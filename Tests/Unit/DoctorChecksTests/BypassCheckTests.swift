import Reporting
import TestStatus
import Testing

@testable import DoctorChecks

@Suite struct BypassCheckTests {
    @Test func whatPreventsTheBypassIsAHint() throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        #expect(BypassCheck.findings(status, isEnabled: true).map(\.level) == [.fine])
        #expect(BypassCheck.findings(status, isEnabled: false).map(\.level) == [.hint])
        status.bypassProblem = "no kube-proxy has answered"
        #expect(BypassCheck.findings(status, isEnabled: true).map(\.level) == [.hint])
    }

    @Test func servicesThatAreDownComeFirst() throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        status.bypasses = (0...20).map { number in
            .init(
                service: "default/app\(number)", node: "pi2", cause: .unreachable,
                state: number == 20 ? .down : .bypassed, reason: nil, seconds: 3)
        }
        let findings = BypassCheck.findings(status, isEnabled: true)
        #expect(findings.count == 10 && findings.allSatisfy { $0.level == .warning })
        #expect("\(findings[0])".contains("default/app20 is down"))
    }

    @Test func aNodeThatIsBackNeedsNoCheckOfItsPower() throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        status.bypasses = [
            .init(service: "default/web", node: "pi2", cause: .recovering, state: .bypassed, reason: nil, seconds: 70)
        ]
        let text = "\(BypassCheck.findings(status, isEnabled: true))"
        #expect(text.contains("Wait for its pods") && !text.contains("power"))
    }
}
