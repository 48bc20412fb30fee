import Testing
import Wire

@testable import ARP

/// The node 02:00:00:00:00:01 is the ARP proxy for 10.77.4.1, whose owner 02:00:00:00:00:02 is stalled.
@Suite struct ProxyTests {
    private static let (own, owner) = (MACAddress(rawValue: 0x0200_0000_0001), MACAddress(rawValue: 0x0200_0000_0002))
    private static let asker = MACAddress(rawValue: 0x0200_0000_0064)

    private var announcer = Announcer(refreshInterval: .zero)
    private var rng = PRNG(seed: 1)

    private mutating func frames(after event: Announcer.Event) -> [Frame] {
        announcer.handle(event, at: .zero, using: &rng).compactMap {
            if case .send(let frame, _) = $0 { frame } else { nil }
        }
    }

    private mutating func begin(_ address: IPAddress) throws -> [Frame] {
        _ = frames(after: .interface(2, Self.own))
        let nodes = Set(["10.77.0.13", "fd77::13"].compactMap { IPAddress($0) })
        return frames(after: .proxy(address, Proxy(on: 2, for: Self.owner, nodes: nodes)))
    }

    private mutating func replies(for address: IPAddress, from source: String) throws -> [Frame] {
        let station = Resolver.LocalInterface(Self.asker, addresses: [Prefix(source)].compactMap { $0 })
        var writer = ByteWriter(capacity: 128)
        try #require(Frame.requestOrProbe(for: address, from: station)).write(to: &writer)
        return frames(after: .received(writer.bytes[...], on: 2))
    }

    @Test mutating func theReplyNamesTheOwnerAndComesFromThisNode() throws {
        let address = try #require(IPAddress("10.77.4.1"))
        _ = try begin(address)
        var writer = ByteWriter(capacity: 64)
        for frame in try replies(for: address, from: "10.77.0.100/21") { frame.write(to: &writer) }
        let expected: [UInt8] = [
            2, 0, 0, 0, 0, 0x64, 2, 0, 0, 0, 0, 1, 8, 6, 0, 1, 8, 0, 6, 4, 0, 2,
            2, 0, 0, 0, 0, 2, 10, 77, 4, 1, 2, 0, 0, 0, 0, 0x64, 10, 77, 0, 100,
        ]
        #expect(writer.bytes.starts(with: expected))
        #expect(announcer.clients(at: .zero).map(\.belief) == [Self.owner])
    }

    @Test(arguments: [("10.77.4.1", "10.77.0.100/21", "10.77.0.13/21"), ("fd77::4:1", "fd77::100/64", "fd77::13/64")])
    mutating func onlyClientsAreServedAndOnlyUntilItEnds(target: String, client: String, node: String) throws {
        let address = try #require(IPAddress(target))
        let announcements = try begin(address)
        #expect(!announcements.isEmpty && announcements.allSatisfy { $0 == $0.withEthernetSource(Self.own) })
        #expect(
            try replies(for: address, from: client).map { $0.parseUnicastReply(to: Self.asker)?.macAddress } == [
                Self.owner
            ])
        #expect(try replies(for: address, from: node).isEmpty)
        _ = frames(after: .proxy(address, nil))
        #expect(try replies(for: address, from: client).isEmpty && !announcer.listens(on: 2, for: address.family))
    }

    @Test mutating func aProbeGetsNoReply() throws {
        let address = try #require(IPAddress("10.77.4.1"))
        _ = try begin(address)
        #expect(try replies(for: address, from: "").isEmpty)
    }
}
