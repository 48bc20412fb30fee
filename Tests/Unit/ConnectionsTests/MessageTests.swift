import NetLink
import Testing
import Wire

@testable import Connections

func end(_ address: String, _ port: UInt16) -> SocketAddress {
    SocketAddress(IPAddress(address) ?? .v4(IPv4Address(rawValue: 0)), port: port)
}

/// A client's connection to 192.168.2.130, masqueraded by its owner.
func connection(_ port: UInt16 = 40_000, to pod: String = "10.244.2.5", transport: UInt8 = 6) -> TrackedConnection {
    TrackedConnection(
        transport: transport, client: end("192.168.2.50", port), destination: end("192.168.2.130", 80),
        server: end(pod, 8080), peer: end("10.244.1.0", port / 2), state: transport == 6 ? 3 : 0, isAssured: true,
        timeoutSeconds: 86_400)
}

@Suite struct MessageTests {
    private static let header: [UInt8] = [12, 1, 3, 0x70, 0x69, 0x31, 0, 0, 1, 2]
    private static let record: [UInt8] = [
        6, 3, 1, 0, 1, 0x51, 0x80,
        4, 192, 168, 2, 50, 0x9C, 0x40, 4, 192, 168, 2, 130, 0, 80,
        4, 10, 244, 2, 5, 0x1F, 0x90, 4, 10, 244, 1, 0, 0x4E, 0x20,
    ]
    private static let samples: [(Connections.Message.Body, [UInt8])] = [
        (.list(end("10.0.0.1", 0).address...end("10.0.0.9", 0).address), [1, 4, 10, 0, 0, 1, 4, 10, 0, 0, 9]),
        (.next(page: 259), [2, 1, 3]),
        (.page([connection()], hasMore: true, isCut: false), [3, 1] + record),
        (.page([], hasMore: false, isCut: true), [3, 2]),
        (.redirect([connection(), connection()]), [4] + record + record),
        (.expire([connection()]), [5] + record),
        (.done, [6]),
        (.end, [7]),
        (.busy, [8]),
        (.hold, [9]),
        (.check([connection()]), [10] + record),
        (.unknown, [11]),
    ]

    @Test func eachMessageHasTheseBytes() throws {
        for (body, bytes) in Self.samples {
            let message = Connections.Message(sender: "pi1", number: 258, body)
            #expect(message.bytes == Self.header + bytes)
            #expect(try Connections.Message(Self.header + bytes) == message)
        }
    }

    @Test func malformedMessagesAreRefused() {
        let mixed = Array(Self.record.dropLast(7)) + [6] + [UInt8](repeating: 1, count: 18)
        let bodies: [[UInt8]] = [
            [], [12], [6, 0], [1, 4, 10, 0, 0, 9, 4, 10, 0, 0, 1], [4] + Self.record.dropLast(), [4] + mixed,
        ]
        for bytes in bodies.map({ Self.header + $0 }) + [[12, 2] + Self.header.dropFirst(2) + [6]] {
            #expect(throws: WireError.self) { try Connections.Message(bytes) }
        }
    }

    @Test func pagesFitIntoDatagrams() {
        var six = connection()
        (six.client, six.destination) = (end("fd00::1", 1), end("fd00::2", 2))
        (six.server, six.peer) = (end("fd00::3", 3), end("fd00::4", 4))
        let all = (0..<200).map { $0.isMultiple(of: 3) ? six : connection(UInt16($0)) }
        let pages = Connections.Message.pages(of: all)
        #expect(Array(pages.joined()) == all)
        for page in pages { #expect(Connections.Message(sender: "pi1", number: 0, .expire(page)).bytes.count <= 1_035) }
    }
}
