import Testing
import Wire

@testable import NetLink

/// Requests as Linux reads them on a little-endian machine.
@Suite struct TrackedConnectionTests {
    private static let original =
        "340001801400018008000100c0a8023208000200c0a802821c0002800500010006000000060002009c4000000600030000500000"
    private static let inverse =
        "1400018008000100c0a8028208000200c0a802321c00028005000100060000000600020000500000060003009c400000"
    private static let state =
        "0800070000000063" + "200004801c0001800500010003000000060004000a0a0000060005000a0a0000"
    private static let toServer = "20000d80080001000af4020514000380060001001f900000060002001f900000"

    private func connection(_ bytes: [UInt8] = FlowTests.tcp) throws -> TrackedConnection {
        var reader = ByteReader(bytes)
        return try #require(try Message.next(in: &reader).flatMap(Flow.init)).connection
    }

    @Test func theTranslatedSourceAndTheStateAreRead() throws {
        let connection = try connection()
        #expect("\(connection.peer)" == "10.244.1.0:1234" && !connection.isAssured)
        #expect(connection.state == 3 && connection.timeoutSeconds == 99)
    }

    @Test func anEntryIsFoundChangedAndDeletedByItsOriginalDirection() throws {
        let connection = try connection()
        #expect(connection.lookup.bytes == bytes("4800000001010100000000000000000002000000", Self.original))
        #expect(connection.deletion.bytes == bytes("4800000002010500000000000000000002000000", Self.original))
        #expect(connection.update.bytes == bytes("7000000000010500000000000000000002000000", Self.original, Self.state))
    }

    @Test func aMarkIsChangedReadAndSoughtByItsBits() throws {
        let marking = try connection().marking(set: 0x200, clear: 0x400)
        let (mark, mask) = ("0800080000000200", "0800150000000600")
        #expect(marking.bytes == bytes("5800000000010500000000000000000002000000", Self.original, mark, mask))
        #expect(Array(Flow.dump(marked: 0x106C).payload) == bytes("00000000", "080008000000106c", "080015000000106c"))
        var entry = try connection().creation(.exact)
        #expect(try Flow(entry)?.mark == 0)
        entry.payload += bytes(mark)[...]
        #expect(try Flow(entry)?.mark == 0x200)
    }

    @Test func anEntryIsCreatedWithBothTranslations() throws {
        let (connection, header) = (try connection(), "00010506000000000000000002000000")
        let fromPeer = "20000680080001000af40100140003800600010004d200000600020004d20000"
        let start = [Self.original, "34000280", Self.inverse, "080003000000000a", Self.state, Self.toServer].joined()
        #expect(connection.creation(.exact).bytes == bytes("ec000000", header, start, fromPeer))
        #expect(connection.creation(.anyPeerPort).bytes == bytes("d8000000", header, start, "0c000680080001000af40100"))
        let oneWay = bytes(
            "f4000000", header, Self.original, "3c000280", Self.inverse, "060003006c620000", "080003000000040a",
            Self.state, Self.toServer, fromPeer)
        #expect(connection.creation(.oneWay).bytes == oneWay)
        #expect(try Flow(connection.creation(.oneWay))?.hasZone == true)
        #expect(try Flow(connection.creation(.exact))?.hasZone == false)
    }

    @Test func theNextHopOfEitherFamilyIsRead() throws {
        let four = try NextHop(bytes("02200000fe00000100020000", "0800040002000000", "08000500c0a80201")[...])
        #expect(four == NextHop(interfaceIndex: 2, gateway: IPAddress("192.168.2.1")))
        let six = bytes("0a800000fe00000100000000", "14000500fe800000000000000000000000000001", "0800040003000000")
        #expect(try NextHop(six[...]) == NextHop(interfaceIndex: 3, gateway: IPAddress("fe80::1")))
    }
}
