import BGP
import Balancer
import Foundation
import Testing
import Wire

@testable import Shell

@Suite struct RuntimeFolderTests {
    private static let handover = {
        var handover = left
        handover.watches = [
            .v4(IPv4Address(rawValue: 0xC0A8_0201)): BFD.Handover(discriminator: 77, peerDiscriminator: 99),
            .v6(IPv6Address(high: 1, low: 4)): BFD.Handover(discriminator: 1, peerDiscriminator: .max, sequence: 0),
        ]
        return handover
    }()

    private static let left = RestartHandover(
        claims: [
            ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_0280)), on: 2),
            ScopedAddress(.v6(IPv6Address(high: 1, low: 2)), on: 3),
        ],
        routed: RestartHandover.Routed(
            addresses: [.v4(IPv4Address(rawValue: 0x0A09_0001))], labels: ["rack": "a"],
            nodeAddresses: [.v4(IPv4Address(rawValue: 0xC0A8_020B)), .v6(IPv6Address(high: 1, low: 3))]),
        leftAt: Instant(nanoseconds: 1_500_000_000))

    @Test func aHandoverIsReadOnlyOnce() throws {
        let place = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: place) }
        let folder = RuntimeFolder(place.path)
        #expect(folder.readAndDeleteHandover() == nil)
        // The file is written at once: a daemon that exits cannot wait for long.
        try folder.writeHandover(Self.handover)
        #expect(folder.readAndDeleteHandover() == Self.handover)
        #expect(folder.readAndDeleteHandover() == nil)
    }

    @Test(arguments: ["", "{}", "[1]", #"{"leftAtNanoseconds": "now", "claims": []}"#])
    func aMalformedHandoverIsRefused(text: String) {
        #expect(RuntimeFolder.decodeHandover(Array(text.utf8)) == nil)
    }

    @Test func anEntryThatMakesNoSenseIsLeftOut() {
        let text = #"""
            {"leftAtNanoseconds": 5, "claims": [
            {"address": "192.168.2.300", "interfaceIndex": 2}, {"address": "192.168.2.128", "interfaceIndex": 2}]}
            """#
        #expect(RuntimeFolder.decodeHandover(Array(text.utf8))?.claims.map(\.address.description) == ["192.168.2.128"])
    }
}
