import Balancer
import Config
import EventLoop
import KubeWatch
import System
import Wire

/// Checks periodically whether the program behind an entry of `hostAddresses` works on this host. It never contacts
/// another host, and never blocks the loop.
final class HostCheck {
    /// How long a failing check keeps the same port of the API server, whose configuration may appear later.
    private static let portPeriod = Duration.seconds(10)
    /// The API server's liveness path. It excludes etcd, whose state comes late: `APIServerProblemCheck` covers that.
    private static let livenessPath = "/livez?exclude=etcd"

    private let entry: Configuration.HostAddress
    private let target: CheckTarget
    private let loop: Loop
    private let isOwn: (IPAddress) -> Bool
    private let findPort: () -> UInt16
    private let onResult: (CheckResult) -> Void
    private var timer: EventLoop.Timer?
    private var timing = HealthCheckTiming()
    private var claims: Set<ScopedAddress> = []
    /// When the running check began; nil if there is none.
    private var askedAt: Instant?
    private var connection: TCPProbe?
    private var client: HealthClient?
    private var problemCheck: APIServerProblemCheck?
    private var port: (number: UInt16, until: Instant)?
    private var isFailing = false

    /// Starts to check `entry`; nil if it has no check. `isOwn` says whether an address is this host's, and `findPort`
    /// finds the port of the API server. Changed results go to `onResult`.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    init?(
        _ entry: Configuration.HostAddress, loop: Loop, isOwn: @escaping (IPAddress) -> Bool,
        findPort: @escaping () -> UInt16, onResult: @escaping (CheckResult) -> Void
    ) throws(Errno) {
        guard let target = entry.check else { return nil }
        self.entry = entry
        self.target = target
        self.loop = loop
        self.isOwn = isOwn
        self.findPort = findPort
        self.onResult = onResult
        timer = try loop.timer { [unowned self] in startOrTimeOutCheck() }
        timer?.arm(at: loop.now)
    }

    /// Checks more often while this node announces an address of the entry.
    func adjustCheckRate(for directive: NetworkDirective) {
        switch directive {
        case .take(let claim) where entry.addresses.contains(claim.address): claims.insert(claim)
        case .release(let claim): claims.remove(claim)
        default: return
        }
        guard timing.isUrgent == claims.isEmpty else { return }
        timing.isUrgent = !claims.isEmpty
        if askedAt == nil { timer?.arm(at: loop.now) }
    }

    private func startOrTimeOutCheck() {
        guard let askedAt else { return startCheck() }
        connection = nil
        client?.giveUp()
        let milliseconds = askedAt.duration(to: loop.now).nanoseconds / 1_000_000
        finishCheckAndScheduleNext(CheckResult(.fails, reason: "no answer within \(milliseconds) ms"), isLate: true)
    }

    private func startCheck() {
        askedAt = loop.now
        timer?.arm(at: loop.now.advanced(by: timing.timeout))
        if let host = target.host, !isOwn(host) {
            return finishCheckAndScheduleNext(CheckResult(.fails, reason: "\(host) is not an address of this host"))
        }
        switch target {
        case .kubernetes:
            let server = "https://127.0.0.1:\(apiServerPort())"
            if problemCheck == nil { problemCheck = try? APIServerProblemCheck(of: server, loop: loop) }
            problemCheck?.isOwner = timing.isUrgent
            sendHTTPRequest(to: server, for: Self.livenessPath)
        case .http(scheme: let scheme, let address, path: let path):
            sendHTTPRequest(to: "\(scheme)://\(address)", for: path)
        case .tcp(let address): startTCPCheck(to: address)
        }
    }

    /// The port of the API server, which is looked up again while the check fails.
    private func apiServerPort() -> UInt16 {
        if let port, !isFailing || loop.now < port.until { return port.number }
        let number = findPort()
        // Keep `problemCheck` for the same server: one late response must not make it pass without etcd.
        if number != port?.number {
            client = nil
            problemCheck = nil
        }
        port = (number, loop.now.advanced(by: Self.portPeriod))
        return number
    }

    private func sendHTTPRequest(to server: String, for path: String) {
        do {
            if client == nil {
                client = try HealthClient(loop: loop, server: server, path: path) { [unowned self] answer in
                    if askedAt != nil { finishCheckAndScheduleNext(result(of: answer)) }
                }
            }
            client?.ask()
        } catch { finishCheckAndScheduleNext(CheckResult(.fails, reason: "\(error)")) }
    }

    private func startTCPCheck(to address: SocketAddress) {
        let probe = TCPProbe(address)
        connection = probe
        probe.wait(on: loop) { [unowned self] result in
            connection = nil
            guard case .failure(let error) = result else { return finishCheckAndScheduleNext(CheckResult(.passes)) }
            finishCheckAndScheduleNext(CheckResult(.fails, reason: "\(error)"))
        }
    }

    private func result(of answer: HealthClient.Answer) -> CheckResult {
        switch (target, answer) {
        case (_, .failure(let reason)): CheckResult(.fails, reason: reason)
        // A server that refuses anonymous requests, as k3s's does, is alive too.
        case (.kubernetes, .status(200)), (.kubernetes, .status(401)), (.kubernetes, .status(403)):
            problemCheck?.problem.map { CheckResult(.starting, reason: $0) } ?? CheckResult(.passes)
        case (.http, .status(200..<400)): CheckResult(.passes)
        case (_, .status(let status)): CheckResult(.starting, reason: "it returns HTTP status \(status)")
        }
    }

    private func finishCheckAndScheduleNext(_ result: CheckResult, isLate: Bool = false) {
        let time = askedAt?.duration(to: loop.now) ?? .zero
        askedAt = nil
        isFailing = result.verdict == .fails
        let (pause, changed) = timing.recordResultAndPlanNextCheck(result, after: time, isLate: isLate)
        timer?.arm(at: loop.now.advanced(by: pause))
        if let changed { onResult(changed) }
    }
}
