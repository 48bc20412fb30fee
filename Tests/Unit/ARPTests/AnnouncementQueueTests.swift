import Testing
import Wire

@testable import ARP

@Suite struct AnnouncementQueueTests {
    @Test func everyAddressIsAnnouncedHoweverOftenTheRoundsRestart() {
        let addresses = (0..<500).map { IPAddress.v4(IPv4Address(rawValue: 0x0A00_0000 + $0)) }
        var announcements = AnnouncementQueue()
        for address in addresses { announcements.scheduleFirstRound(for: address, at: .zero) }
        var rng = PRNG(seed: 1)
        var announced: Set<IPAddress> = []
        for step in 1...50 {
            let now = Instant.zero.advanced(by: .milliseconds(20 * step))
            announcements.restartAllRounds(at: now)
            announced.formUnion(announcements.popDueAddresses(at: now, refreshInterval: .zero, using: &rng))
        }
        #expect(announced.count == addresses.count)
    }
}
