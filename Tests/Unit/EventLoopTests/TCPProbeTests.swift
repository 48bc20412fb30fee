import Glibc
import System
import Testing
import Wire

@testable import EventLoop

@Suite struct TCPProbeTests {
    private let loopback = SocketAddress(.v4(IPv4Address(rawValue: 0x7F00_0001)), port: 0)

    private func result(of probe: TCPProbe, timeout: Duration = .seconds(60)) throws -> Result<String, Errno> {
        let loop = try Loop()
        var results: [Result<String, Errno>] = []
        probe.wait(on: loop, timeout: timeout) {
            results.append($0)
            loop.exit(0)
        }
        _ = try withExtendedLifetime(probe) { try loop.run() }
        try #require(results.count == 1)
        return results[0]
    }

    @Test func anOpenPortAccepts() throws {
        let listener = try TCPListener(at: loopback)
        let probe = TCPProbe(listener.address)
        #expect(try result(of: probe) == .success(""))
        #expect(probe.outcome == .accepted)
    }

    /// The kernel reports an error only once.
    @Test func aClosedPortStaysRefused() throws {
        let closed = try TCPListener(at: loopback).address
        let probe = TCPProbe(closed)
        #expect(ConnectOutcome(try result(of: probe)) == .refused)
        #expect(probe.outcome == .refused)
    }

    @Test func aShortageOnThisHostSaysNothingAboutThePeer() {
        let codes: [Int32] = [EMFILE, ENOMEM, EHOSTUNREACH, ECONNREFUSED]
        #expect(codes.map { TCPProbe.outcome(of: .failure(Errno($0, "connect"))) } == [nil, nil, .failed, .refused])
    }

    @Test func aServerThatDoesNotReplyTimesOut() throws {
        let listener = try TCPListener(at: loopback)
        let probe = TCPProbe(listener.address, request: "GET / HTTP/1.0\r\n\r\n")
        #expect(probe.outcome == .failed)
        #expect(try result(of: probe, timeout: .milliseconds(20)) == .failure(Errno(ETIMEDOUT, "connect")))
    }

    @Test func theStartOfAReplyIsRead() throws {
        let listener = try TCPListener(at: loopback)
        let probe = TCPProbe(listener.address, request: "GET / HTTP/1.0\r\n\r\n")
        var request = pollfd(fd: listener.rawValue, events: Int16(POLLIN), revents: 0)
        poll(&request, 1, 60_000)
        let server = try listener.accept()
        _ = try server?.send(Array("HTTP/1.1 503 Service Unavailable".utf8)[...])
        #expect(try result(of: probe) == .success("HTTP/1.1 503"))
    }
}
