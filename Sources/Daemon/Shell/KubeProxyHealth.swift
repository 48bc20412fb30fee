import EventLoop
import System
import Wire

/// Asks kube-proxy on this host whether it is healthy, as a cloud's load balancers do: `/healthz` at port 10256.
final class KubeProxyHealth {
    /// How often kube-proxy is polled.
    private static let period = Duration.seconds(2)
    /// How soon it is polled after a first failure. This puts a request just before the Balancer's timeout of four
    /// seconds, and not just after.
    private static let firstRetry = Duration.milliseconds(1_500)
    /// How much later a request may go out, so that the process need not wake for it alone.
    private static let slack = Duration.milliseconds(500)
    /// How long a response may take: on a busy host kube-proxy may be slow.
    private static let responseTimeout = Duration.seconds(20)
    /// The addresses to ask at. By default kube-proxy also listens on other addresses, but k3s has it listen on these
    /// alone.
    private static let hosts = [IPAddress("127.0.0.1"), IPAddress("::1")].compactMap { $0 }
    private static let request = "GET /healthz HTTP/1.1\r\nHost: localhost\r\nUser-Agent: lbd\r\n\r\n"

    let rules: KubeProxyRules?
    /// Gets whether a request has had no response for a whole period, after each change.
    var onDelay: (Bool) -> Void = { _ in }
    private var isLate = false { didSet { if isLate != oldValue { onDelay(isLate) } } }
    private let loop: Loop
    private let port: UInt16
    private let onChange: (Bool) -> Void
    private var timer: EventLoop.Timer?
    private var pendingProbe: TCPProbe?
    /// The connection of the last healthy response. A new one costs more than the request does.
    private var keptProbe: TCPProbe?
    private var askedAt = Instant.zero
    private var isHealthy: Bool?

    /// Starts to poll; `onChange` gets the first result, and each one that differs from the one before. The `rules` are
    /// looked for with the first result and with each healthy one, since kube-proxy is healthy before it has any.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    init(loop: Loop, port: UInt16 = 10_256, rules: KubeProxyRules? = nil, onChange: @escaping (Bool) -> Void)
        throws(Errno)
    {
        self.rules = rules
        self.loop = loop
        self.port = port
        self.onChange = onChange
        timer = try loop.timer(slack: Self.slack) { [unowned self] in poll() }
        timer?.arm(at: loop.now)
    }

    private func poll() {
        timer?.arm(at: loop.now.advanced(by: Self.period))
        if pendingProbe != nil {
            isLate = true
            guard askedAt.advanced(by: Self.responseTimeout) <= loop.now else { return }
            pendingProbe = nil
            reportHealthAndDetectRules(false)
        }
        askedAt = loop.now
        guard let probe = keptProbe else { return requestHealthz(from: Self.hosts[...]) }
        keptProbe = nil
        probe.reset()
        // kube-proxy may have closed it, so only a new connection can show a failure.
        awaitResponse(to: probe, fallingBackTo: Self.hosts[...])
    }

    /// Sends the request to the first of `hosts`, and if that fails to the next.
    private func requestHealthz(from hosts: ArraySlice<IPAddress>) {
        guard let host = hosts.first else { return reportHealthAndDetectRules(false) }
        let probe = TCPProbe(SocketAddress(host, port: port), request: Self.request)
        awaitResponse(to: probe, fallingBackTo: hosts.dropFirst())
    }

    private func awaitResponse(to probe: TCPProbe, fallingBackTo hosts: ArraySlice<IPAddress>) {
        pendingProbe = probe
        probe.wait(on: loop) { [unowned self] answer in
            let status = (try? answer.get()) ?? ""
            if status.hasPrefix("HTTP/1."), status.hasSuffix(" 200") {
                (keptProbe, pendingProbe) = (pendingProbe, nil)
                reportHealthAndDetectRules(true)
            } else {
                pendingProbe = nil
                requestHealthz(from: hosts)
            }
        }
    }

    private func reportHealthAndDetectRules(_ isHealthy: Bool) {
        if isHealthy || self.isHealthy == nil { rules?.detect() }
        if isHealthy { isLate = false }
        guard isHealthy != self.isHealthy else { return }
        if self.isHealthy == true { timer?.arm(at: loop.now.advanced(by: Self.firstRetry)) }
        self.isHealthy = isHealthy
        onChange(isHealthy)
    }
}
