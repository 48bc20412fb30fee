import Netfilter
import Testing
import Wire

@testable import Ping

@Suite struct TableTests {
    private func table(_ addresses: [String], on networks: [String], serial: UInt64 = 1) -> Table {
        Table(
            addresses: Set(addresses.compactMap { IPAddress($0) }),
            targets: Targets(among: networks.compactMap { Prefix($0) }), serial: serial)
    }

    private func statements(_ table: Table, _ family: AddressFamily) -> [Ruleset.Statement] {
        table.ruleset(family)?.chains.flatMap(\.rules).flatMap { $0 } ?? []
    }

    @Test func aFamilyWithoutAddressesHasNoTable() {
        let table = table(["192.168.2.128"], on: ["192.168.2.11/24", "fd00:2::11/64"])
        #expect(table.ruleset(.ipv4)?.containers.flatMap(\.elements).map(\.key) == [[192, 168, 2, 128]])
        #expect(table.ruleset(.ipv6) == nil)
    }

    /// ICMP errors belong to the Service's connections, and NDP to lbd.
    @Test func onlyEchoRequestsForTheAddressesAreTouched() throws {
        let table = table(["192.168.2.128", "fd00:2::1000"], on: [])
        for (family, transport, type) in [(AddressFamily.ipv4, UInt8(1), UInt8(8)), (.ipv6, 58, 128)] {
            let rules = try #require(table.ruleset(family)).chains.filter { $0.base != nil }.flatMap(\.rules)
            let matches: [Ruleset.Statement] = [
                .match(.transport, [transport]), .match(.icmpType, [type]), .lookup([.destination], set: "addresses"),
            ]
            #expect(rules.count == 4 && rules.allSatisfy { $0.starts(with: matches) })
        }
    }

    @Test func theTargetIsNeverLinkLocal() {
        let table = table(["192.168.2.128", "fd00:2::1000"], on: ["169.254.1.1/16", "192.168.2.11/24", "fe80::1/64"])
        #expect(statements(table, .ipv4).contains(.redirect(to: IPAddress("192.168.2.11"))))
        #expect(statements(table, .ipv6).contains(.redirect(to: nil)))
    }

    @Test func theTargetDoesNotDependOnTheOrderOfTheInterfaces() {
        let networks = ["192.168.2.11/24", "10.0.0.11/24"]
        #expect(table([], on: networks).targets == table([], on: networks.reversed()).targets)
    }

    @Test func aNewPrefixGivesRunningPingsNewEntries() {
        let zones = ["2001:db8:1::11", "2001:db8:2::11", ""].map { Table.zone(for: IPAddress($0)) }
        #expect(Set(zones).count == 3 && !zones.contains(0))
    }

    @Test func anEarlierTableLacksTheChainThatIsChecked() throws {
        let (old, new) = (table(["192.168.2.128"], on: []), table(["192.168.2.128"], on: [], serial: 2))
        #expect(try !#require(old.ruleset(.ipv4)).chains.map(\.name).contains(new.chainName))
        #expect(statements(new, .ipv4).contains(.goto(new.chainName)))
    }
}
