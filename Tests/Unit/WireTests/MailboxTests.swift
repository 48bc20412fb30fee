import Testing
import Wire

@Suite struct MailboxTests {
    @Test func eventsThatComeMeanwhileWaitInOrder() {
        var mailbox = Mailbox<Int>()
        for _ in 0..<2 {
            #expect(mailbox.begin(with: 1) == 1)
            #expect(mailbox.begin(with: 2) == nil)
            mailbox.append(3)
            mailbox.end()
            #expect(mailbox.begin(with: 4) == 2)
            for expected in [3, 4, nil] {
                mailbox.end()
                #expect(mailbox.begin() == expected)
            }
        }
    }
}
