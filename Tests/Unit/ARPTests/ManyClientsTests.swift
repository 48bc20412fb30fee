import TestTier
import Testing
import Wire

@testable import ARP

/// Far more clients ask than are remembered.
@Suite struct ManyClientsTests {
    private static let target = address(4, 10)
    private static let count = UInt32(3 * ClientTable.limit)

    /// What the invented clients have in common.
    enum Flood: CaseIterable {
        case nothing
        case hardwareAddress
        case address
    }

    private func sendRequest(_ driver: inout Driver, host: UInt32, macSuffix station: UInt32) -> [Announcer.Directive] {
        let station = MACAddress(rawValue: 0x0600_0000_0000 | UInt64(station))
        let packet = Packet(
            operation: .request, senderHardwareAddress: station,
            senderProtocolAddress: IPv4Address(rawValue: 0x0B00_0000 | host), targetHardwareAddress: .zero,
            targetProtocolAddress: Self.target)
        return driver.receive(written(EthernetFrame(destination: .broadcast, source: station, packet: packet)))
    }

    private func node(isOwner: Bool) -> Driver {
        var driver = Driver()
        _ = driver.handle(.carriers(of: .v4(Self.target), Share(on: 2, carriers: [mac(0x0B), mac(0x0C)])))
        if isOwner { _ = driver.handle(.take(.v4(Self.target), on: 2)) }
        return driver
    }

    @Test(.slow, arguments: Flood.allCases, [true, false])
    func aRequestForASharedAddressDoesNotScanTheTable(flood: Flood, isOwner: Bool) {
        var driver = node(isOwner: isOwner)
        var answers = 0
        for number in 1...Self.count {
            driver.now = driver.now.advanced(by: .microseconds(100))
            let (host, station) = (flood == .address ? 1 : number, flood == .hardwareAddress ? 1 : number)
            answers += sendRequest(&driver, host: host, macSuffix: station).count
        }
        let clients = driver.announcer.clients
        #expect(answers == (isOwner ? Int(Self.count) : 0))
        // Eviction visits eight entries per client, whether the address is shared or not.
        #expect(clients.visitCount <= 9 * Int(Self.count))
        #expect(
            clients.unexpiredClients(at: driver.now).count <= ClientTable.limit
                && clients.macIndexCount <= 2 * ClientTable.limit)
    }

    @Test func aHostThatKeepsAskingKeepsItsShareNode() {
        var driver = Driver()
        _ = driver.handle(.carriers(of: .v4(Self.target), Share(on: 2, carriers: [mac(0x0B)])))
        _ = driver.handle(.take(.v4(Self.target), on: 2))
        let hosts = UInt32(1)...10
        let before = hosts.map { sendRequest(&driver, host: $0, macSuffix: $0) }
        _ = driver.handle(.carriers(of: .v4(Self.target), Share(on: 2, carriers: [mac(0x0B), mac(0x0C), mac(0x0D)])))
        for number in 100...Self.count {
            driver.now = driver.now.advanced(by: .microseconds(100))
            _ = sendRequest(&driver, host: number, macSuffix: number)
            guard number.isMultiple(of: 1_000) else { continue }
            let now = hosts.map { sendRequest(&driver, host: $0, macSuffix: $0) }
            #expect(now == before)
        }
    }
}
