import Testing

@testable import DoctorChecks

/// Text from users in the findings of `lbd doctor`.
@Suite struct PrintableFindingTests {
    @Test func aNameCannotPassForACommand() {
        let name = "pi\nsudo reboot"
        let finding = Finding.warning(.gossip, "\(name) is away", advice: "Check \(name):", command: "ping \(name)")
        #expect(finding.adviceLines == [#"Check pi\u{a}sudo reboot:"#, #"ping pi\u{a}sudo reboot"#])
        #expect(Diagnosis(node: name, findings: [finding]).text.split(separator: "\n").count == 5)
    }

    @Test func aLongFindingIsCut() {
        let finding = Finding.fine(.pools, String(repeating: "x", count: 400_000) + " is fine")
        #expect(finding.what.utf8.count <= 2_048 && finding.what.hasSuffix(" is fine"))
    }
}
