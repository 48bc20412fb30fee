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
        var pace = HealthCheckTiming()
        pace.isUrgent = true
        #expect(pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5)).news == Self.pass)
        let first = pace.recordResultAndPlanNextCheck(Self.failure, after: .milliseconds(1))
        #expect(first.news == nil && first.pause == HealthCheckTiming.repeatPause)
        #expect(pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5)).news == nil, "one may be chance")
        _ = pace.recordResultAndPlanNextCheck(Self.failure, after: .milliseconds(1))
        let second = pace.recordResultAndPlanNextCheck(Self.failure, after: .milliseconds(1))
        #expect(second.news == Self.failure && second.pause == HealthCheckTiming.period - .milliseconds(1))
        #expect(pace.recordResultAndPlanNextCheck(Self.failure, after: .milliseconds(1)).news == nil, "it is told once")
        #expect(pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5)).news == Self.pass)
    }

    /// A hung program is detected within a second of its first missing response.
    @Test func twoTimeoutsFitIntoASecond() {
        #expect(HealthCheckTiming().timeout * 2 + HealthCheckTiming.repeatPause < .seconds(1))
    }

    @Test func aSlowProgramGetsMoreTime() {
        var pace = HealthCheckTiming()
        for _ in 0..<20 { _ = pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(200)) }
        #expect(pace.timeout == .milliseconds(800))
        for _ in 0..<40 { _ = pace.recordResultAndPlanNextCheck(Self.pass, after: .seconds(2)) }
        #expect(pace.timeout == HealthCheckTiming.timeoutBounds.most)
    }

    /// Three busy hosts would hand the address round for ever.
    @Test func theTimeoutGrowsIfItWasTooShort() {
        var pace = HealthCheckTiming()
        pace.isUrgent = true
        let late = CheckResult(.fails, reason: "no answer within 350 ms")
        _ = pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5))
        var limits = [pace.timeout]
        for _ in 0..<4 {
            for _ in 0..<2 { _ = pace.recordResultAndPlanNextCheck(late, after: pace.timeout, isLate: true) }
            #expect(pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5)).news == Self.pass)
            limits.append(pace.timeout)
        }
        #expect(limits == [.milliseconds(350), .milliseconds(1_400), .milliseconds(5_600), .seconds(8), .seconds(8)])
        // A minute later it is forgotten, step by step.
        for _ in 0..<450 { _ = pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5)) }
        #expect(pace.timeout == .milliseconds(350))
    }

    /// A crash is no sign that the timeout was too short.
    @Test func aCrashDoesNotRaiseTheTimeout() {
        var pace = HealthCheckTiming()
        for _ in 0..<2 { _ = pace.recordResultAndPlanNextCheck(Self.failure, after: .milliseconds(1)) }
        _ = pace.recordResultAndPlanNextCheck(Self.pass, after: .milliseconds(5))
        #expect(pace.timeout == .milliseconds(350))
    }

    /// The seconds at which a server's etcd is declared down or up: checked every two, it is down from 10 to 40.
    private func etcdStateChangeSeconds(isOwner: Bool) -> [Int64] {
        var patience = EtcdOutageDetector()
        return (0..<30).map { $0 * 2 }.filter { second in
            let before = patience.isEtcdDown
            let time = Instant.zero.advanced(by: .seconds(second))
            patience.recordResult(hasEtcd: !(10..<40).contains(second), isOwner: isOwner, at: time)
            return patience.isEtcdDown != before
        }
    }

    /// Without a quorum the owner is the last to report the outage, and the first to have its etcd back: the address
    /// stays.
    @Test func withoutAQuorumTheOwnerFailsLastAndRecoversFirst() {
        #expect(etcdStateChangeSeconds(isOwner: true) == [22, 40])
        #expect(etcdStateChangeSeconds(isOwner: false) == [14, 46])
    }

    @Test func etcdMayBeMissingForAMoment() {
        var patience = EtcdOutageDetector()
        for second in Int64(0)..<60 {
            let time = Instant.zero.advanced(by: .seconds(second))
            patience.recordResult(hasEtcd: second % 10 > 6, isOwner: true, at: time)
            #expect(!patience.isEtcdDown)
        }
    }

    // MARK: With a program

    /// Runs the loop until the check reports a result, and returns it.
    private func firstResult(_ check: CheckTarget, isOwn: Bool = false, after change: () -> Void = {}) throws
        -> CheckResult?
    {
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
        #expect(try firstResult(.tcp(listener.address)) == Self.pass)
        // It accepts, and says nothing.
        let silent = try firstResult(.http(scheme: "http", listener.address, path: "/"))
        #expect(silent?.verdict == .fails && silent?.reason?.hasPrefix("no answer within 3") == true)
    }

    @Test func aProgramThatDoesNotListenFails() throws {
        let port = try TCPListener(at: SocketAddress(Self.loopback, port: 0)).address.port
        let place = SocketAddress(Self.loopback, port: port)
        #expect(try firstResult(.tcp(place))?.verdict == .fails)
        #expect(try firstResult(.http(scheme: "http", place, path: "/"))?.verdict == .fails)
    }

    @Test func aCheckOfAnotherHostIsRefused() throws {
        let elsewhere = SocketAddress(.v4(IPv4Address(rawValue: 0xC000_0201)), port: 53)
        let result = try firstResult(.tcp(elsewhere))
        #expect(result == CheckResult(.fails, reason: "192.0.2.1 is not an address of this host"))
    }
}
