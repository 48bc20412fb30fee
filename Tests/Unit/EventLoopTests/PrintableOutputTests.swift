import Testing

@testable import EventLoop

/// Text from users cannot forge a line of the log, a field of the journal or an assignment of sd_notify(3).
@Suite struct PrintableOutputTests {
    private let long = String(repeating: "\u{1b}", count: 400_000) + ": the cure"

    @Test func aLineOfTheLogIsOneLineThatFitsAPipe() {
        #expect(Journal.line("a\r\nb\u{9b}") == Array("a\\u{d}\\u{a}b\\u{9b}\n".utf8))
        #expect(Journal.line(long).count <= 4_096)
    }

    @Test func eachFieldOfTheJournalIsOneLine() {
        let datagram = Journal.datagram(
            priority: 4, message: "a\nPRIORITY=0", messageID: "1f", fields: [("LBD_NODE", "b\u{202e}\n")])
        #expect(
            String(decoding: datagram, as: UTF8.self) == #"""
                PRIORITY=4
                SYSLOG_IDENTIFIER=lbd
                MESSAGE=a\u{a}PRIORITY=0
                MESSAGE_ID=1f
                LBD_NODE=b\u{202e}\u{a}

                """#)
    }

    @Test func theStatusIsOneLineThatSystemdReads() {
        #expect(ServiceManager.statusField("a\nMAINPID=1") == #"STATUS=a\u{a}MAINPID=1"#)
        let field = ServiceManager.statusField(long)
        #expect(field.utf8.count < 4_050 && field.hasSuffix(": the cure"))
    }
}
