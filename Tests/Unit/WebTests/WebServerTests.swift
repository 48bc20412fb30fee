import EventLoop
import Foundation
import KubeWatch
import Model
import System
import TestStatus
import Testing
import Wire

@testable import Config
@testable import Reporting
@testable import Web

/// The page's server with real clients, all on one loop.
@Suite struct WebServerTests {
    private static let loopback = IPAddress.v4(IPv4Address(rawValue: 0x7F00_0001))

    private let loop: Loop
    private let port: UInt16

    init() throws {
        loop = try Loop()
        // A port that was free just now.
        port = try TCPListener(at: SocketAddress(Self.loopback, port: 0)).address.port
    }

    private func serve(whileRendering: @escaping @Sendable () -> Void = {}) throws -> WebServer {
        let status = try NodeStatus(json: NodeStatus.busyJSON)
        var metrics = Configuration.Metrics()
        metrics.address = SocketAddress(Self.loopback, port: port)
        return try WebServer(
            metrics, node: "gooseberry", loop: loop, worker: Worker(loop: loop), report: Reporter(loop: loop),
            networks: { (own: [], pods: [], mdns: []) }, served: { [] },
            figures: {
                {
                    whileRendering()
                    return Figures(status: status)
                }
            }, history: { [] })
    }

    private func client(_ limit: Duration = .seconds(30)) throws -> Exchange {
        try Exchange(loop: loop, credentials: Credentials(server: "http://127.0.0.1:\(port)"), limit: limit)
    }

    @Test(arguments: ["/", "/metrics", "/status.json"])
    func noHeartbeatWaitsForAResponse(path: String) throws {
        let (ticks, tickedMeanwhile) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let server = try serve {
            // Only a tick after the start of the work counts.
            while ticks.wait(timeout: .now()) == .success {}
            if ticks.wait(timeout: .now() + 20) == .success { tickedMeanwhile.signal() }
        }
        var ticker: EventLoop.Timer?
        ticker = try loop.timer { [loop] in
            ticks.signal()
            ticker?.arm(at: loop.now.advanced(by: .milliseconds(1)))
        }
        ticker?.arm(at: loop.now)
        let answer = try client().send(.get, path)
        #expect(answer.status == 200 && !answer.body.isEmpty)
        #expect(tickedMeanwhile.wait(timeout: .now()) == .success)
        ticker = nil
        withExtendedLifetime(server) {}
    }

    @Test func whatNeedsNoMakingIsAnsweredToo() throws {
        let server = try serve()
        #expect(try client().send(.get, "/nothing").status == 404)
        #expect(try client().send(.patch, "/").status == 405)
        withExtendedLifetime(server) {}
    }

    /// libmicrohttpd ends the process if it is stopped in the wrong order.
    @Test func aServerEndsWhileAnAnswerIsMade() throws {
        let hasEnded = DispatchSemaphore(value: 0)
        var server: WebServer? = try serve { _ = hasEnded.wait(timeout: .now() + 60) }
        #expect(throws: ConnectionError.self) { try client(.seconds(1) / 10).send(.get, "/") }
        server = nil
        hasEnded.signal()
        // The answer comes, and nobody waits for it.
        #expect(throws: ConnectionError.self) { try client(.seconds(1)).send(.get, "/") }
        withExtendedLifetime(server) {}
    }
}
