import ARP
import EventLoop
import Testing
import Wire

@testable import Shell

@Suite struct VendorLookupQueueTests {
    private static let probe = ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_0281)), on: 2)
    private static let maker = MACAddress(rawValue: 0xB827_EB12_3456)

    /// A report waits for the lookup if its MAC address may have a vendor; the others are delivered at once.
    @Test func everyReportIsDelivered() throws {
        let loop = try Loop()
        var heard: [Prober.Report] = []
        let introductions = try VendorLookupQueue(
            loop: loop, path: "/nonexistent/hwdb.bin", onVendor: { _, _ in Issue.record("nobody knows a maker") },
            deliver: { reports in
                heard += reports
                if heard.count == 4 { loop.exit(0) }
            })
        introductions.deliverAfterLookup([.used(Self.probe, by: Self.maker), .seen(Self.probe, by: Self.maker)])
        #expect(heard.isEmpty)
        let program = Prober.Report.used(Self.probe, by: MACAddress(rawValue: 0x0200_0000_0001))
        introductions.deliverAfterLookup([program, .free(Self.probe)])
        #expect(heard == [program, .free(Self.probe)])
        let limit = try loop.timer { loop.exit(1) }
        limit.arm(at: loop.now.advanced(by: .seconds(30)))
        #expect(try loop.run() == 0)
        #expect(heard.dropFirst(2) == [.used(Self.probe, by: Self.maker), .seen(Self.probe, by: Self.maker)])
        introductions.deliverAfterLookup([.seen(Self.probe, by: Self.maker)])
        #expect(heard.count == 5, "it is known by now")
        withExtendedLifetime(limit) {}
    }
}
