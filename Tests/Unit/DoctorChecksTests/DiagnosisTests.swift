import FoundationEssentials
import Testing

@testable import DoctorChecks
@testable import Reporting

@Suite struct DiagnosisTests {
    private static let mixed = Diagnosis(
        node: "gooseberry",
        findings: [
            .hint(.clock, "it is not synchronized with a time server", advice: "Let one."),
            .error(
                .dhcp,
                "the DHCP server 192.168.2.1 on eth0 would hand out 192.168.2.130, which is in the pool "
                    + "\"home\"",
                advice: "Shrink the range that the server hands out, or the pool, so that they share no address."),
            .fine(.daemon, "lbd 1 runs; nobody leads"),
            .unknown(.answers, "nobody was asked", advice: "Start the daemon."),
            .warning(.kernel, "proxy_arp is on", advice: "Set it to 0."),
        ])

    @Test func peopleReadTopicAfterTopic() {
        #expect(
            Self.mixed.text == """
                lbd \(Reporting.version) on gooseberry: 1 error, 1 warning, 1 hint, 1 check inconclusive

                Daemon
                ok   lbd 1 runs; nobody leads

                DHCP server
                !!   the DHCP server 192.168.2.1 on eth0 would hand out 192.168.2.130, which is in the pool "home"
                         Shrink the range that the server hands out, or the pool, so that they share no address.

                ARP and NDP replies
                ??   nobody was asked
                         Start the daemon.

                Kernel settings
                !    proxy_arp is on
                         Set it to 0.

                Clock
                hint it is not synchronized with a time server
                         Let one.
                """)
    }

    @Test func hintsAndWhatIsUnknownAreNotWrong() {
        #expect(Self.mixed.isWrong)
        let small = Self.mixed.findings.filter { !$0.level.isWrong }
        #expect(!Diagnosis(node: "pi", findings: small).isWrong)
        #expect(Diagnosis(node: "pi", findings: []).text.hasSuffix("on pi: no problems found"))
    }

    /// No finding without an advice.
    @Test func programsReadTheSame() throws {
        let read = try JSONDecoder().decode(Diagnosis.self, from: Data(Console.json(Self.mixed).utf8))
        #expect(read == Self.mixed)
        for finding in read.findings { #expect((finding.advice == nil) == (finding.level == .fine)) }
    }

    @Test func nothingSteersTheTerminal() {
        let text = Diagnosis(node: "pi", findings: [.fine(.daemon, "a\u{1B}[2Jb")]).text
        #expect(text.contains(#"a\u{1b}[2Jb"#))
    }
}
