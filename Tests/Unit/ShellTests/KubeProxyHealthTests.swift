import EventLoop
import System
import TestTier
import Testing
import Wire

@testable import Shell

/// kube-proxy's health, asked for on the loopback interface.
@Suite struct KubeProxyHealthTests {
    /// A stand-in for kube-proxy: answers each request with `answer`, or never if that is nil.
    private final class Server {
        private final class Peer {
            let socket: TCPSocket
            var source: IOSource?

            init(_ socket: consuming TCPSocket) { self.socket = socket }

            deinit { source = nil }
        }

        let listener: TCPListener
        var answer: String?
        /// Whether it closes a connection after the answer. kube-proxy does not.
        var closes = false
        var connectionCount: Int { peers.count }
        private(set) var requests: [String] = []
        private var source: IOSource?
        private var peers: [Peer] = []

        init(_ answer: String?) throws {
            self.answer = answer
            listener = try TCPListener(at: Self.anyPort)
        }

        deinit { source = nil }

        private static let anyPort = SocketAddress(.v4(IPv4Address(rawValue: 0x7F00_0001)), port: 0)

        func open(on loop: Loop) throws {
            source = try loop.watch(listener.rawValue, for: .readable) { [unowned self] _ in accept(loop) }
        }

        private func next() throws -> Peer? {
            guard let socket = try listener.accept() else { return nil }
            return Peer(socket)
        }

        private func accept(_ loop: Loop) {
            guard let peer = try? next() else { return }
            peers.append(peer)
            peer.source = try? loop.watch(peer.socket.rawValue, for: .readable) { [unowned self, unowned peer] _ in
                var buffer = [UInt8](repeating: 0, count: 1_024)
                guard let count = try? peer.socket.receive(into: &buffer), count > 0 else {
                    peer.source?.end()
                    return
                }
                requests.append(String(decoding: buffer[..<count], as: UTF8.self))
                if let answer { _ = try? peer.socket.send(Array(answer.utf8)[...]) }
                if closes { try? peer.socket.finishSending() }
            }
        }
    }

    private static func answer(_ status: String) -> String {
        "HTTP/1.1 \(status)\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"
    }

    /// Lets the loop turn until `isDone`, for ten seconds at most.
    private func wait(_ loop: Loop, until isDone: () -> Bool) throws {
        let end = loop.now.advanced(by: .seconds(10))
        let alarm = try loop.timer {}
        alarm.arm(at: end)
        while !isDone(), loop.now < end { try loop.turn() }
        alarm.disarm()
    }

    @Test(.slow) func healthIsPolledAndChangesAreReported() throws {
        let loop = try Loop()
        let server = try Server(Self.answer("200 OK"))
        try server.open(on: loop)
        var told: [Bool] = []
        let health = try KubeProxyHealth(loop: loop, port: server.listener.address.port) { told.append($0) }
        try wait(loop) { server.requests.count == 2 }
        #expect(told == [true])
        #expect(server.requests.first?.hasPrefix("GET /healthz HTTP/1.1\r\nHost: localhost\r\n") == true)
        server.answer = Self.answer("503 Service Unavailable")
        try wait(loop) { told.count == 2 }
        #expect(told == [true, false])
        withExtendedLifetime(health) {}
    }

    @Test(.slow, arguments: [false, true]) func aConnectionIsKeptUntilTheServerClosesIt(closes: Bool) throws {
        let loop = try Loop()
        let server = try Server(Self.answer("200 OK"))
        server.closes = closes
        try server.open(on: loop)
        var told: [Bool] = []
        let health = try KubeProxyHealth(loop: loop, port: server.listener.address.port) { told.append($0) }
        try wait(loop) { server.requests.count >= 3 }
        #expect(server.requests.count >= 3 && told == [true])
        #expect(closes ? server.connectionCount > 1 : server.connectionCount == 1)
        withExtendedLifetime(health) {}
    }

    @Test(.slow) func theRulesArePolledUntilTheyAreFound() throws {
        let loop = try Loop()
        let (server, metrics) = (try Server(Self.answer("200 OK")), try Server(Self.answer("404 Not Found")))
        for each in [server, metrics] { try each.open(on: loop) }
        var count = 0
        let rules = KubeProxyRules(loop: loop, port: metrics.listener.address.port) { count += 1 }
        let health = try KubeProxyHealth(loop: loop, port: server.listener.address.port, rules: rules) { _ in }
        try wait(loop) { !metrics.requests.isEmpty || rules.areFound }
        metrics.answer = Self.answer("200 OK")
        try wait(loop) { rules.areFound }
        rules.detect()
        let asked = metrics.requests.count
        try wait(loop) { server.requests.count >= 3 }
        #expect(count == 1 && metrics.requests.count == asked && rules.wereMissing == (asked > 0))
        withExtendedLifetime(health) {}
    }

    @Test func aClosedPortIsUnhealthy() throws {
        let loop = try Loop()
        var told: [Bool] = []
        // Nothing can listen on port 0, whereas a port that was free just now may go to another test.
        let health = try KubeProxyHealth(loop: loop, port: 0) { told.append($0) }
        try wait(loop) { !told.isEmpty }
        #expect(told == [false])
        withExtendedLifetime(health) {}
    }

    /// A host may be busy.
    @Test(.slow) func aSlowResponseIsWaitedFor() throws {
        let loop = try Loop()
        let server = try Server(nil)
        try server.open(on: loop)
        var told: [Bool] = []
        let health = try KubeProxyHealth(loop: loop, port: server.listener.address.port) { told.append($0) }
        try wait(loop) { !server.requests.isEmpty }
        let end = loop.now.advanced(by: .seconds(5))
        try wait(loop) { loop.now > end }
        #expect(told == [])
        #expect(server.requests.count == 1, "one question at a time")
        withExtendedLifetime(health) {}
    }
}
