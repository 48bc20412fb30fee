import ARP
import NetLink
import Testing
import Wire

@testable import Shell

/// What conntrack entries and routes show of the clients of a shared address.
@Suite struct ConntrackReaderTests {
    private static let router = IPAddress.v4(IPv4Address(rawValue: 0xC000_0201))

    private func entry(
        _ transport: UInt8 = TrackedConnection.tcp, state: UInt8, timeout: UInt32, server: UInt32 = 3
    ) -> TrackedConnection {
        let ends = [1, 2, server].map { SocketAddress(.v4(IPv4Address(rawValue: 0xC000_0210 + $0)), port: 80) }
        return TrackedConnection(
            transport: transport, client: ends[0], destination: ends[1], server: ends[2], peer: ends[0], state: state,
            isAssured: true, timeoutSeconds: timeout)
    }

    @Test func onlyAConnectionThatEndedAWhileAgoIsOver() {
        for state in UInt8(0)...9 {
            #expect(ConntrackReader.clientActivity(of: entry(state: state, timeout: 5)).isActive == (state != 7))
        }
        #expect(ConntrackReader.clientActivity(of: entry(state: 7, timeout: 115)).isActive)
        #expect(ConntrackReader.clientActivity(of: entry(TrackedConnection.udp, state: 0, timeout: 1)).isActive)
    }

    @Test func oneOpenConnectionMakesASenderActive() {
        let (open, over) = (entry(state: 3, timeout: 86_400), entry(state: 7, timeout: 5, server: 2))
        #expect(!ConntrackReader.clientActivity(of: over).isTranslated)
        let sender = ConntrackReader.clientActivity(of: over, mergedWith: ConntrackReader.clientActivity(of: open))
        #expect(sender.isActive && sender.isTranslated)
    }

    @Test func onlyAHostOnAnotherLinkOfTheNodeIsLocal() {
        #expect(ConntrackReader.classifyClientPath(nextHop: nil, uplinks: [2]) == .direct)
        #expect(ConntrackReader.classifyClientPath(nextHop: NextHop(interfaceIndex: 2), uplinks: [2]) == .direct)
        #expect(ConntrackReader.classifyClientPath(nextHop: NextHop(interfaceIndex: 5), uplinks: [2]) == .local)
        let hop = NextHop(interfaceIndex: 5, gateway: Self.router)
        #expect(ConntrackReader.classifyClientPath(nextHop: hop, uplinks: [2]) == .router(Self.router))
    }
}
