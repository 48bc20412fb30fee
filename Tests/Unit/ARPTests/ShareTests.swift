import Testing
import Wire

@testable import ARP

/// One address whose clients are shared out among nodes. This node is 02:00:0a:4d:00:0c.
@Suite struct ShareTests {
    private static let shared: IPAddress = .v4(address(4, 10))
    private static let hosts = UInt32(1)...30

    private func shareNodes(_ lows: UInt64...) -> Announcer.Event {
        .carriers(of: Self.shared, Share(on: 2, carriers: Set(lows.map { mac($0) }), bystanders: [mac(0x0E)]))
    }

    private func request(from host: UInt32, at station: MACAddress? = nil, to node: MACAddress = .broadcast) -> [UInt8]
    {
        let station = station ?? mac(0x0900 | UInt64(host))
        let packet = Packet(
            operation: .request, senderHardwareAddress: station, senderProtocolAddress: address(9, host),
            targetHardwareAddress: .zero, targetProtocolAddress: address(4, 10))
        return written(EthernetFrame(destination: node, source: station, packet: packet))
    }

    /// The MAC address that each frame among `directives` announces, by the frame's destination.
    private func announcedMACs(_ directives: [Announcer.Directive]) -> [MACAddress: MACAddress] {
        var told: [MACAddress: MACAddress] = [:]
        for case .send(.arp(let frame), _) in directives {
            #expect(frame.source == mac(0x0C), "switches learn from the source")
            told[frame.destination] = frame.packet.senderHardwareAddress
        }
        return told
    }

    /// The same for all frames of the two minutes after an event.
    private func announcedMACs(after event: Announcer.Event, by driver: inout Driver) -> [MACAddress: MACAddress] {
        var directives = driver.handle(event)
        for _ in 0..<1_200 {
            driver.now = driver.now.advanced(by: .milliseconds(100))
            directives += driver.handle(.timer)
        }
        return announcedMACs(directives)
    }

    private func requestFromAllHosts(_ driver: inout Driver) -> [MACAddress: MACAddress] {
        announcedMACs(Self.hosts.flatMap { driver.receive(request(from: $0)) })
    }

    private func owner() -> Driver {
        var driver = Driver()
        _ = driver.handle(shareNodes(0x0B, 0x0C, 0x0D))
        #expect(announcedMACs(after: .take(Self.shared, on: 2), by: &driver).isEmpty, "nothing is said to all")
        return driver
    }

    @Test func onlyTheClientsOfALostShareNodeMoveAndNoneMovesBack() {
        var driver = owner()
        let before = requestFromAllHosts(&driver)
        let loads = driver.announcer.hostsPerShareNode(at: driver.now)[Self.shared] ?? [:]
        #expect(loads.count == 3 && loads.values.reduce(0, +) == 30 && loads.values.allSatisfy { $0 >= 5 })
        let moved = announcedMACs(after: shareNodes(0x0C, 0x0D), by: &driver)
        #expect(Set(moved.keys) == Set(before.filter { $0.value == mac(0x0B) }.keys))
        #expect(Set(moved.values) == [mac(0x0C), mac(0x0D)])
        #expect(announcedMACs(after: shareNodes(0x0B, 0x0C, 0x0D), by: &driver).isEmpty)
        #expect(requestFromAllHosts(&driver) == before.merging(moved) { $1 })
        for (host, (station, carrier)) in zip(UInt32(100)..., moved) {
            #expect(
                announcedMACs(driver.receive(request(from: host, at: station))) == [station: carrier],
                "a second address")
        }
    }

    @Test func aNodeThatHasOnlyListenedCanTakeOver() {
        var (first, second) = (owner(), Driver())
        _ = second.handle(shareNodes(0x0B, 0x0C, 0x0D))
        #expect(requestFromAllHosts(&second).isEmpty)
        #expect(announcedMACs(after: .take(Self.shared, on: 2), by: &second) == requestFromAllHosts(&first))
    }

    @Test func lateUpdatesFromAPreviousOwnerMoveNoClient() {
        var driver = owner()
        let before = requestFromAllHosts(&driver)
        driver.now = driver.now.advanced(by: .seconds(3))
        let late = driver.announcer.clients(at: driver.now).map {
            Client($0.id, at: $0.hardwareAddress, heardAt: driver.now, belief: mac(0x0B), toldAt: driver.now)
        }
        #expect(announcedMACs(after: .clients(late), by: &driver) == before.filter { $0.value != mac(0x0B) })
        #expect(requestFromAllHosts(&driver) == before)
    }

    @Test func aShareNodeRepliesToUnicastRequestsItself() {
        var driver = Driver()
        _ = driver.handle(shareNodes(0x0B, 0x0C))
        let answers = announcedMACs(Self.hosts.flatMap { driver.receive(request(from: $0, to: mac(0x0C))) })
        #expect(answers.count == 30 && Set(answers.values) == [mac(0x0C)])
        _ = driver.handle(shareNodes(0x0B, 0x0D))
        #expect(driver.receive(request(from: 1, to: mac(0x0C))).isEmpty)
    }

    @Test(arguments: [0x0B, 0x0D, 0x0E] as [UInt64]) func aNodeThatChecksTheOwnerGetsTheOwnersMAC(node: UInt64) {
        var driver = owner()
        #expect(announcedMACs(driver.receive(request(from: 1, at: mac(node)))) == [mac(node): mac(0x0C)])
    }

    @Test func onlyTheEndOfAShareIsAnnouncedToAll() {
        var driver = owner()
        let before = requestFromAllHosts(&driver)
        #expect(announcedMACs(after: .defend(Self.shared, on: 2), by: &driver) == before)
        #expect(announcedMACs(after: .announceAll, by: &driver) == before)
        let last = announcedMACs(after: .carriers(of: Self.shared, nil), by: &driver)
        #expect(Set(last.keys) == Set(before.keys).union([.broadcast]) && Set(last.values) == [mac(0x0C)])
    }
}
