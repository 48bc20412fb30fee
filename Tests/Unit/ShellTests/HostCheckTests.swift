import Balancer
import EventLoop
import System
import Testing
import Wire

@testable import Config
@testable import Shell

/// The checks of `hostAddresses`.
@Suite struct HostCheckTests {
    private static let loopback = IPAddress.v4(IPv4Address(rawValue: 0x7F00_0001))
    private static let pass = CheckResult(.passes)
    private static let failure = CheckResult(.fails, reason: "connection refused")

    // MARK: What is checked

    @Test(arguments: [
        ("kubernetes", CheckTarget.kubernetes),
        ("tcp://127.0.0.1:53", .tcp(SocketAddress(loopback, port: 53))),
        ("tcp://localhost:53/", .tcp(SocketAddress(loopback, port: 53))),
        ("http://127.0.0.1/health", .http(scheme: "http", SocketAddress(loopback, port: 80), path: "/health")),
        ("HTTPS://127.0.0.1:8443", .http(scheme: "https", SocketAddress(loopback, port: 8443), path: "/")),
    ]) func aCheckIsWrittenAsAURL(text: String, target: CheckTarget) {
        #expect(CheckTarget(text) == target)
    }

    @Test(arguments: [
        "", "k8s", "tcp://127.0.0.1", "tcp://pihole:53", "ftp://127.0.0.1/", "http://127.0.0.1/a b",
        "tcp://127.0.0.1:53/x",
        "http://",
    ]) func anInvalidCheckIsRefused(text: String) {
        #expect(CheckTarget(text) == nil)
    }

    // MARK: Timing

    @Test func twoFailuresInARowCount() {
        var pace = CheckPace()
        pace.isUrgent = true
        #expect(pace.note(Self.pass, after: .milliseconds(5)).news == Self.pass)
        let first = pace.note(Self.failure, after: .milliseconds(1))
        #expect(first.news == nil && first.pause == CheckPace.repeatPause)
        #expect(pace.note(Self.pass, after: .milliseconds(5)).news == nil, "one may be chance")
        _ = pace.note(Self.failure, after: .milliseconds(1))
        let second = pace.note(Self.failure, after: .milliseconds(1))
        #expect(second.news == Self.failure && second.pause == CheckPace.period - .milliseconds(1))
        #expect(pace.note(Self.failure, after: .milliseconds(1)).news == nil, "it is told once")
        #expect(pace.note(Self.pass, after: .milliseconds(5)).news == Self.pass)
    }

    /// A hung program is detected within a second of its first missing response.
    @Test func twoTimeoutsFitIntoASecond() {
        #expect(CheckPace().limit * 2 + CheckPace.repeatPause < .seconds(1))
    }

    @Test func aSlowProgramGetsMoreTime() {
        var pace = CheckPace()
        for _ in 0..<20 { _ = pace.note(Self.pass, after: .milliseconds(200)) }
        #expect(pace.limit == .milliseconds(800))
        for _ in 0..<40 { _ = pace.note(Self.pass, after: .seconds(2)) }
        #expect(pace.limit == CheckPace.patience.most)
    }

    /// Three busy hosts would hand the address round for ever.
    @Test func theTimeoutGrowsIfItWasTooShort() {
        var pace = CheckPace()
        pace.isUrgent = true
        let late = CheckResult(.fails, reason: "no answer within 350 ms")
        _ = pace.note(Self.pass, after: .milliseconds(5))
        var limits = [pace.limit]
        for _ in 0..<4 {
            for _ in 0..<2 { _ = pace.note(late, after: pace.limit, isLate: true) }
            #expect(pace.note(Self.pass, after: .milliseconds(5)).news == Self.pass)
            limits.append(pace.limit)
        }
        #expect(limits == [.milliseconds(350), .milliseconds(1_400), .milliseconds(5_600), .seconds(8), .seconds(8)])
        // A minute later it is forgotten, step by step.
        for _ in 0..<450 { _ = pace.note(Self.pass, after: .milliseconds(5)) }
        #expect(pace.limit == .milliseconds(350))
    }

    /// A crash is no sign that the timeout was too short.
    @Test func aCrashDoesNotRaiseTheTimeout() {
        var pace = CheckPace()
        for _ in 0..<2 { _ = pace.note(Self.failure, after: .milliseconds(1)) }
        _ = pace.note(Self.pass, after: .milliseconds(5))
        #expect(pace.limit == .milliseconds(350))
    }

    /// The seconds at which a server's etcd is declared down or up: checked every two, it is down from 10 to 40.
    private func times(isOwner: Bool) -> [Int64] {
        var patience = EtcdPatience()
        return (0..<30).map { $0 * 2 }.filter { second in
            let before = patience.isOver
            let time = Instant.zero.advanced(by: .seconds(second))
            patience.note(hasEtcd: !(10..<40).contains(second), isOwner: isOwner, at: time)
            return patience.isOver != before
        }
    }

    /// Without a quorum the owner is the last to report the outage, and the first to have its etcd back: the address
    /// stays.
    @Test func withoutAQuorumTheOwnerFailsLastAndRecoversFirst() {
        #expect(times(isOwner: true) == [22, 40])
        #expect(times(isOwner: false) == [14, 46])
    }

    @Test func etcdMayBeMissingForAMoment() {
        var patience = EtcdPatience()
        for second in Int64(0)..<60 {
            let time = Instant.zero.advanced(by: .seconds(second))
            patience.note(hasEtcd: second % 10 > 6, isOwner: true, at: time)
            #expect(!patience.isOver)
        }
    }

    // MARK: With a program

    /// Runs the loop until the check reports a result, and returns it.
    private func news(_ check: CheckTarget, isOwn: Bool = false, after change: () -> Void = {}) throws -> CheckResult? {
        let loop = try Loop()
        var result: CheckResult?
        let entry = Configuration.HostAddress(addresses: [Self.loopback], check: check)
        let hostCheck = try HostCheck(
            entry, loop: loop, isOwn: { _ in isOwn }, findPort: { 6443 }, onResult: { result = $0 })
        change()
        let end = loop.now.advanced(by: .seconds(10))
        let timer = try loop.timer {}
        timer.arm(at: end)
        while result == nil, loop.now < end { try loop.turn() }
        withExtendedLifetime((hostCheck, timer)) {}
        return result
    }

    @Test func aProgramThatListensPasses() throws {
        let listener = try TCPListener(at: SocketAddress(Self.loopback, port: 0))
        #expect(try news(.tcp(listener.address)) == Self.pass)
        // It accepts, and says nothing.
        let silent = try news(.http(scheme: "http", listener.address, path: "/"))
        #expect(silent?.verdict == .fails && silent?.reason?.hasPrefix("no answer within 3") == true)
    }

    @Test func aProgramThatDoesNotListenFails() throws {
        let port = try TCPListener(at: SocketAddress(Self.loopback, port: 0)).address.port
        let place = SocketAddress(Self.loopback, port: port)
        #expect(try news(.tcp(place))?.verdict == .fails)
        #expect(try news(.http(scheme: "http", place, path: "/"))?.verdict == .fails)
    }

    @Test func aCheckOfAnotherHostIsRefused() throws {
        let elsewhere = SocketAddress(.v4(IPv4Address(rawValue: 0xC000_0201)), port: 53)
        let result = try news(.tcp(elsewhere))
        #expect(result == CheckResult(.fails, reason: "192.0.2.1 is not an address of this host"))
    }
}
