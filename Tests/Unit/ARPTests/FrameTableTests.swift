import Foundation
import TestFiles
import Testing
import Wire

@testable import ARP

/// `Tests/lab/frames.txt`: the frames by their names.
private let table: [String: [UInt8]] = {
    let path = repository.appendingPathComponent("Tests/lab/frames.txt")
    var frames: [String: [UInt8]] = [:]
    var name = ""
    for line in ((try? String(contentsOf: path, encoding: .utf8)) ?? "").split(separator: "\n") {
        if line.hasPrefix("  ") {
            frames[name, default: []] += bytes(String(line))
        } else if !line.hasPrefix("#") {
            name = String(line)
        }
    }
    return frames
}()

/// Every frame that the state machines send, each made by the one that sends it.
@Suite struct FrameTableTests {
    private static let own = MACAddress(rawValue: 0x0200_C0A8_020B)
    private static let addresses = ["192.168.2.200", "fd00:2::1000"].compactMap { IPAddress($0) }
    private static let others = ["192.168.2.201", "fd00:2::1001"].compactMap { IPAddress($0) }

    /// What an announcer that owns the addresses sends: its announcements, or its replies to `frames` if there are any.
    private func announced(asked frames: [Frame] = []) -> [[UInt8]] {
        var announcer = Announcer(refreshInterval: .zero)
        var rng = PRNG(seed: 1)
        var directives = announcer.handle(.interface(2, Self.own), at: .zero, using: &rng)
        for address in Self.addresses { directives += announcer.handle(.take(address, on: 2), at: .zero, using: &rng) }
        if !frames.isEmpty { directives = [] }
        for frame in frames {
            directives += announcer.handle(.received(written(frame)[...], on: 2), at: .zero, using: &rng)
        }
        return directives.compactMap { if case .send(let frame, on: 2) = $0 { written(frame) } else { nil } }
    }

    private func named(_ names: String...) throws -> [[UInt8]] {
        try names.map { try #require(table[$0], "no frame is called \($0)") }
    }

    @Test func theTableHoldsEveryKindOnce() {
        let kinds = ["arp-probe", "arp-reply", "arp-announcement-request", "arp-announcement-reply", "arp-question"]
        let others = ["ndp-probe", "ndp-answer", "ndp-announcement", "ndp-question", "mld-report"]
        let notices = ["arp-notice-request", "arp-notice-reply", "ndp-notice"]
        #expect(table.keys.sorted() == (kinds + others + notices).sorted())
        #expect(Set(table.values).count == table.count)
    }

    @Test func announcementsMatchTheTable() throws {
        let expected = try named("arp-announcement-request", "arp-announcement-reply", "ndp-announcement")
        #expect(announced() == expected)
    }

    @Test func repliesMatchTheTable() throws {
        let asker = MACAddress(rawValue: 0x0200_C0A8_0232)
        let prefixes = ["192.168.2.50/24", "fd00:2::50/64"].compactMap { Prefix($0) }
        let station = Resolver.LocalInterface(asker, addresses: prefixes)
        let questions = Self.addresses.compactMap { Frame.requestOrProbe(for: $0, from: station) }
        #expect(try announced(asked: questions) == named("arp-reply", "ndp-answer"))
        // A unicast solicitation, and a probe from a host that has no address yet.
        let sixth = try #require(IPv6Address("fd00:2::1000"))
        let alone = NeighborFrame(
            destination: Self.own, source: asker, sourceAddress: try #require(IPv6Address("fd00:2::50")),
            destinationAddress: sixth,
            message: .solicitation(NeighborSolicitation(target: sixth, sourceHardwareAddress: asker)))
        let probe = Frame.probe(for: .v6(sixth), from: asker)
        #expect(try announced(asked: [.ndp(alone), probe]) == named("ndp-answer", "ndp-announcement"))
    }

    @Test func unicastUpdatesMatchTheTable() throws {
        let asker = MACAddress(rawValue: 0x0200_C0A8_0232)
        let hosts = ["192.168.2.50", "fd00:2::50"].compactMap { IPAddress($0) }
        let sent = zip(Self.addresses, hosts).flatMap { address, host in
            Frame.unicastUpdateFrames(
                to: Client(Client.ID(of: address, host: host), at: asker, heardAt: .zero, belief: .zero, toldAt: .zero),
                withMAC: Self.own)
        }
        #expect(try sent.map { written($0) } == named("arp-notice-request", "arp-notice-reply", "ndp-notice"))
    }

    @Test func probesMatchTheTable() throws {
        var prober = Prober()
        var rng = PRNG(seed: 1)
        var now = Instant.zero
        var sent: [[UInt8]] = []
        var directives = prober.handle(.interfaces([2: Self.own]), at: now, using: &rng)
        for address in Self.addresses {
            directives += prober.handle(.probe(ScopedAddress(address, on: 2)), at: now, using: &rng)
        }
        while sent.count < 2, now < Instant.zero.advanced(by: Prober.probeWait * 2) {
            sent += directives.compactMap { if case .send(let frame, for: _) = $0 { written(frame) } else { nil } }
            now = now.advanced(by: .milliseconds(10))
            directives = prober.handle(.timer, at: now, using: &rng)
        }
        #expect(try sent == named("arp-probe", "ndp-probe"))
    }

    @Test func requestsMatchTheTable() throws {
        var resolver = Resolver()
        let prefixes = ["192.168.2.11/24", "fe80::c0ff:fea8:20b/64", "fd00:2::11/64"].compactMap { Prefix($0) }
        _ = resolver.handle(.interfaces([2: Resolver.LocalInterface(Self.own, addresses: prefixes)]), at: .zero)
        let directives = Self.others.flatMap { resolver.handle(.ask(ScopedAddress($0, on: 2)), at: .zero) }
        let sent = directives.compactMap { if case .send(let frame, for: _) = $0 { written(frame) } else { nil } }
        #expect(try sent == named("arp-question", "ndp-question"))
    }
}
