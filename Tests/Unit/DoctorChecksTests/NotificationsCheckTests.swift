import Reporting
import TestStatus
import Testing

@testable import DoctorChecks

@Suite struct NotificationsCheckTests {
    @Test func theDaemonIsComparedWithTheSettings() throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        let levels: [[Finding.Level]] = [nil, false, true].map { (notifies: Bool?) in
            status.notifies = notifies
            return [false, true].flatMap { NotificationsCheck.findings(status, isEnabled: $0) }.map(\.level)
        }
        #expect(levels == [[.hint, .fine], [.hint, .warning], [.warning, .fine]])
    }

    @Test func aFailureIsOneWarning() throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        (status.notifies, status.problems, status.notificationProblem) = (true, ["refused"], "refused")
        let all = DaemonCheck.findings(.status(status)) + NotificationsCheck.findings(status, isEnabled: true)
        let found: [Finding] = all.filter { $0.what == "refused" }
        #expect(found.map(\.topic) == [.notifications] && found.map(\.level) == [.warning])
    }
}
