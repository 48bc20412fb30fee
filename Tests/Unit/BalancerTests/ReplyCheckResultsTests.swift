import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// How a node evaluates the results of its peers' probes for its addresses, and how these reports are encoded.
@Suite struct ReplyCheckResultsTests {
    private static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_0164))
    private static let own = MACAddress(rawValue: 0x0242_0000_0002)
    private static let otherHostMAC = MACAddress(rawValue: 0x0200_0000_0009)

    private func report(_ stations: MACAddress..., receivesReplies isHearing: Bool = true) -> ReplyCheckReport {
        ReplyCheckReport(address: Self.address, receivesReplies: isHearing, macAddresses: stations)
    }

    /// Delivers the peers' reports a second apart, and returns the conclusion after the last one.
    private func conclusion(after findings: [(String, ReplyCheckReport)], peers: [String])
        -> ReplyCheckResults.Conclusion
    {
        var reputation = ReplyCheckResults()
        var last = ReplyCheckResults.Conclusion.nothing
        for (second, (peer, finding)) in findings.enumerated() {
            last = reputation.recordAndEvaluateReport(
                finding, from: peer, own: [Self.own], peers: peers, at: .zero.advanced(by: .seconds(second)))
        }
        return last
    }

    @Test func twoPeersThatEachMissTwoRepliesConfirmAFailure() {
        let both = [("pi2", report()), ("pi3", report()), ("pi2", report())]
        #expect(conclusion(after: both, peers: ["pi2", "pi3"]) == .needsMoreReports)
        #expect(
            conclusion(after: both + [("pi3", report())], peers: ["pi2", "pi3"]) == .repliesMissed(by: ["pi2", "pi3"]))
        #expect(conclusion(after: [("pi2", report()), ("pi2", report())], peers: ["pi2", "pi3"]) == .needsMoreReports)
    }

    /// The fault is then with the peer that probes.
    @Test func missesThatMayBeTheProbersFaultConfirmNoFailure() {
        let misses = [("pi2", report()), ("pi2", report()), ("pi3", report()), ("pi3", report())]
        #expect(
            conclusion(after: [("pi4", report(Self.own))] + misses, peers: ["pi2", "pi3", "pi4"]) == .needsMoreReports)
        let one = [("pi2", report(receivesReplies: false)), ("pi2", report(receivesReplies: false))]
        #expect(conclusion(after: one, peers: ["pi2"]) == .needsMoreReports)
        #expect(
            conclusion(after: [("pi2", report()), ("pi2", report())], peers: ["pi2"]) == .repliesMissed(by: ["pi2"]))
    }

    @Test func aReplyBetweenTwoMissesResetsTheCount() {
        #expect(
            conclusion(after: [("pi2", report()), ("pi2", report(Self.own)), ("pi2", report())], peers: ["pi2"])
                == .needsMoreReports)
    }

    @Test func anotherMACAddressIsAConflictOnTheSecondReport() {
        let twice = [("pi2", report(Self.own, Self.otherHostMAC)), ("pi2", report(Self.own, Self.otherHostMAC))]
        #expect(conclusion(after: [twice[0]], peers: ["pi2"]) == .nothing)
        #expect(conclusion(after: twice, peers: ["pi2"]) == .conflict(by: Self.otherHostMAC))
    }

    /// If the probing peers are at fault, the address must not move from node to node forever.
    @Test func theHoldOffGrowsEachTimeAnAddressIsGivenUp() {
        var reputation = ReplyCheckResults()
        var now = Instant.zero
        let times = (0..<8).map { _ in
            let until = reputation.startHoldOff(for: Self.address, at: now)
            defer { now = until }
            return now.duration(to: until)
        }
        #expect(times.prefix(3) == [.seconds(60), .seconds(120), .seconds(240)])
        #expect(times.last == .seconds(3_600))
        now = now.advanced(by: .seconds(3_601))
        #expect(now.duration(to: reputation.startHoldOff(for: Self.address, at: now)) == .seconds(60))
    }

    // MARK: Encoding

    @Test func aReplyCheckReportIsEncodedAndDecoded() throws {
        let message = DirectMessage(sender: "pi2", .replyCheckReport(report(Self.own, Self.otherHostMAC).bytes))
        let bytes: [UInt8] =
            [8, 1, 3] + Array("pi2".utf8) + [4, 192, 168, 1, 100, 1, 2] + [2, 0x42, 0, 0, 0, 2, 2, 0, 0, 0, 0, 9]
        #expect(message.bytes == bytes)
        #expect(try DirectMessage(bytes) == message)
        var reader = ByteReader(bytes.dropFirst(6))
        #expect(try ReplyCheckReport(from: &reader) == report(Self.own, Self.otherHostMAC))
        for length in 6..<bytes.count {
            var reader = ByteReader(bytes[6..<length])
            #expect(throws: WireError.self) { try ReplyCheckReport(from: &reader) }
        }
        var many = ByteReader([4, 192, 168, 1, 100, 0, 5] + [UInt8](repeating: 2, count: 30))
        #expect(throws: WireError.self) { try ReplyCheckReport(from: &many) }
    }

    @Test func aReplyCheckRequestIsEncodedAndDecoded() throws {
        let message = DirectMessage(sender: "pi2", .replyCheckRequest(Self.address))
        let bytes: [UInt8] = [9, 1, 3] + Array("pi2".utf8) + [4, 192, 168, 1, 100]
        #expect(message.bytes == bytes)
        #expect(try DirectMessage(bytes) == message)
        #expect(throws: WireError.self) { try DirectMessage(bytes.dropLast()) }
        #expect(throws: WireError.self) { try DirectMessage(bytes + [0]) }
    }

    @Test func anIPv6AddressIsEncodedAndDecoded() throws {
        let address = IPAddress.v6(IPv6Address(high: 0xFD00_0002_0000_0000, low: 0x1000))
        let raw: [UInt8] = [6, 0xFD, 0, 0, 2] + [UInt8](repeating: 0, count: 10) + [0x10, 0]
        let found = ReplyCheckReport(address: address, receivesReplies: false, macAddresses: [])
        #expect(found.bytes == raw + [0, 0])
        var reader = ByteReader(found.bytes)
        #expect(try ReplyCheckReport(from: &reader) == found)
        let doubt = DirectMessage(sender: "pi2", .replyCheckRequest(address))
        #expect(doubt.bytes == [9, 1, 3] + Array("pi2".utf8) + raw)
        #expect(try DirectMessage(doubt.bytes) == doubt)
        #expect(throws: WireError.self) { try DirectMessage([9, 1, 3] + Array("pi2".utf8) + [5] + raw.dropFirst()) }
    }
}
