import Testing

@testable import lbd

/// The errors of `lbd enroll`, as lines for the terminal.
@Suite struct EnrollErrorTests {
    @Test func onlyLbdBreaksALine() {
        let lines = Enroll.lines(of: .noKubeconfig(["a\nb: missing"]))
        #expect(lines.count == 3 && lines[1] == #"  a\u{a}b: missing"#)
        #expect(Enroll.lines(of: .refused(action: "apply", message: "a\nb")).count == 1)
    }
}
