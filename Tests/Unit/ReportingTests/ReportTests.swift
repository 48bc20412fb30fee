import EventLoop
import Model
import Testing

@testable import Reporting

@Suite struct ReportTests {
    @Test func problemsStandInFrontTheWorstFirstUntilTheyAreMended() throws {
        let report = Reporter(loop: try Loop())
        report.status("announcing 1 of 1 service")
        report.problem(.state, "no state")
        report.problem(.kubeconfig, "no kubeconfig")
        #expect(report.shown == "no kubeconfig; no state; announcing 1 of 1 service")
        #expect(report.problemTexts == ["no kubeconfig", "no state"])
        report.problem(.kubeconfig, nil)
        report.problem(.state, nil)
        #expect(report.shown == "announcing 1 of 1 service")
    }

    @Test func longProblemsKeepTheirCuresInTheStatusLine() throws {
        let report = Reporter(loop: try Loop())
        let long = String(repeating: "x", count: 400_000)
        report.problem(.kubeconfig, "\(long): first cure")
        report.problem(.pools, "\(long): second cure")
        #expect(report.shown.utf8.count < 4_200 && report.shown.contains("first cure; "))
        #expect(report.lastError?.message == report.problemTexts.last)
        report.problem(.pools, nil)
        #expect(report.lastError == nil)
    }

    @Test func theLastWarningOrErrorIsKept() throws {
        let report = Reporter(loop: try Loop())
        #expect(report.lastError == nil)
        report.record(Record(.warning, .allocationFailed, "no address"))
        report.record(Record(.info, .addressTaken, "answering"))
        #expect(report.lastError == NodeStatus.LastError(message: "no address", secondsAgo: 0))
        report.problem(.pools, "no pools")
        #expect(report.lastError?.message == "no pools")
        report.problem(.pools, nil)
        #expect(report.lastError == nil)
    }

    @Test func anErrorIsForgottenOnceItsCauseIsGone() throws {
        let report = Reporter(loop: try Loop())
        report.record(Record(.error, .readRefused, "cannot read Services"))
        report.status("cannot read Services; 1 node alive")
        report.status("cannot read Services; 2 nodes alive")
        #expect(report.lastError != nil)
        report.status("2 nodes alive")
        #expect(report.lastError == nil)
        report.record(Record(.warning, .allocationFailed, "no address", service: "default/a"))
        report.record(Record(.info, .addressAllocated, "assigned", service: "default/b"))
        #expect(report.lastError?.message == "no address")
        report.record(Record(.info, .addressAllocated, "assigned", service: "default/a"))
        #expect(report.lastError == nil)
    }
}
