import Testing

@testable import DoctorChecks
@testable import Reporting

@Suite struct LinkCheckTests {
    private func loss(of name: String = "eth0", agoSeconds: Int, times: Int? = nil) -> HistoryEntry {
        var entry = HistoryEntry(.notice, HistoryEntry.linkLoss(of: name), time: 100_000 - agoSeconds)
        entry.times = times
        return entry
    }

    private func findings(_ history: [HistoryEntry]) -> [String] {
        LinkCheck.findings(flapping: ["eth0", "wlan0"], in: history, nowSeconds: 100_000).map(\.what)
    }

    @Test func aLinkFlapsIfItWasLostThreeTimesWithinAnHour() {
        let two = [loss(agoSeconds: 3_000), loss(agoSeconds: 10)]
        #expect(
            findings(two + [loss(agoSeconds: 4_000), loss(agoSeconds: -9), loss(of: "wlan0", agoSeconds: 1)]) == [])
        #expect(
            findings(two + [loss(agoSeconds: 5, times: 2)])
                == ["eth0 is flapping: it has lost its link 4 times in the last hour"])
    }

    @Test(arguments: [
        ("[Network]\nDHCP=yes", false), ("IgnoreCarrierLoss = 30s", true), ("# IgnoreCarrierLoss=yes", false),
        ("IgnoreCarrierLoss=yes\r\nIgnoreCarrierLoss=no\r\n", false),
    ])
    func theLastValueOfASettingCounts(text: String, isSet: Bool) {
        #expect(LinkManager.has(["IgnoreCarrierLoss"], in: text) == isSet)
    }
}
