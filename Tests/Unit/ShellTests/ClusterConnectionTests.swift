import Balancer
import EventLoop
import Testing

@testable import Config
@testable import Reporting
@testable import Shell

@Suite struct ClusterConnectionTests {
    /// The kubeconfig is read every minute in any case.
    @Test func aFolderThatCannotBeWatchedIsNoProblem() throws {
        var settings = Configuration.Kubernetes()
        settings.kubeconfig = "/nonexistent/lbd/kubeconfig"
        let loop = try Loop()
        let report = Reporter(loop: loop)
        let cluster = ClusterConnection(
            settings, allocation: .auto, watchesSecret: false, loop: loop, report: report, onChange: { _ in },
            onOutcome: { _, _ in })
        #expect(report.problems.isEmpty)
        #expect(report.lastError?.message.contains("/nonexistent/lbd") == true)
        withExtendedLifetime(cluster) {}
    }
}
