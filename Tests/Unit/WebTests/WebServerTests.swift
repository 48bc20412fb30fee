import EventLoop
import Glibc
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
    /// How long the status takes to make here: longer than a beat may wait.
    private static let slowMicroseconds: useconds_t = 300_000

    private static let loopback = IPAddress.v4(IPv4Address(rawValue: 0x7F00_0001))

    private let loop: Loop
    private let port: UInt16

    init() throws {
        loop = try Loop()
        // A port that was free just now.
        port = try TCPListener(at: SocketAddress(Self.loopback, port: 0)).address.port
    }

    private func serve() throws -> WebServer {
        let status = try NodeStatus(json: NodeStatus.busyJSON)
        var metrics = Configuration.Metrics()
        metrics.address = SocketAddress(Self.loopback, port: port)
        return try WebServer(
            metrics, node: "gooseberry", loop: loop, worker: Worker(loop: loop), report: Reporter(loop: loop),
            networks: { (own: [], pods: [], mdns: []) }, served: { [] },
            figures: {
                {
                    usleep(Self.slowMicroseconds)
                    return Figures(status: status)
                }
            }, history: { [] })
    }

    private func client(_ limit: Duration = .seconds(30)) throws -> Exchange {
        try Exchange(loop: loop, credentials: Credentials(server: "http://127.0.0.1:\(port)"), limit: limit)
    }

    @Test(arguments: ["/", "/metrics", "/status.json"])
    func noBeatWaitsForAnAnswer(path: String) throws {
        let server = try serve()
        var longest = Duration.zero
        var last = loop.now
        var ticker: EventLoop.Timer?
        ticker = try loop.timer { [loop] in
            longest = max(longest, last.duration(to: loop.now))
            last = loop.now
            ticker?.arm(at: loop.now.advanced(by: .milliseconds(1)))
        }
        ticker?.arm(at: loop.now)
        let answer = try client().send(.get, path)
        #expect(answer.status == 200 && !answer.body.isEmpty)
        #expect(longest < .microseconds(Int(Self.slowMicroseconds)))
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
        var server: WebServer? = try serve()
        #expect(throws: ConnectionError.self) { try client(.seconds(1) / 10).send(.get, "/") }
        server = nil
        // The answer comes, and nobody waits for it.
        #expect(throws: ConnectionError.self) { try client(.seconds(1)).send(.get, "/") }
        withExtendedLifetime(server) {}
    }
}
