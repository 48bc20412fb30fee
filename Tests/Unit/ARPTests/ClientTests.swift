import Testing
import Wire

@testable import ARP

/// The phone 10.77.9.`low` at 02:00:0a:4d:09:`low`, which uses 10.77.4.10.
private func phone(_ low: UInt32, believing belief: MACAddress, heardAt: Instant = .zero) -> Client {
    let id = Client.ID(of: .v4(address(4, 10)), host: .v4(address(9, low)))
    return Client(id, at: mac(0x0900 | UInt64(low)), heardAt: heardAt, belief: belief, toldAt: heardAt)
}

/// The phone's ARP request for 10.77.4.10, broadcast or sent to one node.
private func question(of low: UInt32, to destination: MACAddress = .broadcast) -> [UInt8] {
    let own = phone(low, believing: .zero)
    return written(
        EthernetFrame(
            destination: destination, source: own.hardwareAddress,
            packet: Packet(
                operation: .request, senderHardwareAddress: own.hardwareAddress,
                senderProtocolAddress: address(9, low), targetHardwareAddress: .zero,
                targetProtocolAddress: address(4, 10))))
}

/// The phone's ARP reply to the node at 02:00:0a:4d:00:0c that announces 10.77.4.10.
private func answer(of low: UInt32) -> [UInt8] {
    let own = phone(low, believing: .zero)
    return written(
        EthernetFrame(
            destination: mac(0x0C), source: own.hardwareAddress,
            packet: Packet(
                operation: .reply, senderHardwareAddress: own.hardwareAddress,
                senderProtocolAddress: address(9, low), targetHardwareAddress: mac(0x0C),
                targetProtocolAddress: address(4, 10))))
}

extension Driver {
    /// Fires the announcer's timer whenever it is due until `end`. Returns which phones are sent frames, and when, and
    /// the clients that are published to other nodes.
    fileprivate mutating func run(
        after directives: [Announcer.Directive], until end: Instant
    ) -> (told: [(phone: UInt64, at: Instant)], shared: [[Client]]) {
        var told: [(UInt64, Instant)] = []
        var shared: [[Client]] = []
        var pending = directives
        var wake: Instant?
        while true {
            for directive in pending {
                switch directive {
                case .send(let frame, _): if let phone = frame.phone { told.append((phone, now)) }
                case .wake(let instant): wake = instant
                case .share(let clients): shared.append(clients)
                }
            }
            guard let due = wake, due <= end else { return (told, shared) }
            wake = nil
            now = max(now, due)
            pending = handle(.timer)
        }
    }
}

extension Frame {
    /// The last byte of the phone that this frame is unicast to.
    fileprivate var phone: UInt64? {
        guard case .arp(let frame) = self, frame.destination.rawValue >> 8 & 0xFF == 9 else { return nil }
        return frame.destination.rawValue & 0xFF
    }
}

@Suite struct ClientTests {
    private static let ours: IPAddress = .v4(address(4, 10))

