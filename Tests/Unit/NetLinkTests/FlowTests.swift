import Testing
import Wire

@testable import NetLink

/// Entries as Linux lists them on a little-endian machine.
@Suite struct FlowTests {
    static let tcp = bytes(
        "f00000000001020000000000de6d000002000000",
        "340001801400018008000100c0a8023208000200c0a802821c0002800500010006000000060002009c4000000600030000500000",
        "3400028014000180080001000af40205080002000af401001c0002800500010006000000060002001f9000000600030004d20000",
        "0800030000000008080008000000000008000c00f65dfe3608000b00000000010800070000000063",
        "300004802c000180050001000300000005000200000000000500030000000000060004000a000000060005000a000000",
        "1c001880080001000000000008000200000000000800030000000000")
    static let udp = bytes(
        "f00000000001020000000000de6d00000a000000",
        "4c0001802c00018014000300fd00000000000000000000000000005014000400fd000000000000000000000000000130",
        "1c00028005000100110000000600020014e900000600030000350000",
        "4c0002802c00018014000300fd00024400000000000000000000000514000400fd000000000000000000000000000050",
        "1c000280050001001100000006000200041d00000600030014e90000",
        "0800030000000008080008000000000008000c000aab9f2908000b00000000010800070000000063",
        "1c001880080001000000000008000200000000000800030000000000")

    private func message(_ bytes: [UInt8]) throws -> Message {
        var reader = ByteReader(bytes)
        return try #require(try Message.next(in: &reader))
    }

    @Test func aConnectionIsReadAndDeleted() throws {
        let flow = try #require(try Flow(message(Self.tcp)))
        #expect(
            "\(flow.client) \(flow.destination) \(flow.server)" == "192.168.2.50:40000 192.168.2.130:80 10.244.2.5:8080"
        )
        #expect(flow.transport == 6 && !flow.isEstablished, "its state is ESTABLISHED, but it is unreplied")
        let deletion = bytes(
            "5000000002010100000000000000000002000000",
            "340001801400018008000100c0a8023208000200c0a802821c0002800500010006000000060002009c4000000600030000500000",
            "08000c00f65dfe36")
        #expect(flow.deletion.bytes == deletion)
    }

    @Test func aUDPFlowOfIPv6IsRead() throws {
        let flow = try #require(try Flow(message(Self.udp)))
        #expect(
            "\(flow.client) \(flow.destination) \(flow.server)" == "[fd00::50]:5353 [fd00::130]:53 [fd00:244::5]:1053")
        #expect(flow.transport == 17 && !flow.isEstablished)
    }

    @Test(arguments: [(1, false), (2, false), (3, true), (5, true), (7, false), (8, false)] as [(UInt8, Bool)])
    func onlyOpenStatesWithAReplyAreEstablished(state: UInt8, isEstablished: Bool) throws {
        var entry = Self.tcp
        (entry[131], entry[176]) = (0x0A, state)
        #expect(try Flow(message(entry))?.isEstablished == isEstablished)
    }

    @Test func aTruncatedEntryIsRefused() throws {
        var cut = try message(Self.tcp)
        cut.payload = cut.payload.prefix(70)
        #expect(throws: WireError.self) { try Flow(cut) }
    }

    @Test func theListIsRequestedForBothFamilies() {
        #expect(Flow.dump.bytes == bytes("1400000001010103000000000000000000000000"))
    }
}
