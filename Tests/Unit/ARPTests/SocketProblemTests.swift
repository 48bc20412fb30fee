import System
import Testing
import Wire

@testable import ARP

/// Which error is reported for an interface that has more than one.
@Suite struct SocketProblemTests {
    private let refused = Errno(1, "open a packet socket")
    private let full = Errno(105, "join a group")

    @Test func anErrorStaysWhileAnotherFamilySends() {
        var troubles: [SocketProblem: Errno] = [.port(PortID(interfaceIndex: 2, family: .ipv6)): refused]
        troubles[.port(PortID(interfaceIndex: 2, family: .ipv4))] = nil
        #expect(troubles.byInterface == [2: refused])
        troubles[.port(PortID(interfaceIndex: 2, family: .ipv6))] = nil
        #expect(troubles.byInterface.isEmpty)
    }

    @Test func anErrorStaysWhileAnotherGroupIsJoined() {
        let addresses = [IPv6Address(high: 0xFD00 << 48, low: 1), IPv6Address(high: 0xFD00 << 48, low: 2)]
        var troubles: [SocketProblem: Errno] = [:]
        for address in addresses { troubles[.group(of: address, interfaceIndex: 2)] = full }
        troubles[.group(of: addresses[0], interfaceIndex: 2)] = nil
        #expect(troubles.byInterface == [2: full])
    }

    @Test func aPortErrorIsReportedBeforeAGroupError() {
        let troubles: [SocketProblem: Errno] = [
            .group(of: IPv6Address(high: 0xFD00 << 48, low: 1), interfaceIndex: 2): full,
            .port(PortID(interfaceIndex: 2, family: .ipv6)): refused,
            .port(PortID(interfaceIndex: 3, family: .ipv4)): refused,
        ]
        #expect(troubles.byInterface == [2: refused, 3: refused])
    }
}