    /// The broadcast announcement comes first; then each client gets a unicast update, three times unless it replies.
    @Test func eachClientGetsAUnicastUpdateAfterATakeover() {
        var driver = Driver(refreshInterval: .zero)
        // The loopback interface.
        _ = driver.handle(.interface(1, .zero))
        #expect(driver.handle(.clients([phone(1, believing: mac(0x0B)), phone(2, believing: mac(0x0B))])) == [])
        let taken = driver.handle(.take(Self.ours, on: 2))
        #expect(taken == round(address(4, 10)) + [.wake(at: milliseconds(1))])
        driver.now = milliseconds(1)
        let first = driver.handle(.timer)
        #expect(
            first.prefix(2) == [
                .send(.arp(unicastUpdate(to: 1, .request, for: address(9, 1), at: .zero)), on: 2),
                .send(.arp(unicastUpdate(to: 1, .reply, for: address(4, 10), at: mac(0x0C))), on: 2),
            ])
        #expect(driver.receive(answer(of: 1)) == [])
        let (told, shared) = driver.run(after: first, until: milliseconds(10_000))
        #expect(told.map(\.phone) == [1, 1, 2, 2, 2, 2, 2, 2])
        #expect(told.map(\.at) == [1, 1, 1, 1, 101, 101, 201, 201].map(milliseconds))
        #expect(shared.flatMap { $0 }.allSatisfy { $0.belief == mac(0x0C) })
        #expect(driver.announcer.droppedCount == 0)
    }

    private func unicastUpdate(
        to phone: UInt64, _ operation: Packet.Operation, for target: IPv4Address, at station: MACAddress
    ) -> EthernetFrame {
        EthernetFrame(
            destination: mac(0x0900 | phone), source: mac(0x0C),
            packet: Packet(
                operation: operation, senderHardwareAddress: mac(0x0C), senderProtocolAddress: address(4, 10),
                targetHardwareAddress: station, targetProtocolAddress: target))
    }

    /// The events that move an address, and the clients that the owner then updates.
    @Test func onlyClientsWithAStaleMACAddressAreUpdated() {
        let cases: [(String, [Announcer.Event], told: Set<UInt64>)] = [
            ("nothing moves", [], []),
            ("the bond below the interface has changed", [.announceAll], []),
            ("the link was away, and nobody took over", [.interface(2, nil), .interface(2, mac(0x0C))], []),
            ("another MAC address", [.interface(2, mac(0x0D))], [1, 2]),
            ("another node has it in between", [.release(Self.ours, on: 2), .take(Self.ours, on: 2)], [1, 2]),
            ("another one had it too", [.clients([phone(2, believing: mac(0x0B), heardAt: milliseconds(9_000))])], [2]),
            ("old news", [.clients([phone(2, believing: mac(0x0B), heardAt: milliseconds(4_000))])], []),
            ("all of it while nothing leaves", [.muted(true), .interface(2, mac(0x0D))], []),
            ("and after that", [.muted(true), .interface(2, mac(0x0D)), .muted(false)], [1, 2]),
        ]
        for (name, events, expected) in cases {
            var driver = Driver(refreshInterval: .zero)
            _ = driver.run(after: driver.handle(.take(Self.ours, on: 2)), until: milliseconds(4_900))
            driver.now = milliseconds(5_000)
            for low in [1, 2] as [UInt32] { #expect(driver.receive(question(of: low)).count == 1) }
            driver.now = milliseconds(10_000)
            let directives = events.flatMap { driver.handle($0) } + driver.handle(.timer)
            let (told, _) = driver.run(after: directives, until: milliseconds(20_000))
            #expect(Set(told.map(\.phone)) == expected, "\(name)")
        }
    }

    /// The daemon after a restart takes its addresses before it knows its interfaces.
    @Test func aRestartUpdatesOnlyStaleClients() {
        var driver = Driver(refreshInterval: .zero)
        driver.announcer = Announcer(refreshInterval: .zero)
        _ = driver.handle(.clients([phone(1, believing: mac(0x0C)), phone(2, believing: mac(0x0B))]))
        _ = driver.handle(.take(Self.ours, on: 2))
        let (told, _) = driver.run(after: driver.handle(.interface(2, mac(0x0C))), until: milliseconds(10_000))
        #expect(Set(told.map(\.phone)) == [2])
    }

    /// A burst of requests is published in one message, and a repeated request is not published within an hour.
    @Test func newClientsArePublishedToPeers() {
        var driver = Driver(refreshInterval: .zero)
        _ = driver.run(after: driver.handle(.take(Self.ours, on: 2)), until: milliseconds(10_000))
        driver.now = milliseconds(10_000)
        #expect(driver.handle(.received(question(of: 1)[...], on: 2)).last == .wake(at: milliseconds(10_200)))
        for low in [2, 3, 1] as [UInt32] { #expect(driver.handle(.received(question(of: low)[...], on: 2)).count == 1) }
        driver.now = milliseconds(10_200)
        let clients = (1...3).map { phone($0, believing: mac(0x0C), heardAt: milliseconds(10_000)) }
        #expect(driver.handle(.timer) == [.share(clients)])
        driver.now = milliseconds(3_600_000)
        #expect(driver.handle(.received(question(of: 1, to: mac(0x0C))[...], on: 2)).count == 1)
        driver.now = milliseconds(3_700_000)
        let directives = driver.handle(.received(question(of: 1, to: mac(0x0C))[...], on: 2))
        #expect(directives.last == .wake(at: milliseconds(4_300_000)))
    }

    /// Probes, other nodes and impossible senders are no clients.
    @Test func onlyHostsAreClients() {
        var driver = Driver(refreshInterval: .zero)
        _ = driver.handle(.nodes([.v4(address(9, 7))]))
        _ = driver.handle(.take(Self.ours, on: 2))
        var probe = Capture.probe
        probe.replaceSubrange(38..<42, with: [10, 77, 4, 10])
        for frame in [probe, question(of: 7), question(of: 8)] { #expect(driver.receive(frame).count == 1) }
        _ = driver.handle(.clients([phone(7, believing: .zero), phone(9, believing: .broadcast)]))
        #expect(driver.announcer.clients(at: .zero) == [phone(8, believing: mac(0x0C))])
    }

    /// 10 addresses with 30 clients each are updated within 0.2 s, the latest clients first.
    @Test func threeHundredClientsAreUpdatedInTime() {
        var driver = Driver(refreshInterval: .zero)
        var clients: [Client] = []
        for low in UInt32(0)..<10 {
            for number in UInt32(1)...30 {
                var client = phone(number, believing: mac(0x0B), heardAt: milliseconds(Int64(-1000 * Int(number))))
                client.id.address = .v4(address(4, low))
                clients.append(client)
            }
        }
        _ = driver.handle(.clients(clients))
        let taken = (0..<10).flatMap { driver.handle(.take(.v4(address(4, $0)), on: 2)) }
        let told = driver.run(after: taken, until: milliseconds(200)).told
        let firstRound = told.prefix(600)
        #expect(firstRound.count == 600)
        #expect(firstRound.map(\.phone) == firstRound.map(\.phone).sorted())
        #expect(firstRound.last.map { $0.at <= milliseconds(190) } == true)
    }

    /// The rate limit suits WiFi: after the first 320 rounds, 500 frames a second.
    @Test func updatesToThousandsOfClientsAreRateLimited() {
        var driver = Driver(refreshInterval: .zero)
        let clients = (0..<UInt32(4000)).map { number in
            let id = Client.ID(of: Self.ours, host: .v4(IPv4Address(rawValue: 0x0A4E_0001 + number)))
            return Client(id, at: mac(0x0900), heardAt: .zero, belief: mac(0x0B), toldAt: .zero)
        }
        _ = driver.handle(.clients(clients))
        let told = driver.run(after: driver.handle(.take(Self.ours, on: 2)), until: milliseconds(60_000)).told
        #expect(told.count == 3 * 2 * 4000)
        #expect((1000...1140).contains(told.count { $0.at <= milliseconds(1000) }))
        #expect((10_500...10_640).contains(told.count { $0.at <= milliseconds(20_000) }))
    }

    /// The most recent clients are kept, and none for longer than a week.
    @Test func theTableIsLimited() {
        var driver = Driver(refreshInterval: .zero)
        let clients = (0..<5000).map { number in
            let id = Client.ID(of: Self.ours, host: .v4(IPv4Address(rawValue: 0x0A4E_0001 + UInt32(number))))
            return Client(id, at: mac(0x0900), heardAt: milliseconds(Int64(number)), belief: .zero, toldAt: .zero)
        }
        _ = driver.handle(.clients(clients.shuffled(using: &driver.rng)))
        let kept = driver.announcer.clients(at: .zero)
        #expect((3584...4096).contains(kept.count))
        #expect(kept.first == clients.last && kept.prefix(3000) == clients.reversed().prefix(3000))
        #expect(driver.announcer.clients(at: milliseconds(8 * 86_400_000)) == [])
    }

    @Test func anIPv6ClientGetsAUnicastAdvertisement() {
        var driver = Driver(refreshInterval: .zero)
        let id = Client.ID(of: .v6(address6(0x0C)), host: .v6(address6(0x0B)))
        _ = driver.handle(.clients([Client(id, at: mac(0x0B), heardAt: .zero, belief: mac(0x0A), toldAt: .zero)]))
        _ = driver.handle(.take(.v6(address6(0x0C)), on: 2))
        driver.now = milliseconds(1)
        guard case .send(.ndp(let frame), on: 2)? = driver.handle(.timer).first else {
            Issue.record("nothing is sent")
            return
        }
        #expect(frame.destination == mac(0x0B) && frame.destinationAddress == address6(0x0B))
        let news = NeighborAdvertisement(flags: .override, target: address6(0x0C), targetHardwareAddress: mac(0x0C))
        #expect(frame.message == .advertisement(news))
    }
}

@Suite struct ClientMessageTests {
    private static let clients = [
        Client(
            Client.ID(of: .v4(address(4, 10)), host: .v4(address(9, 1))), at: mac(0x0901), heardAt: milliseconds(4_000),
            belief: mac(0x0C), toldAt: milliseconds(4_744)),
        Client(
            Client.ID(of: .v6(address6(0x0C)), host: .v6(address6(0x0B))), at: mac(0x0B), heardAt: milliseconds(0),
            belief: .zero, toldAt: milliseconds(5_000)),
    ]
    private static let bytesOfClients = bytes(
        """
        0a 01
        04 0a4d040a 0a4d0901 02000a4d0901 02000a4d000c 000003e8 00000100
        06 fd00004d00000000000000000000000c fd00004d00000000000000000000000b 02000a4d000b 000000000000 00001388 00000000
        """)

    @Test func messagesEncodeAndDecode() throws {
        let now = milliseconds(5_000)
        #expect(ClientMessage.clients(Self.clients).bytes(at: now) == Self.bytesOfClients)
        #expect(try ClientMessage(Self.bytesOfClients, at: now) == .clients(Self.clients))
        #expect(ClientMessage.wanted.bytes(at: now) == [11, 1])
        #expect(try ClientMessage([11, 1], at: now) == .wanted)
    }

    @Test func aMalformedMessageIsRefused() {
        func changed(_ offset: Int, _ replacement: [UInt8]) -> [UInt8] {
            var message = Self.bytesOfClients
            message.replaceSubrange(offset..<offset + replacement.count, with: replacement)
            return message
        }
        let cases: [[UInt8]] = [
            [], [10], [9, 1], [10, 2], [11, 1, 0],
            Array(Self.bytesOfClients.dropLast()), Self.bytesOfClients + [4],
            changed(2, [5]),  // family
            changed(7, [0, 0, 0, 0]), changed(7, [224, 0, 0, 1]), changed(7, [127, 0, 0, 1]),
            changed(7, [10, 77, 4, 10]),
            changed(11, [0, 0, 0, 0, 0, 0]), changed(11, [1]), changed(17, [0xFF]),
        ]
        for message in cases { #expect(throws: WireError.self, "\(message)") { try ClientMessage(message, at: .zero) } }
    }

    @Test func eachPartFitsIntoADatagram() {
        let many = (0..<100).flatMap { _ in Self.clients }
        let parts = ClientMessage.parts(of: many)
        #expect(parts.allSatisfy { $0.bytes(at: .zero).count <= 1024 })
        #expect(parts.count == 11)
        #expect(ClientMessage.parts(of: Array(repeating: Self.clients[0], count: 70)).count == 2)
        #expect(ClientMessage.parts(of: []) == [])
    }
}
