import Testing
import Wire

@testable import Heartbeat

@Suite struct DuplicateNameDetectorTests {
    private let here = SocketAddress(.v4(IPv4Address(rawValue: 0x0A00_0001)), port: 7946)
    private let there = SocketAddress(.v4(IPv4Address(rawValue: 0x0A00_0002)), port: 7946)

    private func at(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    private func replyPacket(to question: Packet) -> Packet? {
        var other = DuplicateNameDetector(name: "a", instance: 2)
        guard case .answer(let packet) = other.handlePacket(question, from: here, own: there, at: .zero) else {
            return nil
        }
        return packet
    }

    @Test func theReplyHasTheExpectedBytes() throws {
        let question: [UInt8] = [2, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x61, 9, 8, 7, 6, 1, 0x61]
        let expected: [UInt8] = [
            3, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x61, 9, 8, 7, 6,
            13, 0x31, 0x30, 0x2E, 0x30, 0x2E, 0x30, 0x2E, 0x32, 0x3A, 0x37, 0x39, 0x34, 0x36, 0, 0, 0, 0,
        ]
        #expect(replyPacket(to: try Packet(question))?.bytes == expected)
    }

    @Test func aHostIsReportedAsLongAsItReplies() throws {
        var (namesakes, rng) = (DuplicateNameDetector(name: "a", instance: 1), PRNG(seed: 1))
        namesakes.addHostToProbe(2, at: there, now: .zero)
        for second in stride(from: 0, to: 200, by: 5) {
            #expect(namesakes.nextDeadline == at(second))
            let questions = namesakes.drainDueProbes(at: at(second), using: &rng)
            let reply = try #require(questions.first.flatMap { replyPacket(to: $0.packet) })
            #expect(namesakes.handlePacket(reply, from: there, own: here, at: at(second)) == .alive(at: there))
            #expect(namesakes.handlePacket(reply, from: there, own: here, at: at(second)) == nil, "it was recorded")
        }
        #expect(namesakes.drainDueProbes(at: at(280), using: &rng).count == 1)
        #expect(namesakes.drainDueProbes(at: at(290), using: &rng).isEmpty)
        #expect(namesakes.nextDeadline == nil)
    }

    @Test func aDaemonIsNotItsOwnDuplicate() {
        var namesakes = DuplicateNameDetector(name: "a", instance: 1)
        namesakes.addHostToProbe(1, at: there, now: .zero)
        let question = Packet(sender: "a", instance: 1, counter: 0, body: .inquiry(number: 1, node: "a"))
        #expect(namesakes.handlePacket(question, from: there, own: here, at: .zero) == nil)
        #expect(namesakes.nextDeadline == nil)
    }
}
