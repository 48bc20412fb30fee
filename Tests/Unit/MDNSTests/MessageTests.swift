import Testing
import Wire

@testable import MDNS

func address(_ text: String) -> IPAddress { IPAddress(text) ?? .v4(IPv4Address(rawValue: 0)) }

private func bytes(_ hex: String) -> [UInt8] {
    let digits = hex.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
}

private let web = "03 776562 05 6c6f63616c 00"

@Suite struct MessageTests {
    // Not inline: Swift 6.0.3 crashes on string interpolation in the arguments of @Test.
    static let responses = [
        ("192.168.1.240", "0001 8001 00000078 0004 c0a801f0", "000e \(web) 00 01 40"),
        ("fd00::1", "001c 8001 00000078 0010 fd000000000000000000000000000001", "0011 \(web) 00 04 00000008"),
    ]

    @Test(arguments: responses)
    func aResponseHasTheAddressAndAnNSECRecord(text: String, record: String, nsec: String) throws {
        let wire = bytes("0000 8400 0000 0002 0000 0000 \(web) \(record) \(web) 002f 8001 00000078 \(nsec)")
        let message = Message(isResponse: true, answers: ResourceRecord.set("web.local", [address(text)]))
        #expect(message.bytes == wire)
        #expect(try Message(wire[...]) == message)
    }

    @Test func aQueryGoesBothWays() throws {
        let wire = bytes("1234 0000 0001 0000 0000 0000 \(web) 001c 8001")
        let message = Message(id: 0x1234, questions: [.init(name: "web.local", type: .aaaa, wantsUnicast: true)])
        #expect(message.bytes == wire)
        #expect(try Message(wire[...]) == message)
    }

    @Test func pointersAreFollowedAndOtherRecordsAreSkipped() throws {
        let wire = bytes(
            """
            0000 0000 0003 0002 0001 0000
            03 574542 05 6c6f63616c 00 0001 0001  03 612e62 c010 001c 0001  c00c 0001 0003
            c00c 0010 0001 00000078 0001 00  c00c 0001 0001 00000078 0001 00  c00c 0001 0001 00000078 0004 c0a80105
            """)
        let message = try Message(([9] + wire).dropFirst())
        #expect(message.questions.map(\.name) == ["web.local", "a?b.local"] && message.answers.isEmpty)
        #expect(message.authorities.map(\.address) == [address("192.168.1.5")])
    }

    @Test(arguments: ["", "c00c 0001 0001", "01 61 c00c 0001 0001", "c0ff 0001 0001", "40 61", web + " 0001"])
    func aBadQuestionIsRejected(question: String) {
        #expect(throws: WireError.self) { try Message(bytes("0000 0000 0001 0000 0000 0000" + question)[...]) }
    }

    @Test func manyNamesAreSplitIntoSmallMessages() {
        let sets = (0..<300).map { ResourceRecord.set("app-\($0).local", [address("10.0.0.1")]) }
        let messages = Message.responses(sets)
        #expect(messages.flatMap(\.answers) == sets.flatMap { $0 } && messages.count < 30)
        #expect(messages.allSatisfy { $0.bytes.count <= 1_200 && $0.answers.last?.type == .nsec })
    }
}
